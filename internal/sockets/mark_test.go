package sockets

import "testing"

func TestDefaultSegmentSizeIsNeitherAMarkNorAProxy(t *testing.T) {
	type answer struct{ marked, known bool }
	for want, sizes := range map[answer][]int{
		{true, true}:   {488, 500, 512, 588, 600},
		{false, true}:  {601, 1208, 1448, 32768},
		{false, false}: {-1, 0, 524, 536},
	} {
		for _, size := range sizes {
			if marked, known := isMark(size); (answer{marked, known}) != want {
				t.Errorf("%d: marked %v, known %v", size, marked, known)
			}
		}
	}
}
