package webrtc

import (
	"bytes"
	"crypto/rand"
	"crypto/x509"
	"testing"

	"github.com/libp2p/go-libp2p/core/crypto"
)

// Links contain the hash of the certificate, so it must stay the same. Firefox refuses two certificates with
// the same issuer and serial number.
func TestCertificateDependsOnlyOnTheKey(t *testing.T) {
	var serials []string
	for range 2 {
		key, _, err := crypto.GenerateEd25519Key(rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		first, err := newCertificate(key)
		if err != nil {
			t.Fatal(err)
		}
		again, err := newCertificate(key)
		if err != nil || !bytes.Equal(first.Certificate[0], again.Certificate[0]) {
			t.Errorf("the second certificate of a key differs, %v", err)
		}
		parsed, err := x509.ParseCertificate(first.Certificate[0])
		if err != nil {
			t.Fatal(err)
		}
		serials = append(serials, parsed.SerialNumber.String())
	}
	if serials[0] == serials[1] {
		t.Errorf("two keys have certificates with the serial number %s", serials[0])
	}
}
