package webrtc

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"io"
	"math/big"
	"time"

	libp2pcrypto "github.com/libp2p/go-libp2p/core/crypto"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/multiformats/go-multibase"
	mh "github.com/multiformats/go-multihash"
)

// newCertificate returns the certificate for DTLS. Links for browsers contain its hash, so it must be the
// same after each start, and it is derived from the peer's key. Browsers only support ECDSA and RSA.
func newCertificate(key libp2pcrypto.PrivKey) (tls.Certificate, error) {
	secret, err := key.Raw()
	if err != nil {
		return tls.Certificate{}, err
	}
	var own *ecdsa.PrivateKey
	for i := 0; own == nil; i++ { // one number in 2^32 is too large for a private key
		seed, err := hkdf.Key(sha256.New, secret, nil, fmt.Sprintf("p2pshare certificate for web pages %d", i), 32)
		if err != nil {
			return tls.Certificate{}, err
		}
		own, _ = ecdsa.ParseRawPrivateKey(elliptic.P256(), seed)
	}
	point, err := own.PublicKey.Bytes()
	if err != nil {
		return tls.Certificate{}, err
	}
	serial := sha256.Sum256(point) // Firefox refuses a second certificate with the same issuer and number
	template := &x509.Certificate{
		SerialNumber:       new(big.Int).SetBytes(serial[:16]),
		Subject:            pkix.Name{CommonName: "p2pshare"},
		NotBefore:          time.Unix(0, 0).UTC(), // it only proves a key, and the other side's clock may be wrong
		NotAfter:           time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC),
		SignatureAlgorithm: x509.ECDSAWithSHA256,
	}
	der, err := x509.CreateCertificate(nil, template, template, own.Public(), deterministicKey{own})
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: own}, err
}

// deterministicKey is a key whose signature of the same message is always the same (RFC 6979).
type deterministicKey struct{ *ecdsa.PrivateKey }

func (k deterministicKey) Sign(_ io.Reader, digest []byte, o crypto.SignerOpts) ([]byte, error) {
	return k.PrivateKey.Sign(nil, digest, o)
}

// certhashComponent returns the last component of the address at which a peer with this certificate is reached.
func certhashComponent(der []byte) (ma.Multiaddr, error) {
	hash, err := fingerprint(der)
	if err != nil {
		return nil, err
	}
	text, err := multibase.Encode(multibase.Base64url, hash)
	if err != nil {
		return nil, err
	}
	return ma.NewMultiaddr("/certhash/" + text)
}

func fingerprint(der []byte) (mh.Multihash, error) { return mh.Sum(der, mh.SHA2_256, -1) }
