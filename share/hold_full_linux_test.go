package share

import (
	"errors"
	"os"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestHoldOnAFullDisk(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	home := sharetest.MountSmall(t, "16")
	holder, _ := startPeer(t, node.Config{Dir: home, NoDHT: true})
	data := sharetest.Bytes(6<<20, "full hold")

	large := peertest.StartGate(t, sharetest.Bytes(32<<20, "large hold"), peertest.OpenGate)
	o := HoldOptions{Size: 32 << 20, Sources: []peer.AddrInfo{large.AddrInfo()}}
	if _, err := holder.lib.Hold(t.Context(), large.Content, o); !errors.Is(err, report.ErrNoSpace) || errors.Is(err, ErrOverQuota) {
		t.Errorf("Hold of what can't fit = %v, want ErrNoSpace", err)
	}

	// There is enough space at first, and then another program uses it. The catalog has its file open
	// already.
	g := peertest.StartGate(t, data, 4)
	o = HoldOptions{Size: int64(len(data)), Sources: []peer.AddrInfo{g.AddrInfo()}}
	ended := make(chan error, 1)
	go func() {
		_, err := holder.lib.Hold(t.Context(), g.Content, o)
		ended <- err
	}()
	<-g.Reached
	filler := sharetest.FillDisk(t, home)
	g.Pass()
	if err := <-ended; !errors.Is(err, report.ErrNoSpace) {
		t.Fatalf("Hold = %v, want ErrNoSpace", err)
	}
	if u := holder.lib.Usage(); u.Used == 0 || u.Reserved != 0 {
		t.Errorf("Usage = %+v, want what came to be counted", u)
	}
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	holder.hold(t, g.Content, o)
	holder.mustBeInOrder(t)
	sharetest.MustHold(t, storedAt(holder.lib, g.Content), data)

	// A replica that could not be completed on a full disk can be released.
	other := peertest.StartGate(t, sharetest.Bytes(4<<20, "other hold"), 4)
	o = HoldOptions{Size: 4 << 20, Sources: []peer.AddrInfo{other.AddrInfo()}}
	go func() {
		_, err := holder.lib.Hold(t.Context(), other.Content, o)
		ended <- err
	}()
	<-other.Reached
	filler = sharetest.FillDisk(t, home)
	other.Pass()
	if err := <-ended; !errors.Is(err, report.ErrNoSpace) {
		t.Fatalf("Hold = %v, want ErrNoSpace", err)
	}
	if err := holder.lib.Release(t.Context(), other.Content); err != nil {
		t.Fatalf("Release on a full disk: %v", err)
	}
	if u := holder.lib.Usage(); u.Used != int64(len(data)) {
		t.Errorf("Usage = %+v, want the one file", u)
	}
	holder.mustBeInOrder(t)
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
}
