package transports

import (
	"crypto/rand"
	"errors"
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
)

// TestCertificateMustProveTheKey verifies certificates that do not prove the expected key.
func TestCertificateMustProveTheKey(t *testing.T) {
	newIdentity := func() (tlsIdentity, peer.ID) {
		key, _, err := crypto.GenerateEd25519Key(rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		id, err1 := peer.IDFromPrivateKey(key)
		identity, err2 := newTLSIdentity(key)
		if err := errors.Join(err1, err2); err != nil {
			t.Fatal(err)
		}
		return identity, id
	}
	identity, id := newIdentity()
	stranger, _ := newIdentity()
	own, _ := identity.ConfigForPeer("")
	other, _ := stranger.ConfigForPeer("")
	config, proved := identity.ConfigForPeer(id)
	if err := config.VerifyPeerCertificate(own.Certificates[0].Certificate, nil); err != nil || !id.MatchesPublicKey(<-proved) {
		t.Errorf("its own certificate: %v, want its key", err)
	}
	for name, certificates := range map[string][][]byte{
		"another peer's": other.Certificates[0].Certificate,
		"a chain":        slices.Concat(own.Certificates[0].Certificate, other.Certificates[0].Certificate),
		"none":           nil,
		"garbage":        {[]byte("certificate")},
	} {
		config, proved := identity.ConfigForPeer(id)
		if err := config.VerifyPeerCertificate(certificates, nil); err == nil || <-proved != nil {
			t.Errorf("%s is taken for %s", name, id)
		}
	}
}
