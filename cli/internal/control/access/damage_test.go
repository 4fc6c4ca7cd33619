package access

import (
	"net/netip"
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

func TestDamagedPortAndTokenAreSetAsideOnce(t *testing.T) {
	home := t.TempDir()
	names := []string{apiPortName, TokenName}
	for _, name := range names {
		if err := os.WriteFile(filepath.Join(home, name), make([]byte, 6), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for range 2 {
		if _, err := LoadOrCreateToken(home); err != nil {
			t.Fatal(err)
		}
		l, _, err := ListenTCP(home, netip.AddrPort{})
		if err != nil {
			t.Fatal(err)
		}
		l.Close()
	}
	for _, name := range names {
		if kept, _ := filepath.Glob(filepath.Join(home, name+osfile.DamagedMark+"*")); len(kept) != 1 {
			t.Errorf("%s is kept as %q, want one file", name, kept)
		}
	}
}
