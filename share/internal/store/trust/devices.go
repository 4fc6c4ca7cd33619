package trust

import (
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/names"
)

// namedDevice is a device to which the user has given files by the name that it gives itself, or by its short ID.
type namedDevice struct {
	name string // as returned by names.TrimTypedAlias
	peer peer.ID
}

// RecallDevice returns the device that a typed name has meant before, or "".
func (b *Book) RecallDevice(typed string) (peer.ID, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err := b.reloadAndCheckUsable(); err != nil {
		return "", err
	}

	matches := matchDevice(typed)
	for _, l := range b.lines {
		if matches(l.entry) {
			return l.entry.(namedDevice).peer, nil
		}
	}
	return "", nil
}

// RememberDevice records the device that a typed name means from now on.
func (b *Book) RememberDevice(typed string, p peer.ID) error {
	_, err := b.editAndSaveEntries(matchDevice(typed), namedDevice{names.TrimTypedAlias(typed), p})
	return err
}

func matchDevice(typed string) func(any) bool {
	name := names.TrimTypedAlias(typed)
	return func(e any) bool {
		d, ok := e.(namedDevice)
		return ok && strings.EqualFold(d.name, name)
	}
}
