package record

import (
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/strictjson"
	"github.com/p2pshare/p2pshare/share/content"
)

// ErrSplit is returned when two recoveries began the same epoch with different records. There are now two
// groups with the same ID, and a person has to decide which one continues. This member has stopped.
var ErrSplit = errors.New("the group was recovered twice from the same state")

// ErrNotBelieved is returned for an epoch record that is invalid or not signed by an accepted key.
var ErrNotBelieved = errors.New("epoch record is not believed")

const (
	EpochsMax   = 16 // maximum number of epochs after the first one
	epochFormat = 1
)

// Epoch is the record that begins an epoch, in an envelope of kind "epoch". The envelope is signed with the
// group's recovery key, or by a peer that was an admin in the previous epoch. The JSON must be the same as in
// pinset.Epoch.Statement.
type Epoch struct {
	V       int                  `json:"v"`
	Group   pinset.Digest        `json:"group"`
	Epoch   uint64               `json:"epoch"`
	State   pinset.Digest        `json:"state"` // Hash of the state that the epoch continues
	Members []pinset.EpochMember `json:"members"`
	Admin   pinset.Peer          `json:"admin,omitempty"`
}

// KnownEpoch is an epoch record as a member stores it.
type KnownEpoch struct {
	Record node.Envelope `json:"record"`
	// Signers are the peers that could have signed the record: the admins of the previous epoch.
	Signers []pinset.Peer `json:"signers,omitempty"`
	// Void lists the Signers that were later removed as admins. Another record for this epoch is not accepted
	// from them. Admins that were only left out of a new epoch are not in Void.
	Void []pinset.Peer `json:"void,omitempty"`
}

// recordDigest identifies a record. The number of the epoch is not enough, because two recoveries can begin the
// same epoch.
func (k KnownEpoch) recordDigest() pinset.Digest {
	return pinset.Digest(content.Root(k.Record.Encode()))
}

func SealEpoch(key crypto.PrivKey, group GroupID, c *pinset.Epoch) (node.Envelope, error) {
	data, err := json.Marshal(Epoch{V: epochFormat, Group: pinset.Digest(group), Epoch: c.Epoch, State: c.State,
		Members: c.Members, Admin: c.Admin})
	if err != nil {
		return node.Envelope{}, err
	}
	return node.Seal(key, node.KindEpoch, data)
}

// OpenEpoch reads and checks the record of an epoch. The caller has to check whether the sender may begin an
// epoch.
func OpenEpoch(e node.Envelope, group GroupID, epoch uint64) (Epoch, error) {
	var r Epoch
	data, err := e.Open(node.KindEpoch)
	if err == nil {
		err = strictjson.Decode(data, &r)
	}
	switch {
	case err != nil:
		return r, fmt.Errorf("%w: %w", ErrNotBelieved, err)
	case r.V != epochFormat || GroupID(r.Group) != group || r.Epoch != epoch || len(r.Members) == 0 || len(r.Members) > pinset.MembersMax:
		return r, fmt.Errorf("%w: it is of version %d, group %s and epoch %d", ErrNotBelieved, r.V, r.Group, r.Epoch)
	}
	for i, m := range r.Members {
		if !ValidPeer(m.Peer) || (i > 0 && r.Members[i-1].Peer >= m.Peer) {
			return r, fmt.Errorf("%w: its members are not devices, in order", ErrNotBelieved)
		}
	}
	return r, nil
}

func (r Epoch) VoteOf(p pinset.Peer) pinset.Vote {
	for _, m := range r.Members {
		if m.Peer == p {
			return m.Vote
		}
	}
	return 0
}

