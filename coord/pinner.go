package coord

import (
	"context"
	"path/filepath"
	"strconv"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/pinning"
	"github.com/p2pshare/p2pshare/share"
	sharereport "github.com/p2pshare/p2pshare/share/report"
)

// Pinner looks after the pins of this peer: it records a path, protects the versions that it replaces, waits for the replicas,
// and pins files again that change too early. Package internal/pinning has the decisions. Begin reading at BeginPin. Other
// programs call Client.PinPath.
//
// It is for p2pshare itself, and may change.
type Pinner struct {
	c       *Coord
	cfg     PinnerConfig
	records share.Records
	running runningPins
	wake    chan struct{} // wakes Run; capacity 1
	owned   ownedPins
	origins originStore
}

// PinnerConfig has what a Pinner needs besides the groups. Only Library must be set.
//
// It is for p2pshare itself, and may change.
type PinnerConfig struct {
	Library *share.Library
	// Sealed is the index of package sealed, which imports this package.
	Sealed interface {
		HasOwn(ctx context.Context, group string, name share.Name) bool
		OpenUnchecked(context.Context, share.Indexed) (share.Indexed, error)
	}
	Aliases func() map[peer.ID]string // returns what the members call themselves
	Quote   func(string) string       // quotes a word of a command in a hint
}

// PinError is an error of a Pinner. Its fields are:
//
//	Cause              the error that it matches; may be nil
//	Message, Hint      what has failed, and what a user of the commands can do
//	Parts              Message with its values; may be nil
//	Kind, Key, Values  as in the errors of the HTTP API
//
// It is for p2pshare itself, and may change.
type PinError = pinning.Error

// The values of PinError.Kind that clients act on.
const (
	kindOtherDevice = "pin_other_device"
	kindOtherPath   = "pin_other_path"
	kindEmpty       = "pin_empty"
	kindPinConflict = "pin_conflict"
	kindDenied      = "denied"
)

// pinsWait is the time limit for a fresh answer about some pins. It is enough for an election.
const pinsWait = 4 * time.Second

func newPinner(c *Coord) *Pinner {
	return &Pinner{c: c, wake: make(chan struct{}, 1), owned: ownedPins{byName: map[ownedKey]*ownedPin{}},
		origins: originStore{dir: filepath.Join(c.config.Dir, "pin-origins")}}
}

// ConfigurePinner returns the one Pinner of c. Call it before the Pinner is used or runs.
//
// It is for p2pshare itself, and may change.
func (c *Coord) ConfigurePinner(cfg PinnerConfig) *Pinner {
	if cfg.Quote == nil {
		cfg.Quote = strconv.Quote
	}
	c.pinner.cfg, c.pinner.records = cfg, share.RecordsOf(cfg.Library)
	return c.pinner
}

func (pn *Pinner) self() Peer { return pn.c.me }

func (pn *Pinner) isSelf(p Peer) bool { return p == pn.self() }

// peerDisplayName returns the name of a peer for messages: its ID, after the petname if the user has given it one.
func (pn *Pinner) peerDisplayName(p Peer) sharereport.Sentence {
	if pn.isSelf(p) {
		return sharereport.Sentencef("this device")
	}
	member := sharereport.MentionMember(string(p))
	if id, err := peer.Decode(string(p)); err == nil {
		if trust, err := pn.cfg.Library.Trust(); err == nil && trust.Petname(id) != "" {
			return sharereport.Sentencef("%s (%s)", trust.Who(id), member).Briefly(member)
		}
	}
	return member
}
