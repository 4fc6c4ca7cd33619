package integration

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/nodetest"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
)

// TestACodeNeedsFewRoundTrips counts how long a download by a code takes on a simulated link, where each message
// takes the same time. The search for the sender and the handshakes of a new connection are not simulated, and
// the last message of a stream takes no time.
func TestACodeNeedsFewRoundTrips(t *testing.T) {
	dir := t.TempDir()
	homes := []string{t.TempDir(), t.TempDir()}
	path := filepath.Join(dir, "note.txt")
	if err := os.WriteFile(path, []byte("hello"), 0o600); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		const oneWay = 50 * time.Millisecond
		ann, bob := nodetest.NewPair(t, oneWay)
		var libs []*share.Library
		for i, n := range []*node.Node{ann, bob} {
			l, err := share.Open(n, share.Config{Dir: homes[i]})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { l.Close() })
			defer nodetest.Run(t, []*node.Node{n}, l.Run)()
			libs = append(libs, l)
		}
		o, err := libs[0].Send(t.Context(), share.SendOptions{Paths: []string{path}})
		if err != nil {
			t.Fatal(err)
		}
		begun := time.Now()
		messages := func() int { return int(time.Since(begun) / oneWay) }
		got, err := libs[1].ReceiveCode(t.Context(), peertest.ParseCode(t, o.Code), share.ReceiveOptions{Peers: []peer.AddrInfo{ann.AddrInfo()}})
		if err != nil {
			t.Fatal(err)
		}
		proved := messages()
		saved := 0
		if _, err := libs[1].Take(t.Context(), got, share.TakeOptions{Target: filepath.Join(dir, "copy.txt"), Taken: func(share.Got) { saved = messages() }}); err != nil {
			t.Fatal(err)
		}
		if proved > provedAfter || saved > proved+2 || messages() > saved+1 {
			t.Errorf("the code was proved after %d messages, the file was saved after %d, and the sender knew it after %d; want at most %d, %d and %d",
				proved, saved, messages(), provedAfter, provedAfter+2, provedAfter+3)
		}
	})
}

// provedAfter is the number of messages, one after the other, until a code is proved on a new connection.
const provedAfter = 4