// Command returns the command that begins the epoch in the group's state. The argument at is the time in Unix
// milliseconds.
func (r Epoch) Command(e node.Envelope, recovery peer.ID, self pinset.Peer, at int64) *pinset.Epoch {
	c := &pinset.Epoch{Epoch: r.Epoch, State: r.State, Members: r.Members, Admin: r.Admin}
	c.Header = pinset.Header{Client: pinset.Client(e.Signature[:len(pinset.Client{})]), Seq: 1, By: pinset.Peer(e.Sender.String()), At: at}
	if e.Sender == recovery {
		c.Signature = new(pinset.Signature(e.Signature))
		c.By = self
	}
	return c
}

// SigningKey converts a private recovery key to the type that node.Seal needs.
func SigningKey(key ed25519.PrivateKey) (crypto.PrivKey, error) {
	return crypto.UnmarshalEd25519PrivateKey(key)
}

// RecoveryPeer returns the peer ID that belongs to the recovery key in the founding record.
func (f File) RecoveryPeer() (peer.ID, error) {
	r, err := OpenFounding(f.Record)
	if err != nil {
		return "", err
	}
	public, err := crypto.UnmarshalEd25519PublicKey(r.Recovery[:])
	if err != nil {
		return "", err
	}
	return peer.IDFromPublicKey(public)
}

// EpochDigest returns the digest of the present epoch's record, zero in the first epoch.
func (f File) EpochDigest() (d pinset.Digest) {
	if n := len(f.Epochs); n > 0 {
		d = f.Epochs[n-1].recordDigest()
	}
	return d
}

// HasMember reports whether the present epoch's record lists a peer.
func (f File) HasMember(p pinset.Peer) bool {
	r, err := OpenEpoch(f.Epochs[len(f.Epochs)-1].Record, f.ID, f.Epoch)
	return err == nil && r.VoteOf(p) != 0
}

// EpochRecords returns the records of all epochs after the first.
func (f File) EpochRecords() []node.Envelope {
	var list []node.Envelope
	for _, k := range f.Epochs {
		list = append(list, k.Record)
	}
	return list
}

// MayBegin returns the epoch record in e. It returns an error unless the record is signed with the recovery
// key or by one of the signers.
func (f File) MayBegin(e node.Envelope, epoch uint64, signers []pinset.Peer) (Epoch, error) {
	r, err := OpenEpoch(e, f.ID, epoch)
	if err != nil {
		return r, err
	}
	recovery, err := f.RecoveryPeer()
	if err != nil {
		return r, err
	}
	if e.Sender != recovery && !slices.Contains(signers, pinset.Peer(e.Sender.String())) {
		return r, fmt.Errorf("%w: %s is no admin that this member knows", ErrNotBelieved, e.Sender)
	}
	return r, nil
}

// Merge returns the new content of group.json after another member has sent its epoch records. There are four
// cases:
//
//   - The records are the same: f is unchanged.
//   - They end with an earlier epoch: f is unchanged, because the other member is behind.
//   - They have later epochs: the result contains them. This member then has to change to
//     the last epoch, unless the group was recovered without this member.
//   - One epoch has a different, valid record: the group is split, and the error is
//     ErrSplit. Another recovery ends a split.
//
// If a record is not accepted, f is unchanged, and the error is ErrNotBelieved.
func (f File) Merge(records []node.Envelope, self pinset.Peer) (File, error) {
	if len(records) > EpochsMax {
		return f, fmt.Errorf("%w: %d epochs, at most %d", ErrNotBelieved, len(records), EpochsMax)
	}
	if len(records) < len(f.Epochs) {
		return f, nil
	}
	next := f
	next.Epochs = slices.Clone(f.Epochs)
	for i, e := range records {
		epoch := uint64(i) + 2
		if i < len(f.Epochs) {
			theirs := KnownEpoch{Record: e}
			if theirs.recordDigest() == f.Epochs[i].recordDigest() {
				continue
			}
			if _, err := f.MayBegin(e, epoch, f.Epochs[i].Signers); err != nil {
				return f, err
			}
			if slices.Contains(f.Epochs[i].Void, pinset.Peer(e.Sender.String())) {
				return f, fmt.Errorf("%w: %s was an admin, and is none any more", ErrNotBelieved, e.Sender)
			}
			f.Split = &Split{Epoch: epoch, Record: e}
			return f, fmt.Errorf("%w: epoch %d, by %s and by %s", ErrSplit, epoch, f.Epochs[i].Record.Sender, e.Sender)
		}
		if int(next.Epoch) != i+1 {
			return f, nil // this peer has just joined, and lacks earlier records that are needed to check this record
		}
		r, err := next.MayBegin(e, epoch, next.Admins)
		if err != nil {
			return f, err
		}
		next.AddEpoch(e, r)
	}
	if next.Epoch == f.Epoch {
		return f, nil
	}
	last := next.Epochs[len(next.Epochs)-1].Record
	r, err := OpenEpoch(last, f.ID, next.Epoch)
	if err != nil {
		return f, err
	}
	if r.VoteOf(self) == 0 {
		next.Removed = &Removal{By: pinset.Peer(last.Sender.String()), Epoch: next.Epoch}
		next.Begin = false
	}
	return next, nil
}

