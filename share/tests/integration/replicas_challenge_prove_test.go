package integration

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestChallenge(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	sharer, stop := librarytest.Start(t, node.Config{})
	holder, _ := librarytest.Start(t, node.Config{})
	voter, _ := librarytest.Start(t, node.Config{})     // a peer without replicas
	empty, _ := librarytest.Start(t, node.Config{})     // a peer that is said to have them, but does not
	closed, shut := librarytest.Start(t, node.Config{}) // a peer that is offline
	gone := closed.AddrInfo()
	shut()

	large := sharetest.Bytes(5<<20, "challenge")
	for i := range 50 {
		sharer.Write(t, fmt.Sprintf("tree/%d", i), sharetest.Bytes(i*9000, fmt.Sprint("c", i)))
	}
	shares := []report.Share{
		sharer.Add(t, sharer.Write(t, "large", large), share.AddOptions{}),
		sharer.Add(t, sharer.Write(t, "small", large[:1000]), share.AddOptions{}),
		sharer.Add(t, sharer.Write(t, "none", nil), share.AddOptions{}),
		sharer.Add(t, filepath.Join(sharer.Folder, "tree"), share.AddOptions{}),
	}
	for _, s := range shares {
		mustHold(t, holder, s.ID, optionsFor(sharer, s))
	}
	for _, s := range shares {
		for who, asks := range map[string]*librarytest.Peer{"a holder": holder, "one that holds nothing": voter} {
			for range 5 {
				if err := asks.Lib.Challenge(t.Context(), s.ID, s.Kind, sharer.AddrInfo()); err != nil {
					t.Errorf("%s challenges the sharer for %s: %v", who, s.Name, err)
				}
			}
			err := asks.Lib.Challenge(t.Context(), s.ID, s.Kind, empty.AddrInfo())
			if !errors.Is(err, share.ErrUnproven) || errors.Is(err, report.ErrUnreachable) {
				t.Errorf("%s challenges who has nothing for %s: %v, want ErrUnproven", who, s.Name, err)
			}
			err = asks.Lib.Challenge(t.Context(), s.ID, s.Kind, gone)
			if !errors.Is(err, report.ErrUnreachable) || errors.Is(err, share.ErrUnproven) {
				t.Errorf("%s challenges who is gone for %s: %v, want ErrUnreachable", who, s.Name, err)
			}
		}
		if err := voter.Lib.Challenge(t.Context(), s.ID, s.Kind, holder.AddrInfo()); err != nil {
			t.Errorf("the holder is challenged for %s: %v", s.Name, err)
		}
	}

	// A lying peer keeps the records and outboards, but not the data.
	stop()
	for _, s := range shares {
		if s.Name == "none" {
			continue
		}
		if err := voter.Lib.Challenge(t.Context(), s.ID, s.Kind, peer.AddrInfo{ID: holder.ID(), Addrs: holder.AddrInfo().Addrs}); err != nil {
			t.Errorf("before: %v", err)
		}
	}
	err := filepath.WalkDir(storeDir(holder), func(path string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		return errors.Join(os.Truncate(path, 0), os.Truncate(path, info.Size()))
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range shares {
		if s.Name == "none" {
			continue
		}
		if err := voter.Lib.Challenge(t.Context(), s.ID, s.Kind, holder.AddrInfo()); !errors.Is(err, share.ErrUnproven) {
			t.Errorf("the liar is challenged for %s: %v, want ErrUnproven", s.Name, err)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := voter.Lib.Challenge(ctx, shares[0].ID, names.KindFile, holder.AddrInfo()); !errors.Is(err, context.Canceled) || errors.Is(err, share.ErrUnproven) {
		t.Errorf("a challenge that was cancelled = %v", err)
	}
}
