package node

import (
	"context"
	"crypto/rand"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	mocknet "github.com/libp2p/go-libp2p/p2p/net/mock"
	ma "github.com/multiformats/go-multiaddr"
)

func TestRelaysAreSearchedLessAndLessOften(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key, _, err := crypto.GenerateEd25519Key(rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		h, err := mocknet.New().AddPeer(key, ma.StringCast("/ip4/10.0.0.1/tcp/4001"))
		if err != nil {
			t.Fatal(err)
		}
		n, err := New(t.Context(), Config{Host: h, NoDHT: true})
		if err != nil {
			t.Fatal(err)
		}
		defer n.Close()
		day, cancel := context.WithTimeout(t.Context(), 24*time.Hour)
		defer cancel()
		searches := 0
		begun := time.Now()
		for n.relaySearches.awaitNextSearch(day, n) {
			searches++
			if searches == 3 && time.Since(begun) > time.Minute {
				t.Errorf("the third search is only after %s", time.Since(begun))
			}
		}
		if searches < 100 || searches > 160 {
			t.Errorf("%d searches in a day, want one in ten minutes", searches)
		}
	})
}
