package integration

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func saveContact(t *testing.T, p *librarytest.Peer, id peer.ID, name string) {
	t.Helper()
	if _, err := p.Lib.TrustPeer(id, names.Petname(name)); err != nil {
		t.Fatal(err)
	}
}

func TestOwnShareIsReadWhileAContactIsOff(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	addFolder(t, ann, "photos", "a.jpg", "a", share.AddOptions{})
	saveContact(t, ann, sharetest.ID(t, sharetest.Key(t, 7)), "bob")

	var paths []names.Path
	for e, err := range ann.Lib.Entries(t.Context(), names.What{Name: "photos"}, share.FindOptions{}) {
		if err != nil {
			t.Fatal(err)
		}
		paths = append(paths, e.Path)
	}
	if !slices.Equal(paths, []names.Path{"a.jpg"}) {
		t.Errorf("Entries = %q, want a.jpg", paths)
	}

	m, err := ann.Lib.Look(t.Context(), names.What{Name: "photos"}, share.OpenOptions{Path: "a.jpg"})
	if err != nil || m.ID != content.Root([]byte("a")) {
		t.Errorf("Look = %v, %v, want a.jpg", m, err)
	}
}

func TestSearchAsksEachOfAHundredContacts(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	bob, _ := librarytest.Start(t, node.Config{NoDHT: true})
	addFolder(t, ann, "photos", "holiday.jpg", "a", share.AddOptions{})
	for i := range 99 {
		saveContact(t, bob, sharetest.ID(t, sharetest.Key(t, byte(i+1))), fmt.Sprint("off", i))
	}
	saveContact(t, bob, ann.ID(), "ann")
	if err := bob.Connect(t.Context(), ann.AddrInfo()); err != nil {
		t.Fatal(err)
	}

	if r, err := searchAt(t, bob, "holiday"); err != nil || !slices.Equal(found(r), []names.Name{"holiday.jpg"}) {
		t.Errorf("found %q, %v, want the file of the last contact", found(r), err)
	}
}

// Each of the other contacts answers only after the last one has been asked.
func TestSilentContactsDoNotUseUpTheTimeOfOthers(t *testing.T) {
	testset.Long(t, "starts 20 peers")
	bob, _ := librarytest.Start(t, node.Config{NoDHT: true})
	const contacts = 20
	asked := make(chan struct{}, contacts)
	all, release := context.WithCancel(t.Context())
	defer release()

	for i := range contacts {
		contact := peertest.Start(t, nil, peertest.Handlers{wire.MetaProtocol: func(ctx context.Context, s network.Stream) error {
			select {
			case asked <- struct{}{}:
			default:
			}
			if len(asked) == contacts {
				release()
			}
			<-all.Done()
			return peertest.AnswerMeta([]byte(`{"end":true}`+"\n"))(ctx, s)
		}})
		saveContact(t, bob, contact.ID(), fmt.Sprint("contact", i))
		if err := bob.Connect(t.Context(), contact.AddrInfo()); err != nil {
			t.Fatal(err)
		}
	}

	if _, err := bob.Lib.Find(t.Context(), names.What{Name: "photos"}, share.FindOptions{}); !errors.Is(err, share.ErrNotFound) || errors.Is(err, share.ErrMustKnow) {
		t.Errorf("Find = %v, want ErrNotFound, because each contact can answer", err)
	}
}

func TestOldSharesKeepTheirWords(t *testing.T) {
	testset.Long(t, "adds 500 shares")
	ann, bob := startTwoNeighbors(t)
	saveContact(t, bob, ann.ID(), "ann")
	album := ann.Add(t, filepath.Dir(ann.Write(t, "family photo album/a.jpg", []byte("a"))), share.AddOptions{})
	for i := range 500 {
		folder := fmt.Sprint("later", i)
		ann.Add(t, filepath.Dir(ann.Write(t, folder+"/file", []byte(folder))), share.AddOptions{})
	}

	for _, text := range []string{"ann/family photo album", "family photo album", album.ID.Short()} {
		if got, _, err := downloadTyped(t, bob, text, share.GetOptions{}); err != nil || got.ID != album.ID {
			t.Errorf("Download(%q) = %s, %v, want %s", text, got.ID, err, album.ID)
		}
	}

	for _, data := range []string{"a", "later250", "later499"} {
		short := content.Root([]byte(data)).Short()
		if m, err := ann.Lib.Interpret(t.Context(), short, share.InterpretOptions{}); err != nil || m.Inside == "" {
			t.Errorf("Interpret(%s) = %+v, %v, want the own file with the bytes %q", short, m, err, data)
		}
	}
}