// setAdmins stores the present admins. It adds removed admins to KnownEpoch.Void. Otherwise they could sign a
// second record for an earlier epoch, which would split the group.
func (f *File) setAdmins(admins []pinset.Peer) {
	former := slices.DeleteFunc(slices.Clone(f.Admins), func(p pinset.Peer) bool { return slices.Contains(admins, p) })
	f.Admins = admins
	if len(former) == 0 {
		return
	}
	f.Epochs = slices.Clone(f.Epochs)
	for i := range f.Epochs {
		k := &f.Epochs[i]
		k.Void = slices.Clone(k.Void)
		for _, p := range former {
			if slices.Contains(k.Signers, p) && !slices.Contains(k.Void, p) {
				k.Void = append(k.Void, p)
			}
		}
	}
}

// AddEpoch adds the record of the next epoch, which this member has to begin.
func (f *File) AddEpoch(e node.Envelope, r Epoch) {
	f.Epochs = append(f.Epochs, KnownEpoch{Record: e, Signers: f.Admins})
	f.Epoch = r.Epoch
	f.Begin = true
	f.Founding = nil
	f.Voters = nil
	f.MayVote = nil
	f.Joined = 0 // Joined is a log index, and the log of the new epoch may be shorter
	f.Demoted = 0
	for _, m := range r.Members {
		if m.Vote == pinset.Voter {
			f.Voters = append(f.Voters, m.Peer)
		}
	}
	// Only members of the new epoch stay admins.
	f.Admins = slices.DeleteFunc(slices.Clone(f.Admins), func(p pinset.Peer) bool { return r.VoteOf(p) == 0 })
	if r.Admin != "" && !slices.Contains(f.Admins, r.Admin) {
		f.Admins = append(f.Admins, r.Admin)
	}
}

// Split describes why the group is split: there is another epoch with the same number as this member's epoch,
// or the previous epoch is still active.
type Split struct {
	Epoch  uint64        `json:"epoch"`
	Record node.Envelope `json:"record,omitzero"` // the second record
	// Lives is a member that is still in the previous epoch. It is set instead of Record if this epoch began
	// with a backup although the group was still active.
	Lives pinset.Peer `json:"lives,omitempty"`
}

// Err returns ErrSplit with a description of how the group was split.
func (s *Split) Err() error {
	if s.Lives != "" {
		return fmt.Errorf("%w: this device restored a backup, and the group lives, as %s says", ErrSplit, s.Lives)
	}
	return fmt.Errorf("%w: epoch %d; the other one is by %s", ErrSplit, s.Epoch, s.Record.Sender)
}

// ValidPeer reports whether p is the text of a peer ID.
func ValidPeer(p pinset.Peer) bool {
	id, err := peer.Decode(string(p))
	return err == nil && pinset.Peer(id.String()) == p
}
