//go:build unix

package main

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

func TestKeysChangesNothingOnAnAgentThatHasNotJoined(t *testing.T) {
	joins := []string{"-join=10.0.0.99", "-join=10.0.0.99,10.0.0.6", "-join=file:missing", "-join=10.0.0.6,file:missing"}
	for _, seeds := range testkit.SampleUnlessRace(t, joins, joins[1:3]) {
		withCluster(t, func(t *testing.T, c *cluster) {
			c.check("leave -agent http://c2", exitOK)
			before, _ := os.ReadFile("c2.keys")
			c.start("c2", seeds)
			for range 2 { // during the first attempt, and after it
				for _, step := range []string{"install " + testKeys[1], "use " + testKeys[0], "remove " + testKeys[1]} {
					c.check("keys -agent http://c2 "+step, exitNo, "has not joined its seeds", "-force")
				}
				time.Sleep(2 * time.Minute)
			}
			if after, _ := os.ReadFile("c2.keys"); !bytes.Equal(before, after) {
				t.Errorf("with %s, the key file has changed", seeds)
			}
			c.check("keys -agent http://c2 -force install "+testKeys[1], exitOK, "83eea98a  1 of 1")
		})
	}
}

func TestClusterOfOneRotates(t *testing.T) {
	for _, flags := range [][]string{nil, {"-join=10.0.0.6"}} {
		withCluster(t, func(t *testing.T, c *cluster) {
			c.check("leave -agent http://c2", exitOK)
			c.start("c2", flags...)
			time.Sleep(time.Second)
			c.check("keys -agent http://c2 install "+testKeys[1], exitOK, "next: use 83eea98a")
			c.check("keys -agent http://c2 use 83eea98a", exitOK, "next: remove 8659c6c6")
			c.check("keys -agent http://c2 remove 8659c6c6", exitOK, "no rotation is under way")
		})
	}
}

func TestKeysAdviceFollowsARollback(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		c.check("keys install "+testKeys[1], exitOK, "next: use 83eea98a")
		c.check("keys use 83eea98a", exitOK, "next: remove 8659c6c6")
		c.check("keys use 8659c6c6", exitOK, "next: remove 83eea98a")
		c.check("keys -agent http://b1", exitOK, "next: remove 83eea98a")
	})
}

func TestKeysReadsAKeyFileWithOneKey(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		os.WriteFile("new.key", []byte("\ufeff# the next key\r\n"+testKeys[1]+" # made today\r\n\r\n"), 0o600)
		c.check("keys install - < new.key", exitOK, "83eea98a  6 of 6")
		wrapped, _ := hex.DecodeString(testKeys[1])
		text := base64.StdEncoding.EncodeToString(wrapped)
		os.WriteFile("wrapped.key", []byte(text[:12]+"\n"+text[12:]+"\n"), 0o600)
		c.check("keys install - < wrapped.key", exitOK, "83eea98a  6 of 6")
		os.WriteFile("two.keys", []byte(testKeys[0]+"\n"+testKeys[1]+"\n"), 0o600)
		c.check("keys remove - < two.keys", exitUsage, "2 words or keys; give one key")
	})
}

func TestKeysRotatesWithMoreKeysThanAnAnswerHolds(t *testing.T) {
	numbered := func(i byte) (key, id string) {
		secret := bytes.Repeat([]byte{i}, 32)
		keyID, _ := memberlist.IDOfKey(secret)
		return base64.StdEncoding.EncodeToString(secret), keyID.String()
	}
	withCluster(t, func(t *testing.T, c *cluster) {
		for i := range byte(24) {
			key, id := numbered(i)
			c.check("keys install "+key, exitOK, id+"  6 of 6")
		}
		_, newest := numbered(23)
		c.check("keys use "+newest, exitOK, newest+"  6 of 6     6 of 6", "warning: not all keys of")

		lateKey, late := numbered(22)
		c.check("keys remove "+late, exitOK)
		if text, _ := os.ReadFile("b1.keys"); strings.Contains(string(text), lateKey) {
			t.Error("the key stays installed")
		}
		c.check("keys remove "+late, exitNo, "give the key itself")
		c.check("keys remove "+lateKey, exitOK)
	})
}
