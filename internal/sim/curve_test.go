//go:build !race

package sim

import (
	"fmt"
	"math"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/internal/test/script"
)

// The picture in docs/scale.md is made from the part "largest" of recordedRuns. Each figure is fitted up to
// fitUpTo members, and the fit is checked at checkAt. A fit is extended to a million only if its error there is mostMissed at most.
const (
	recordedRuns = "../../docs/measurements.md"

	fitUpTo, checkAt, million = 10_000, 100_000, 1_000_000
	mostMissed                = 0.15
)

// A trend says how a figure depends on the number of members n: it is a + b log n if it grows, and otherwise constant.
type trend struct {
	sumOf []string // rows of the recorded runs
	grows bool

	// In the picture:
	panel int // 1 or 2
	label string
	scale float64
}

var trends = []trend{
	{[]string{idlePackets, idleStreams}, false, 2, "idle", 1},
	{[]string{oneUpdate}, true, 1, "one update", 1},
	{[]string{silentHost}, false, 1, "a silent host", 1},
	{[]string{silentQuick}, false, 1, "a silent host, PauseTolerance 1.5 s", 1},
	{[]string{changesAll}, true, 1, "one of 100 changes a second", 1},
	{[]string{changesKB}, false, 2, "at 100 changes a second", 1000},
}

// fitted is a trend with its figures.
type fitted struct {
	trend
	sizes, values []float64 // as measured; the last size is checkAt
	a, b          float64
}

func (f fitted) at(n float64) float64 { return f.a + f.b*math.Log10(n) }
func (f fitted) checked() float64     { return f.values[len(f.values)-1] }
func (f fitted) miss() float64        { return f.at(checkAt)/f.checked() - 1 }
func (f fitted) holds() bool          { return math.Abs(f.miss()) <= mostMissed }

// fit finds a and b by least squares.
func (f *fitted) fit() {
	var k, x, y, xx, xy float64
	for i, n := range f.sizes {
		if log := math.Log10(n); n <= fitUpTo {
			k, x, y, xx, xy = k+1, x+log, y+f.values[i], xx+log*log, xy+log*f.values[i]
		}
	}
	if f.grows {
		f.b = (k*xy - x*y) / (k*xx - x*x)
	}
	f.a = (y - f.b*x) / k
}

func TestFitIsCheckedWithFiguresThatItHasNotSeen(t *testing.T) {
	for _, tt := range []struct {
		grows   bool
		values  []float64
		million float64
		holds   bool
	}{
		{true, []float64{3, 4, 5.5}, 6, true},
		{true, []float64{3, 4, 6}, 6, false},
		{false, []float64{3, 5, 3.5}, 4, true},
		{false, []float64{3, 5, 3.4}, 4, false},
	} {
		f := fitted{trend: trend{grows: tt.grows}, sizes: []float64{1000, fitUpTo, checkAt}, values: tt.values}
		f.fit()
		if math.Abs(f.at(million)-tt.million) > 1e-9 || f.holds() != tt.holds {
			t.Errorf("%+v: %v at a million, holds: %v", tt, f.at(million), f.holds())
		}
	}
}

