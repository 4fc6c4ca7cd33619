package coord

import (
	"context"
	"errors"
	"path/filepath"
	"testing"

	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/coord/internal/pins/pinning"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// startGroupOfOne returns a client of a group with one member.
func startGroupOfOne(t *testing.T) *Client {
	t.Helper()
	n := node.Config{Dir: filepath.Join(t.TempDir(), "home"), NoDHT: true, NoMulticast: true, Listen: []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/0")}}
	p, c, err := Start(t.Context(), n, share.Config{}, Config{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Close() })
	g, _, err := c.Create(t.Context(), "office", MemberOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return c.Client(g.ID())
}

// What another client pins after a sealed pin has looked is not replaced without a question.
func TestBindReplacesOnlyTheVersionThatWasSeen(t *testing.T) {
	cl := startGroupOfOne(t)
	bindText := func(text string, seen Expect, replace bool) (Expect, error) {
		o := pinning.PinOptions{Name: "taxes", ID: content.Root([]byte(text)), Kind: KindFile, Size: int64(len(text))}
		index, _, err := pinning.PinName(t.Context(), pinningClient{cl}, o, seen, true, replace, func(context.Context, Binding) error { return nil })
		return Expect(index), err
	}
	first, err := bindText("1", ExpectNone, false)
	if err != nil {
		t.Fatal(err)
	}
	second, err := bindText("2", first, false)
	if err != nil {
		t.Errorf("replace the version that was seen: %v", err)
	}
	for _, seen := range []Expect{ExpectNone, first} {
		if _, err := bindText("3", seen, true); !errors.Is(err, ErrConflict) {
			t.Errorf("replace another version than the one at log index %d: %v", seen, err)
		}
	}
	if _, err := bindText("3", second, false); err != nil {
		t.Error(err)
	}
	if _, err := bindText("4", ExpectAny, false); !errors.Is(err, ErrConflict) {
		t.Errorf("replace any version without being asked: %v", err)
	}
	if _, err := bindText("4", ExpectAny, true); err != nil {
		t.Error(err)
	}
}
