package node

import (
	"testing"

	"github.com/libp2p/go-libp2p/p2p/protocol/identify"
)

func TestConnectLearnsTheProtocolsThatIdentifyHasMissed(t *testing.T) {
	t.Parallel()
	ann, _ := start(t, Config{NoDHT: true})
	bob, _ := start(t, Config{NoDHT: true})
	if err := bob.Connect(t.Context(), ann.AddrInfo()); err != nil {
		t.Fatal(err)
	}

	if err := bob.host.Peerstore().SetProtocols(ann.ID()); err != nil { // as after a timeout of identify
		t.Fatal(err)
	}
	if err := bob.Connect(t.Context(), ann.AddrInfo()); err != nil {
		t.Fatal(err)
	}
	if !bob.Speaks(ann.ID(), identify.IDPush) {
		t.Error("the protocols of a connected peer stay unknown")
	}
}
