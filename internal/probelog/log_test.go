package probelog

import (
	"math"
	"reflect"
	"slices"
	"testing"
	"time"
	"unsafe"
)

var start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// filled returns a log with one probe a second, to a and b in turn. The Value of each is its number.
func filled(limit, probes int) (*Log, time.Time) {
	l, now := New(start, limit), start
	for i := range probes {
		now = now.Add(time.Second)
		l.Add(now, NewRecord(string(rune('a'+i%2)), First, uint8(i), 0))
	}
	return &l, now
}

func values(a Answer) (v []uint8) {
	for _, e := range a.Entries {
		v = append(v, e.Value)
	}
	return v
}

func TestCodesAreExactToThreePercent(t *testing.T) {
	for d := 10 * time.Microsecond; d < 10*time.Second; d += d / 100 {
		if got := RTT(Code(d)); math.Abs(float64(got)/float64(d)-1) > 0.03 {
			t.Fatalf("%v becomes %v", d, got)
		}
	}
	if Code(-1) != 0 || Code(time.Hour) != MaxCode || unsafe.Sizeof(Record{}) != RecordLen {
		t.Error("the limits are wrong")
	}
}

func TestAnswers(t *testing.T) {
	l, now := filled(12, 20)
	const room = headerLen + 4*entryLen
	for _, tt := range []struct {
		Request
		want []uint8
		more bool
	}{
		{Request{Kind: Tail, MaxAge: time.Hour}, []uint8{8, 9, 10, 11}, true},
		{Request{Kind: Tail, MaxAge: 2 * time.Second}, []uint8{18, 19}, false},
		{Request{Kind: Tail, Key: l.Next() - 4, MaxAge: time.Hour}, []uint8{16, 17, 18, 19}, false},
		{Request{Kind: Tail, Key: l.Next(), MaxAge: time.Hour}, nil, false},
		{Request{Kind: Tail, Key: l.Next() + 1, MaxAge: time.Second}, []uint8{19}, false},
		{Request{Kind: Sample, MaxAge: time.Hour}, []uint8{10, 13, 16, 19}, false},
		{Request{Kind: Sample, Key: uint64(Hash("a")), MaxAge: 8 * time.Second, MinAge: 2 * time.Second}, []uint8{12, 14, 16}, false},
	} {
		r, _ := DecodeRequest(tt.Encode())
		sent := l.Answer(now, r, room)
		a, err := DecodeAnswer(r.Kind, sent.Encode())
		if err != nil {
			t.Errorf("request %+v: cannot decode the answer: %v", tt.Request, err)
		} else if !slices.Equal(values(a), tt.want) {
			t.Errorf("request %+v: values = %v, want %v", tt.Request, values(a), tt.want)
		} else if a.More != tt.more {
			t.Errorf("request %+v: More = %v, want %v", tt.Request, a.More, tt.more)
		} else if a.More && a.Next != l.Next()-8 {
			t.Errorf("request %+v: Next = %d, want %d", tt.Request, a.Next, l.Next()-8)
		} else if a.Reach != 12*time.Second {
			t.Errorf("request %+v: Reach = %v, want 12s", tt.Request, a.Reach)
		}
	}
}

func TestAgesSurviveALongSilence(t *testing.T) {
	l, now := filled(10, 1)
	now = now.Add(5 * time.Hour)
	l.Add(now, NewRecord("a", None, 0, 3))
	e := l.Answer(now, Request{Kind: Tail, MaxAge: 6 * time.Hour}, 100).Entries
	if len(e) != 2 {
		t.Errorf("entries = %+v, want 2", e)
	} else if e[0].Age != 5*time.Hour || e[1].Age != 0 {
		t.Errorf("ages = %v, %v; want 5h, 0s", e[0].Age, e[1].Age)
	} else if e[1].Health() != 3 {
		t.Errorf("health of the new entry = %d, want 3", e[1].Health())
	}
}

func TestRowNeedsTheSameRoster(t *testing.T) {
	l, now := filled(10, 4)
	roster := []uint32{Hash("a"), Hash("c"), Hash("b")} // sorted
	r := Request{Kind: Row, Key: Digest(roster), MaxAge: time.Hour}
	if got := l.Row(now, r, roster); !slices.Equal(got, []byte{2, NoCode, 3}) {
		t.Errorf("row = %v, want %v", got, []byte{2, NoCode, 3})
	}
	if got := l.Row(now, r, roster[1:]); got != nil {
		t.Errorf("row for another roster = %v, want nil", got)
	}
}

func FuzzRequest(f *testing.F) {
	f.Add(Request{Kind: Sample, MaxAge: time.Minute}.Encode(), uint8(50))
	l, now := filled(100, 150)
	f.Fuzz(func(t *testing.T, b []byte, room uint8) {
		DecodeAnswer(Tail, b)
		r, err := DecodeRequest(b)
		if err != nil {
			return
		}
		sent := l.Answer(now, r, int(room))
		a, err := DecodeAnswer(r.Kind, sent.Encode())
		if err != nil || len(sent.Encode()) > max(headerLen, int(room)) || !reflect.DeepEqual(values(a), values(sent)) {
			t.Errorf("%+v: %+v, %v", r, a, err)
		}
	})
}
