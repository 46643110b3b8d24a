package message

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"maps"
	"reflect"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/internal/wire"
	"github.com/swimguard/memberlist/serf/coordinate"
	"github.com/swimguard/memberlist/serf/internal/vectors"
)

type codec interface {
	Encode() []byte
	Decode([]byte) error
}

func blank(kind byte) codec {
	return map[byte]codec{
		TypeLeave: new(Intent), TypeJoin: new(Intent), TypeState: new(State), TypeEvent: new(Event), TypeQuery: new(Query),
		TypeResponse: new(Response), TypeKeyRequest: new(KeyRequest), TypeKeyResponse: new(KeyResponse), TypeRelay: new(Relay),
	}[kind]
}

var messageKinds = []string{"leave", "join", "event", "query", "response", "relay", "pushpull"}

func TestMessageVectors(t *testing.T) {
	for _, v := range vectors.Of(t, messageKinds...) {
		t.Run(v.Name, func(t *testing.T) { checkMessage(t, v.Hex, vectors.Parse[map[string]any](t, v.Fields)) })
	}
}

func checkMessage(t *testing.T, b []byte, fields map[string]any) {
	m, again := blank(b[0]), blank(b[0])
	if err := m.Decode(b); err != nil {
		t.Fatal(err)
	}
	if !says(reflect.ValueOf(m).Elem(), fields) {
		t.Errorf("decoded %+v\nwant %v", m, fields)
	}
	got := m.Encode()
	if s, ok := m.(*State); ok && len(s.StatusLTimes) > 1 { // a map may be encoded in any order
		again.Decode(got)
		if len(got) != len(b) || !reflect.DeepEqual(m, again) {
			t.Errorf("encoded %x\nwant %x", got, b)
		}
	} else if !bytes.Equal(got, b) {
		t.Errorf("encoded %x\nwant %x", got, b)
	}
	if inner, ok := fields["Payload_decoded"].(map[string]any); ok && inner["type"] != float64(TypeMember) { // see TestConflictVectors
		checkMessage(t, reflect.ValueOf(m).Elem().FieldByName("Payload").Bytes(), inner)
	}
}

// says reports whether got has the value that want describes in the JSON of a vector.
func says(got reflect.Value, want any) bool {
	switch want := want.(type) {
	case nil:
		return got.IsZero()
	case float64:
		return got.Convert(reflect.TypeFor[float64]()).Float() == want
	case []any:
		ok := got.Len() == len(want)
		for i := range want {
			ok = ok && says(got.Index(i), want[i])
		}
		return ok
	case map[string]any:
		return saysAll(got, want)
	}
	if b, ok := got.Interface().([]byte); ok {
		return b != nil && (hex.EncodeToString(b) == want || string(b) == want)
	}
	return fmt.Sprint(got) == fmt.Sprint(want)
}

func saysAll(got reflect.Value, want map[string]any) bool {
	if want["hex"] != nil {
		return fmt.Sprintf("%x", got) == want["hex"]
	}
	if count, ok := want["count"].(float64); ok {
		if text, ok := want["repeat"].(string); ok {
			return says(got, strings.Repeat(text, int(count)))
		}
		return says(got, make([]any, int(count)))
	}
	ok := true
	for key, value := range want {
		switch {
		case got.Kind() == reflect.Map:
			ok = ok && says(got.MapIndex(reflect.ValueOf(key)), value)
		case key == "DestAddr":
			ok = ok && says(got, value)
		case !strings.Contains("type type_name inner Zone", key) && key != "Payload_decoded":
			ok = ok && says(got.FieldByName(strings.Replace(key, "CC", "Coalesce", 1)), value)
		}
	}
	return ok
}

func TestFilterVectors(t *testing.T) {
	for _, v := range vectors.Of(t, "query") {
		for _, f := range vectors.Parse[struct {
			Filters []struct {
				Hex       vectors.Hex
				Tag, Expr string
				Nodes     []string
			}
		}](t, v.Fields).Filters {
			if !bytes.Equal(f.Hex, NodeFilter(f.Nodes)) && !bytes.Equal(f.Hex, TagFilter(f.Tag, f.Expr)) {
				t.Errorf("%s: %+v has other bytes", v.Name, f)
			}
		}
	}
}

