package share

import (
	"bytes"
	"errors"
	"os"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// A file on this machine is a source like others. If it changes, the source delivers the groups that are
// still right, and is not treated as a liar.
func TestOwnCopyThatChangesGivesNoWrongByte(t *testing.T) {
	t.Parallel()
	p, _ := startPeer(t, node.Config{})
	for name, change := range sharetest.Changes {
		t.Run(name, func(t *testing.T) {
			data := sharetest.Bytes(2*content.GroupSize, name)
			path := p.write(t, name, data)
			s := p.add(t, path, AddOptions{})
			var took []byte
			err := p.lib.files.Source(false).Span(t.Context(), s.ID, s.Size, content.Span{Count: 2}, func(index int64, got []byte) error {
				took = append(took, got...)
				if index > 0 {
					return nil
				}
				return change(path, data)
			})
			if errors.Is(err, errors.ErrUnsupported) {
				t.Skip(err)
			}
			whole := len(took) == len(data)
			if !bytes.HasPrefix(data, took) || (err == nil && !whole) || (err != nil && (whole || !errors.Is(err, fetch.ErrNotHeld))) {
				t.Errorf("span = %v after %d bytes, want those of the content or %v", err, len(took), fetch.ErrNotHeld)
			}
			if name == "edited" && err == nil {
				t.Error("a group that was edited is delivered")
			}
			if _, err := os.Stat(path); err == nil {
				err := p.lib.files.Source(false).Span(t.Context(), s.ID, s.Size, content.Span{Count: 2}, func(int64, []byte) error { return nil })
				if !errors.Is(err, fetch.ErrNotHeld) {
					t.Errorf("the next span = %v, want %v", err, fetch.ErrNotHeld)
				}
			}
		})
	}
}
