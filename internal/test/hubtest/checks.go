package hubtest

import (
	"bytes"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/hub"
	"github.com/swimguard/memberlist/memberlisttest"
)

// BadCertificates checks that both ends name and count a refusal, whichever of them dials.
func BadCertificates(c *Cluster) {
	a := c.Authority
	for i, tt := range []struct {
		issue func(name string) tls.Certificate
		says  string
	}{
		{func(name string) tls.Certificate { return NewAuthority().Issue(name, Day) }, "not trusted"},
		{func(name string) tls.Certificate { return a.Issue(name, -time.Second) }, "renew it"},
		{func(string) tls.Certificate { return a.Issue("other", Day) }, "another name"},
		{func(name string) tls.Certificate { return a.Issue(name, Day, x509.ExtKeyUsageCodeSigning) }, "not for this use"},
	} {
		for j, want := range []error{hub.ErrCertificate, hub.ErrOwnCertificate} {
			goodName, badName := fmt.Sprint("good", 2*i+j), fmt.Sprint("bad", 2*i+j)
			lax := a.Config(goodName)
			lax.ClientAuth, lax.InsecureSkipVerify = tls.NoClientCert, true // must not open the cluster
			good, bad := c.Start(goodName, lax), c.Start(badName, a.With(tt.issue(badName)))
			pair := []*Member{good, bad}
			if _, err := pair[j].Join(pair[1-j].Seed()); !errors.Is(err, want) || !strings.Contains(err.Error(), tt.says) {
				c.Errorf("got %v, want %v: %s", err, want, tt.says)
			}
			pair[j].SendBestEffort(pair[1-j].LocalNode(), []byte("x"))
			time.Sleep(100 * time.Millisecond)
			c.Reported(good, "certificate", tt.says)
			c.Reported(bad, "own certificate", hub.ErrOwnCertificate.Error())
			if good.NumMembers()+bad.NumMembers() != 2 || pair[1-j].TakeMessages() > 0 {
				c.Errorf("%s: something has passed", tt.says)
			}
		}
	}
}

// LabelAndKeys checks that both work, and keep out a node that has only a certificate.
func LabelAndKeys(c *Cluster) {
	label, key := "blue", byte(1)
	c.Change = func(conf *memberlist.Config) { conf.Label, conf.SecretKey = label, bytes.Repeat([]byte{key}, 32) }
	c.Grow(3, c.Authority.Config)
	c.Talk(1)
	refused := func(want error) {
		if _, err := c.Start("x", c.Authority.Config("x")).Join(c.Members[0].Seed()); !errors.Is(err, want) {
			c.Errorf("got %v, want %v", err, want)
		}
	}
	key = 2
	refused(memberlist.ErrDecrypt)
	label, key = "red", 1
	refused(memberlist.ErrLabelMismatch)
}

// AllLocks checks that version 2 of the encryption and certified identities work.
func AllLocks(c *Cluster) {
	authority, signer, _ := ed25519.GenerateKey(nil)
	certify := func(conf *memberlist.Config) {
		public, key, _ := ed25519.GenerateKey(nil)
		certificate := Must(memberlist.SignMember(signer, "blue", conf.Name, public, time.Now().Add(Day)))
		conf.Identity = &memberlist.Identity{Key: key, Certificate: certificate, Authorities: []ed25519.PublicKey{authority}, Require: true}
	}
	c.Change = func(conf *memberlist.Config) {
		conf.Label, conf.SecretKey, conf.SealPolicy = "blue", make([]byte, 32), memberlist.SealRequired
		certify(conf)
	}
	c.Grow(4, c.Authority.Config)
	c.Talk(2)
	r := Must(c.Members[0].Readiness(c.Context()))
	if !r.MayUse(r.Keys[0].ID) || len(r.OldSealing)+len(r.Unsigned) > 0 {
		c.Errorf("readiness: %+v", r)
	}
	if err := c.Members[3].Leave(time.Minute); err != nil {
		c.Error(err)
	}
	time.Sleep(time.Second)
	c.AllSee(c.Members[:3])
	c.NoneLeft("n3")

	member := c.Change
	for want, lack := range map[error]func(*memberlist.Config){
		memberlist.ErrSealPolicy: func(conf *memberlist.Config) { conf.SealPolicy = memberlist.SealCompatible },
		memberlist.ErrIdentity:   func(conf *memberlist.Config) { conf.Identity = nil },
	} {
		c.Change = func(conf *memberlist.Config) { member(conf); lack(conf) }
		if _, err := c.Start("x", c.Authority.Config("x")).Join(c.Members[0].Seed()); !errors.Is(err, want) {
			c.Errorf("got %v, want %v", err, want)
		}
	}
}

