package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/node/nodetest"
)

func TestCodesWorkWithEarlierVersions(t *testing.T) {
	t.Parallel()
	ipfs := append(slices.Clone(lab.Loopback), "--ipfs", "--ipfs-peer", nodetest.IPFS(t))
	hosts := lab.NewNetwork(t).LAN(2)
	for network, pair := range map[string]func(t *testing.T) (ann, bob *lab.Peer){
		"local network": func(t *testing.T) (ann, bob *lab.Peer) {
			return lab.NewLANPeer(t, hosts[0]), lab.NewLANPeer(t, hosts[1])
		},
		"IPFS": func(t *testing.T) (ann, bob *lab.Peer) { return lab.NewPeer(t, ipfs...), lab.NewPeer(t, ipfs...) },
	} {
		for _, old := range []string{"sender", "receiver"} {
			t.Run("earlier "+old+" in "+network, func(t *testing.T) {
				t.Parallel()
				ann, bob := pair(t)
				map[string]*lab.Peer{"sender": ann, "receiver": bob}[old].Binary = os.Getenv(lab.EarlierVariable)
				lab.WriteRandom(t, filepath.Join(ann.Dir, "photo.jpg"), 10*lab.KiB, "photo")
				send, offered := ann.StartSend(t, "photo.jpg")
				bob.Must(t, "get", offered.Text("code"))
				lab.CheckSame(t, filepath.Join(ann.Dir, "photo.jpg"), filepath.Join(bob.Dir, "photo.jpg"))
				if code, _ := send.AwaitEvents(t); code != 0 {
					t.Errorf("send: exit %d\n%s", code, send.Stderr)
				}
			})
		}
	}
}

// TestLeftCodesWorkWithEarlierVersions leaves a file at a holder in an IPFS network, for two receivers.
func TestLeftCodesWorkWithEarlierVersions(t *testing.T) {
	t.Parallel()
	testset.Long(t, "waits for announcements")
	ipfs := append(slices.Clone(lab.Loopback), "--ipfs", "--ipfs-peer", nodetest.IPFS(t))
	roles := []string{"none"}
	if os.Getenv(lab.EarlierVariable) != "" {
		roles = []string{"sender", "holder", "receiver"}
	}
	for _, old := range roles {
		t.Run("earlier "+old, func(t *testing.T) {
			t.Parallel()
			peers := map[string]*lab.Peer{"none": {}}
			for _, role := range []string{"sender", "holder", "receiver", "other"} {
				peers[role] = lab.NewPeer(t, ipfs...)
			}
			peers[old].Binary = os.Getenv(lab.EarlierVariable)
			ann, nas := peers["sender"], peers["holder"]
			nas.RunPlain(t, "trust", ann.RunPlain(t, "id").Events[0].Text("peer_id"), "--as", "ann")
			id := nas.RunPlain(t, "id").Events[0].Text("peer_id")
			daemon := nas.Serve(t, "daemon", "--accept-left", "1M")
			lab.WriteRandom(t, filepath.Join(ann.Dir, "photo.jpg"), 10*lab.KiB, "photo")
			send, offered := ann.StartSend(t, "photo.jpg", "--leave", "1h", "--receivers", "2", "--at", id, "--peer", daemon.Addr(t))
			if code, _ := send.AwaitEvents(t); code != 0 {
				t.Fatalf("send: exit %d\n%s", code, send.Stderr)
			}
			code := offered.Text("code")
			if strings.Index(code, "-") != 4 {
				t.Errorf("the code is %s; want four digits", code)
			}
			for _, role := range []string{"receiver", "other"} {
				peers[role].Must(t, "get", code)
				lab.CheckSame(t, filepath.Join(ann.Dir, "photo.jpg"), filepath.Join(peers[role].Dir, "photo.jpg"))
			}
		})
	}
}
