//go:build go1.26

package wait

func forThisGo(t goTimer) Timer { return t }
