package catalog

import (
	"errors"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"go.etcd.io/bbolt"
)

func TestFollowedPeersNeedNoID(t *testing.T) {
	t.Parallel()
	named, err := peer.AddrInfoFromString("/ip4/10.0.0.1/tcp/1/p2p/12D3KooWGao1MmQGD67A1z3MZaVSuWeHeCZvw4gxmRHKkXhj76C5")
	if err != nil {
		t.Fatal(err)
	}
	want := []peer.AddrInfo{*named, {Addrs: []ma.Multiaddr{ma.StringCast("/ip4/10.0.0.2/tcp/2")}}}
	written, err := marshalFollowed(&Followed{Peers: want})
	if err != nil {
		t.Fatal(err)
	}
	earlier := `{"peers":[{"ID":"` + named.ID.String() + `","Addrs":["/ip4/10.0.0.1/tcp/1"]},{"ID":"","Addrs":["/ip4/10.0.0.2/tcp/2"]}]}`
	for _, record := range []string{string(written), earlier} {
		if f, err := decodeFollowed(Key(1).Bytes(), []byte(record)); err != nil || fmt.Sprint(f.Peers) != fmt.Sprint(want) {
			t.Errorf("%s has the peers %v, %v; want %v", record, f.Peers, err, want)
		}
	}
}

func TestRepairDropsAnInvalidFollowedDirectory(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "catalog.db")
	c := reopen(t, path)
	good, bad := &Followed{Dir: "/good"}, &Followed{Dir: "/bad"}
	err := errors.Join(c.PutFollowed(good), c.PutFollowed(bad),
		c.db.Update(func(tx *bbolt.Tx) error { return tx.Bucket(bucketFollowed).Put(bad.Key.Bytes(), []byte("noise")) }))
	if err != nil {
		t.Fatal(err)
	}
	for _, err := range c.Followed() {
		if !errors.Is(err, ErrDamaged) {
			t.Errorf("Followed yields the error %v, want ErrDamaged", err)
		}
	}
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	if r, err := Repair(path); err != nil || !r.LostFollowed {
		t.Errorf("Repair = %+v, %v; want that a followed directory is lost", r, err)
	}
	var dirs []string
	for f, err := range reopen(t, path).Followed() {
		dirs = append(dirs, fmt.Sprint(f.Dir, " ", err))
	}
	if fmt.Sprint(dirs) != "[/good <nil>]" {
		t.Errorf("the new catalog has %q, want only /good", dirs)
	}
}