// TestCurve checks the picture. With -rewrite it writes it.
func TestCurve(t *testing.T) {
	fits := readTrends(t)
	const file = "../../docs/scale.svg"
	want := drawTrends(fits)
	if script.Rewrites(t) {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(file)
	if err != nil {
		t.Fatalf("%v: run make golden", err)
	}
	script.Compare(t, script.Recording{File: file, Line: 1, What: "the picture of " + recordedRuns, Text: string(got)}, want)
}

// readTrends reads the table of the recorded runs, which has a column for each size.
func readTrends(t *testing.T) (fits []fitted) {
	text, err := os.ReadFile(recordedRuns)
	if err != nil {
		t.Fatal(err)
	}
	_, part, _ := strings.Cut(string(text), "<!-- largest:")
	part, _, _ = strings.Cut(part, "<!-- end of")
	figures := map[string][]float64{}
	for line := range strings.Lines(part) {
		cells := strings.Split(strings.Trim(line, "| \r\n"), " | ")
		for _, cell := range cells[1:] {
			v, err := strconv.ParseFloat(strings.TrimSuffix(cell, " members"), 64)
			if err != nil {
				t.Fatal(err)
			}
			figures[cells[0]] = append(figures[cells[0]], v)
		}
	}
	sizes := figures["seed 1"]
	if len(sizes) < 3 || sizes[len(sizes)-1] != checkAt {
		t.Fatalf("%s has runs of %v members", recordedRuns, sizes)
	}
	for _, tr := range trends {
		f := fitted{trend: tr, sizes: sizes, values: make([]float64, len(sizes))}
		for _, row := range tr.sumOf {
			if len(figures[row]) != len(sizes) {
				t.Fatalf("%s lacks figures for %q", recordedRuns, row)
			}
			for i, v := range figures[row] {
				f.values[i] += v
			}
		}
		f.fit()
		fits = append(fits, f)
	}
	return fits
}

// drawTrends returns an SVG image with two panels, whose axes are logarithmic. It has a background of its own.
func drawTrends(fits []fitted) string {
	const width, height, top, bottom, panelWidth = 860, 400, 50, 330, 320
	var b strings.Builder
	put := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	put(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="sans-serif" font-size="13" fill="#1f2937">`, width, height)
	put(`<rect width="%d" height="%d" fill="white"/>`, width, height)
	for i, p := range []struct {
		title  string
		lowest float64
		ticks  []string // each is ten times the one before
	}{
		{"Time until all members know", 0.01, []string{"0.01 s", "0.1 s", "1 s", "10 s", "100 s"}},
		{"What one member sends in a second", 10, []string{"10 B", "100 B", "1 KB", "10 KB", "100 KB"}},
	} {
		left := float64(66 + i*width/2)
		px := func(n float64) float64 { return left + math.Log10(n/1000)/3*panelWidth }
		py := func(v float64) float64 { return bottom - math.Log10(v/p.lowest)/float64(len(p.ticks)-1)*(bottom-top) }
		put(`<text x="%.0f" y="28" font-size="15" font-weight="bold">%s</text>`, left, p.title)
		for k, tick := range p.ticks {
			y := py(p.lowest * math.Pow10(k))
			put(`<path d="M%.0f %.0fh%d" stroke="#e5e7eb"/><text x="%.0f" y="%.0f" text-anchor="end">%s</text>`, left, y, panelWidth, left-10, y+4, tick)
		}
		for k, tick := range []string{"1,000", "10,000", "100,000", "a million"} {
			x := px(1000 * math.Pow10(k))
			put(`<path d="M%.0f %dV%d" stroke="#e5e7eb"/><text x="%.0f" y="%d" text-anchor="middle">%s</text>`, x, top, bottom, x, bottom+20, tick)
		}
		put(`<text x="%.0f" y="%d" text-anchor="middle">members</text>`, left+panelWidth/2, bottom+37)
		colors := []string{"#2563eb", "#b45309", "#6d28d9", "#047857"}
		for _, f := range fits {
			if f.panel != i+1 {
				continue
			}
			color, end := colors[0], float64(checkAt)
			colors = colors[1:]
			if f.holds() {
				end = million
			}
			y := func(n float64) float64 { return py(f.scale * f.at(n)) }
			var points []string
			for step := range 11 {
				n := f.sizes[0] * math.Pow(end/f.sizes[0], float64(step)/10)
				points = append(points, fmt.Sprintf("%.1f,%.1f", px(n), y(n)))
			}
			put(`<polyline fill="none" stroke="%s" stroke-width="1.5" stroke-dasharray="5 4" points="%s"/>`, color, strings.Join(points, " "))
			for k, n := range f.sizes {
				put(`<circle cx="%.1f" cy="%.1f" r="4" fill="%s"/>`, px(n), py(f.scale*f.values[k]), color)
			}
			if f.holds() {
				put(`<circle cx="%.1f" cy="%.1f" r="4" fill="white" stroke="%s" stroke-width="1.5"/>`, px(million), y(million), color)
			}
			put(`<text x="%.0f" y="%.0f" text-anchor="end" fill="%s">%s</text>`, px(million)-8, y(million)-10, color, f.label)
		}
	}
	put(`<text x="%d" y="%d" text-anchor="middle" fill="#4b5563">Dots: simulated. Lines: fitted up to 10,000 members. Rings: computed, where the fit holds at 100,000.</text>`, width/2, height-10)
	put(`</svg>`)
	return b.String()
}