func TestTagVectors(t *testing.T) {
	for _, v := range vectors.Of(t, "tags") {
		want := vectors.Parse[map[string]string](t, v.Fields)
		meta := EncodeTags(want, vectors.Parse[map[string]uint8](t, v.Context)["protocol_version"])
		for _, b := range [][]byte{meta, v.Hex} {
			if got, err := DecodeTags(b); err != nil || !maps.Equal(got, want) || len(b) != len(v.Hex) {
				t.Errorf("%s: %x is %v, %v", v.Name, b, got, err)
			}
		}
	}
	for _, v := range vectors.Of(t, "tags_decode") {
		want := vectors.Parse[struct {
			Tags map[string]string
			Bad  bool `json:"error_logged"`
		}](t, v.Result)
		if got, err := DecodeTags(v.Hex); !maps.Equal(got, want.Tags) || (err != nil) != want.Bad {
			t.Errorf("%s: %v, %v", v.Name, got, err)
		}
	}
}

func TestAckPayloadVector(t *testing.T) {
	v := vectors.Of(t, "ping_payload")[0]
	want := vectors.Parse[*coordinate.Coordinate](t, v.Fields)
	if got, err := DecodeCoordinate(v.Hex); err != nil || !reflect.DeepEqual(got, want) || !bytes.Equal(EncodeCoordinate(want), v.Hex) {
		t.Errorf("decoded %v, %v; encoded %x", got, err, EncodeCoordinate(want))
	}
}

func TestElementsAreBounded(t *testing.T) {
	for n, ok := range map[int]bool{wire.MaxElements: true, wire.MaxElements + 1: false} {
		if err := new(State).Decode((&State{Events: make([]Slot, n)}).Encode()); (err == nil) != ok {
			t.Errorf("%d elements: %v", n, err)
		}
	}
}

func TestExpressionsAreBounded(t *testing.T) {
	for n, ok := range map[int]bool{4: true, 6: false} {
		if _, err := NewMatcher([][]byte{TagFilter("role", strings.Repeat("a{1000}", n))}); (err == nil) != ok {
			t.Errorf("%d repetitions: %v", n, err)
		}
	}
}

func TestLargeClassesAreBounded(t *testing.T) {
	for n, ok := range map[int]bool{9: true, 11: false} {
		for _, class := range []string{"B-\U0001E942", `B-\x{1E942}`, `\pL`, "B-\u07ff", `B-\777`} {
			if _, err := NewMatcher([][]byte{TagFilter("role", "(?i)["+strings.Repeat(class, n)+"]")}); (err == nil) != ok {
				t.Errorf("%d times %s: %v", n, class, err)
			}
		}
	}
}

func FuzzSerfMessages(f *testing.F) {
	for _, v := range vectors.Of(f, append(messageKinds, "tags_decode", "ping_payload")...) {
		f.Add([]byte(v.Hex))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		DecodeTags(b)
		DecodeCoordinate(b)
		NewMatcher([][]byte{b})
		if len(b) == 0 || blank(b[0]) == nil {
			return
		}
		m, again := blank(b[0]), blank(b[0])
		if m.Decode(b) == nil && (again.Decode(m.Encode()) != nil || !bytes.Equal(again.Encode(), m.Encode())) {
			t.Errorf("%+v becomes %+v", m, again)
		}
	})
}

func TestEventSizeIsThatOfTheEncoding(t *testing.T) {
	for _, n := range []int{0, 31, 32, 255, 256, 65535, 65536} {
		e := Event{Name: make([]byte, n/2), Payload: make([]byte, n)}
		if got, want := EventSize(n/2, n), len(e.Encode()); got != want {
			t.Errorf("%d bytes: %d, want %d", n, got, want)
		}
	}
}
