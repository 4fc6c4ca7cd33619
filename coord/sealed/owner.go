package sealed

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/seal"
)

// Owner has the parts of a recovery phrase that sealing needs. They open nothing. Only NameKey is secret: with
// it, the name of a sealed content can be guessed.
type Owner struct {
	Recipient string  `json:"recipient"` // public key for which all contents are sealed
	NameKey   []byte  `json:"name_key"`  // 32 bytes; creates the names in the group
	Peer      peer.ID `json:"peer"`      // the peer that restores the files, which needs the role reader
}

// ErrNoOwner is returned by Stage if no recovery phrase was set with SetOwner.
var ErrNoOwner = errors.New("this device has no recovery phrase for encrypted files yet")

// ErrOtherOwner is returned by SetOwner if this peer already uses another recovery phrase.
var ErrOtherOwner = errors.New("this device already uses another recovery phrase for encrypted files")

// OwnerOf returns the Owner for a recovery phrase.
func OwnerOf(r seal.Recovery) (Owner, error) {
	id, err := peer.IDFromPrivateKey(r.PeerKey())
	key := r.NameKey()
	return Owner{Recipient: r.Recipient().String(), NameKey: key[:], Peer: id}, err
}

func (x *Index) ownerPath() string { return filepath.Join(x.cfg.Dir, "owner.json") }

// Owner returns the owner of the contents that this peer seals. Error: ErrNoOwner.
func (x *Index) Owner() (o Owner, err error) {
	text, err := os.ReadFile(x.ownerPath())
	if errors.Is(err, fs.ErrNotExist) {
		return o, ErrNoOwner
	}
	if err == nil {
		err = json.Unmarshal(text, &o)
	}
	if err == nil {
		_, err = o.parseRecipient()
	}
	if err == nil && len(o.NameKey) != len(seal.Key{}) {
		err = errors.New("the key for names has a wrong length")
	}
	if err != nil {
		err = fmt.Errorf("%s: %w", x.ownerPath(), err)
	}
	return o, err
}

// PinName returns the name that a group sees for a sealed file or directory of this peer's owner. Error: ErrNoOwner.
func (x *Index) PinName(kind share.Kind, name share.Name) (share.Name, error) {
	o, err := x.Owner()
	if err != nil {
		return "", err
	}
	return seal.PinName(seal.Key(o.NameKey), kind, name), nil
}

// SetOwner stores the owner. It does nothing if this owner is set already. Error: ErrOtherOwner.
func (x *Index) SetOwner(o Owner) error {
	x.ownerMu.Lock()
	defer x.ownerMu.Unlock()
	if _, err := o.parseRecipient(); err != nil || len(o.NameKey) != len(seal.Key{}) || o.Peer == "" {
		return errors.New("invalid public keys of a recovery phrase")
	}
	old, err := x.Owner()
	switch {
	case err == nil && old.Recipient == o.Recipient:
		return nil
	case err == nil:
		return ErrOtherOwner
	case !errors.Is(err, ErrNoOwner):
		return err
	}
	if err := os.MkdirAll(x.cfg.Dir, 0o700); err != nil {
		return err
	}
	text, err := json.Marshal(o)
	if err != nil {
		return err
	}
	return osfile.WriteFile(x.ownerPath(), text)
}

func (o Owner) parseRecipient() (seal.Recipient, error) { return seal.ParseRecipient(o.Recipient) }
