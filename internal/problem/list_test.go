package problem

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func expect(t *testing.T, l *List, want string, signs ...Sign) {
	t.Helper()
	var texts []string
	for _, p := range l.Update(signs) {
		texts = append(texts, p.Text)
	}
	if got := strings.Join(texts, " | "); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRaisedProblemEndsWithItsTimeOrWithClear(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := new(List)
		l.Raise("a", Socket, "replaced", 0)
		l.Raise("a", Socket, "brief.", time.Minute)
		if !l.IsRaised(Socket) || l.IsRaised(Keys) {
			t.Error("IsRaised does not tell the kinds apart")
		}
		l.Raise("b", Socket, "lasting", 0)
		expect(t, l, "brief; lasting")
		time.Sleep(time.Minute)
		expect(t, l, "lasting")
		l.Clear("b")
		expect(t, l, "")
		if l.IsRaised(Socket) {
			t.Error("a problem that has ended is still raised")
		}
	})
}

func TestSignMustLastWithoutAGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sign := new(List), Sign{NoZone, "zone", Restart}
		expect(t, l, "", sign)
		time.Sleep(Restart)
		expect(t, l, "")
		expect(t, l, "", sign)
		time.Sleep(Restart)
		expect(t, l, "name | zone", sign, Sign{NameTaken, "name", 0})
		expect(t, l, "successor", Sign{NoZone, "successor", time.Hour})
	})
}

func TestSignsOfLostPacketsAreOneSteadyProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, udp, loss := new(List), Sign{UDPBlocked, "udp", Glitch}, Sign{PacketLoss, "loss", time.Hour}
		step := func(after time.Duration, want string, signs ...Sign) {
			t.Helper()
			time.Sleep(after)
			expect(t, l, want, signs...)
			if got := l.LosesPackets(); got != (want == "loss") {
				t.Errorf("LosesPackets is %v", got)
			}
		}
		step(0, "", udp)
		step(Glitch, "")
		step(0, "", Sign{Isolated, "isolated", Glitch})
		step(Glitch, "udp", udp)
		step(0, "loss", loss)
		step(linger-1, "loss", loss)
		step(linger-1, "loss", udp)
		step(1, "")
		step(0, "", loss)
	})
}

func TestCertificateIsAProblemWithinItsNotice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := new(List)
		l.SetExpiry(Expiry{Identity, time.Now().Add(-time.Hour), 0})
		l.SetExpiry(Expiry{TLS, time.Now(), time.Hour})
		l.SetExpiry(Expiry{TLS, time.Now().Add(time.Hour), time.Hour})
		for _, want := range []string{"", "its TLS certificate expires at 2000-01-01T01:00:00Z", "its TLS certificate has expired"} {
			expect(t, l, want)
			time.Sleep(30 * time.Minute)
		}
		if got := l.Expiries(); len(got) != 2 {
			t.Errorf("certificates: %v", got)
		}
	})
}

func TestEachCodeHasItsOwnRemedy(t *testing.T) {
	for i, k := range All {
		if Remedy(k.Code) != k.Remedy || Has([]Sign{{Kind: All[0]}}, k) != (i == 0) {
			t.Errorf("%s is taken for another code: %q", k.Code, Remedy(k.Code))
		}
	}
	if got := Remedy("of-a-later-release"); got != "" {
		t.Errorf("an unknown code: %q", got)
	}
}