// Source checks that a sender chooses the port of its packets' source, and not the host.
func Source(c *Cluster) {
	a, _ := c.Transport("a", c.Authority.Config("a"))
	b, at := c.Transport("b", c.Authority.Config("b"))
	a.FinalAdvertiseAddr("10.9.9.9", 1234)
	for _, size := range []int{1, 65535} {
		a.WriteTo(make([]byte, size), at.Node.Addr())
		if p := <-b.PacketCh(); p.From.String() != "10.0.0.1:1234" || len(p.Buf) != size {
			c.Errorf("%d of %d bytes from %v", len(p.Buf), size, p.From)
		}
	}
	if _, err := a.WriteTo(make([]byte, 65536), at.Node.Addr()); !errors.Is(err, memberlist.ErrMessageTooLarge) {
		c.Errorf("got %v", err)
	}
}

// Expiry checks that renewals lose nothing, and that connections do not keep an expired member in.
func Expiry(c *Cluster) {
	c.Grow(2, func(name string) *tls.Config { return c.Authority.Renewing(name, 10*time.Second) })
	expires := time.Now().Add(time.Minute)
	c.Grow(1, func(name string) *tls.Config { return c.Authority.With(c.Authority.Issue(name, time.Minute)) })
	c.Talk(25)
	time.Sleep(time.Until(expires))
	c.NoneLeft()
	for i, want := range []int{0, 0, 1} { // a certificate that the program renews needs no warning
		if log := c.Members[i].Log(); strings.Count(log, "TLS certificate of this node ends at") != want {
			c.Errorf("member %d should warn %d times:\n%s", i, want, log)
		}
	}
	time.Sleep(40 * time.Second)
	c.AllSee(c.Members[:2])
	c.Reported(c.Members[0], "certificate", "renew it")
}

// Handover checks that no packet is lost while connections are replaced, and that none goes to a
// node whose certificate has expired.
func Handover(c *Cluster) {
	const pause = 20 * time.Millisecond
	c.Network.SetFaults(memberlisttest.Faults{Latency: 2 * pause}) // packets are always under way
	a := c.Start("a", c.Authority.Renewing("a", 4*time.Second))
	b := c.Start("b", c.Authority.With(c.Authority.Issue("b", 20*time.Second)))
	for _, want := range []int{900, 0} {
		for range 900 {
			a.SendBestEffort(b.LocalNode(), []byte("x"))
			time.Sleep(pause)
		}
		time.Sleep(4 * time.Second)
		if got := b.TakeMessages(); got != want {
			c.Errorf("%d packets arrived, want %d", got, want)
		}
	}
}

// Revocation checks that a busy connection is verified again within an hour.
func Revocation(c *Cluster) {
	var revoked atomic.Bool
	conf := c.Authority.Config("b")
	conf.VerifyConnection = func(peer tls.ConnectionState) error {
		if revoked.Load() || len(peer.VerifiedChains) == 0 {
			return errors.New("revoked")
		}
		return nil
	}
	a, b := c.Start("a", c.Authority.Config("a")), c.Start("b", conf)
	for range 70 {
		a.SendBestEffort(b.LocalNode(), []byte("x"))
		time.Sleep(time.Minute)
		revoked.Store(true)
	}
	if n := b.TakeMessages(); n < 45 || n > 61 {
		c.Errorf("packets arrived for %d minutes, want 45 to 60", n)
	}
	c.Reported(b, "certificate", "revoked")
}

