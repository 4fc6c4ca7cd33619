package webfile

import (
	"crypto/x509"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The error mentions missing parts of this machine's configuration, and nothing else.
func TestMissingSetup(t *testing.T) {
	here := filepath.Join(t.TempDir(), "resolv.conf")
	away := filepath.Join(t.TempDir(), "none")
	if err := os.WriteFile(here, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	none := func() (*x509.CertPool, error) { return x509.NewCertPool(), nil }
	some := func() (*x509.CertPool, error) {
		pool := x509.NewCertPool()
		pool.AddCert(&x509.Certificate{Raw: []byte("x")})
		return pool, nil
	}
	stranger := x509.UnknownAuthorityError{}
	unresolved := &net.DNSError{Err: "refused", Name: "mirror.test"}
	for _, c := range []struct {
		err       error
		system    string
		resolvers string
		known     func() (*x509.CertPool, error)
		want      string
	}{
		{stranger, "linux", here, none, "CA certificates"},
		{stranger, "linux", here, some, ""},
		{stranger, "darwin", here, none, ""},
		{unresolved, "linux", away, some, "which names its DNS servers"},
		{unresolved, "linux", here, some, ""},
		{unresolved, "windows", away, some, ""},
		{errors.New("other"), "linux", away, none, ""},
	} {
		if got := explainMissingCertsOrDNS(c.err, c.system, c.resolvers, c.known); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("lackOf(%v) on %s = %q, want %q in it", c.err, c.system, got, c.want)
		}
	}
}
