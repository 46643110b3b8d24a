package agent

import (
	"encoding/json"
	"strings"
	"testing"
	"time"
)

func printed(form string, l Line) string {
	var out strings.Builder
	l.ID, l.Time = 7, time.Date(2026, 1, 2, 3, 4, 5, 60e6, time.UTC)
	(&Agent{o: &Options{JSON: form == "json"}, process: Process{Out: &out}}).print(l)
	return out.String()
}

func TestEventLines(t *testing.T) {
	for _, tc := range []struct{ json, text string }{ // the lines after the time
		{`"event":"started","name":"me","addr":"10.0.0.1:7946","page":"http://[::1]:1/"`, `started   me  10.0.0.1:7946  page http://[::1]:1/`},
		{`"event":"joined","name":"b","addr":"10.0.0.1:7946","meta":"role=db"`, `joined    b  10.0.0.1:7946  meta "role=db"`},
		{`"event":"failed","name":"b","text":"its port refuses connections"`, `failed    b  "its port refuses connections"`},
		{`"event":"updated","name":"b","meta_base64":"/wA="`, `updated   b  meta base64:/wA=`},
		{`"event":"joined","name":"b\n\u001b[2J c"`, `joined    "b\n\x1b[2J c"`},
		{`"event":"updated","name":"b","tags":{"a":"1,b=2","c\n":""}`, `updated   b  a="1,b=2","c\n"=""`},
		{`"event":"event","topic":"a\nb","payload":"hi \u0007\u009b\n"`, `event     "a\nb"  "hi \a\u009b\n"`},
		{`"event":"answer","name":"b","topic":"load","payload_base64":"/wA="`, `answer    b  load  base64:/wA=`},
		{`"event":"result","topic":"load","text":"1 of 3","missing":["b","c\n"]`, `result    load  "1 of 3"  missing b,"c\n"`},
		{`"event":"log","topic":"WARN","text":"msg=\"a b\"\u001b"`, `log       WARN  msg="a b"\x1b`},
		{`"event":"stopped"`, `stopped`},
	} {
		var l Line
		if err := json.Unmarshal([]byte("{"+tc.json+"}"), &l); err != nil {
			t.Fatal(err)
		}
		for form, want := range map[string]string{"text": "2026-01-02T03:04:05.060Z  " + tc.text, "json": `{"time":"2026-01-02T03:04:05.06Z",` + tc.json + "}"} {
			if got := printed(form, l); got != want+"\n" {
				t.Errorf("\n got %q\nwant %q", got, want)
			}
		}
	}
}

func TestEveryEventIsOneLineAndValidJSON(t *testing.T) {
	for b := range 256 {
		odd := []byte{byte(b)}
		l := Line{Event: messageEvent("query", string(odd), string(odd), odd)}
		if text, object := printed("text", l), printed("json", l); strings.Count(text+object, "\n") != 2 || !json.Valid([]byte(object)) {
			t.Errorf("byte %d: %q, %q", b, text, object)
		}
	}
}
