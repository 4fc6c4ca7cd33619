package pinning

import (
	"context"
	"path/filepath"
	"strconv"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	sharereport "github.com/p2pshare/p2pshare/share/report"
)

// Pinner looks after the pins of this peer: it records a path, protects the versions that it replaces, waits for the replicas,
// and pins files again that change too early.
type Pinner struct {
	groups  Groups
	self    report.Peer
	cfg     Config
	records share.Records
	running runningPins
	wake    chan struct{} // wakes Run; capacity 1
	owned   ownedPins
	origins originStore
	turns   nameTurns
	polls   statusPolls
}

// Config has the fields of PinnerConfig in package coord, which documents them.
type Config struct {
	Library *share.Library
	Sealed  interface {
		HasOwn(ctx context.Context, group string, name share.Name) bool
		PinName(share.Kind, share.Name) (share.Name, error)
		OpenUnchecked(context.Context, share.Indexed) (share.Indexed, error)
	}
	Aliases func() map[peer.ID]string
	Quote   func(string) string

	UserHome string
}

// pinsWait is the time limit for a fresh answer about some pins. It is enough for an election.
const pinsWait = 4 * time.Second

// NewPinner returns the Pinner of the peer self, whose data directory is dir.
func NewPinner(groups Groups, self report.Peer, dir string) *Pinner {
	return &Pinner{
		groups:  groups,
		self:    self,
		wake:    make(chan struct{}, 1),
		owned:   ownedPins{byName: map[ownedKey]*ownedPin{}},
		origins: originStore{dir: filepath.Join(dir, "pin-origins")},
		polls:   statusPolls{byGroup: map[report.GroupID]*statusPoll{}},
	}
}

// Configure must be called before the Pinner is used or runs.
func (pn *Pinner) Configure(cfg Config) {
	if cfg.Quote == nil {
		cfg.Quote = strconv.Quote
	}
	pn.cfg = cfg
	pn.records = share.RecordsOf(cfg.Library)
}

func (pn *Pinner) isSelf(p report.Peer) bool { return p == pn.self }

// peerDisplayName returns the name of a peer for messages: its ID, after the petname if the user has given it one.
func (pn *Pinner) peerDisplayName(p report.Peer) sharereport.Sentence {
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