// Partition checks that a short cut kills nobody, and that a long one heals.
func Partition(c *Cluster) {
	c.Grow(4, c.Authority.Config)
	cut := func(d time.Duration) {
		c.Network.Partition([]string{"n0", "n1"})
		time.Sleep(d)
		c.Network.Heal()
		time.Sleep(time.Minute)
		c.AllSee(c.Members)
		c.Talk(1)
	}
	cut(2500 * time.Millisecond)
	c.NoneLeft()
	cut(2 * time.Minute)
}

// HostRestart checks what happens when connections lead nowhere, and nothing tells the dialer so.
func HostRestart(c *Cluster) {
	a, b := c.Start("a", c.Authority.Config("a")), c.Start("b", c.Authority.Config("b"))
	ping := func(from, to *Member) error {
		_, err := from.Ping(to.Name, to.Socket.LocalAddr())
		return err
	}
	restart := func(name string) {
		time.Sleep(time.Second)
		c.Network.Cut(b.Socket.Node.Name(), "a") // for good; the network knows the new host by another name
		b.Kill()
		open, node := c.Open, Must(c.Network.TransportAt(name, b.Socket.Node.AddrPort()))
		defer func() { c.Open = open }()
		c.Open = func(s *Socket, conf *tls.Config) memberlist.NodeAwareTransport {
			s.Node = node
			return open(s, conf)
		}
		b = c.Start("b", c.Authority.Config("b"))
	}
	ping(a, b)
	restart("second")
	if err := ping(b, a); err != nil {
		c.Errorf("the first ping of the new process: %v", err)
	}
	restart("third")
	if ping(a, b) == nil {
		c.Fatal("the old connection still works")
	}
	time.Sleep(3 * time.Second)
	if err := ping(a, b); err != nil {
		c.Errorf("the dead connection was not replaced: %v", err)
	}
}

// LastWords checks that what is sent just before Shutdown arrives, also without a connection yet.
func LastWords(c *Cluster) {
	a, b, d := c.Start("a", c.Authority.Config("a")), c.Start("b", c.Authority.Config("b")), c.Start("d", c.Authority.Config("d"))
	a.SendBestEffort(d.LocalNode(), []byte("x"))
	a.Shutdown()
	b.SendReliable(d.LocalNode(), []byte("x"))
	b.Shutdown()
	time.Sleep(time.Second)
	if n := d.TakeMessages(); n != 2 {
		c.Errorf("%d of 2 messages arrived", n)
	}
}

// Restart checks that idle connections do not take a Shutdown for a crash.
func Restart(c *Cluster) {
	c.Grow(5, c.Authority.Config)
	c.Members[4].Shutdown()
	time.Sleep(2500 * time.Millisecond)
	c.Members = c.Members[:4]
	c.Grow(1, c.Authority.Config)
	c.NoneLeft()
}

// Pace checks that a non-member's handshakes are limited, and that members can still join.
func Pace(c *Cluster) {
	c.Grow(1, c.Authority.Config)
	nonMember := c.Start("stranger", NewAuthority().Config("stranger"))
	for i := 0; ; i++ {
		err := nonMember.SendReliable(c.Members[0].LocalNode(), nil)
		if i >= 256 && errors.Is(err, hub.ErrHandshake) {
			break
		}
		if i > 350 || !errors.Is(err, hub.ErrCertificate) {
			c.Fatalf("handshake %d: %v", i, err)
		}
	}
	c.Reported(c.Members[0], "too many streams", "too many connections")
	c.Grow(1, c.Authority.Config)
}
