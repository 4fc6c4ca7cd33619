// Package record reads and writes group.json, the file with a member's data about its group that is not in
// the Raft log. It contains the signed records that began the group and each later epoch. The package also
// decides which of these records to accept. It does not contact other members.
//
// Start reading with File in this file. epoch.go has the rules for a new epoch.
package record

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/node/kit/strictjson"
	"github.com/p2pshare/p2pshare/share/content"
	sharereport "github.com/p2pshare/p2pshare/share/report"
)

// Each group has a directory in the data directory:
//
//	groups/<64 hex>/group.json        sealedGroup
//	groups/<64 hex>/group.json.copy   the same content
//	groups/<64 hex>/…                 files of package raftlog
//
// The copy is used if the disk damages group.json. If both are lost, the member does not know which peers to
// ask.
const (
	Dir          = "groups"
	FileName     = "group.json"
	CopyName     = "group.json.copy"
	groupFileMax = 8 << 20 // enough for 1,000 members with the longest addresses
	groupFormat  = 1
)

// File is what a member stores about its group outside of the Raft log. If the log is lost, this is
// sufficient for contacting other members.
type File struct {
	ID     GroupID       `json:"id"`
	Name   string        `json:"name"`   // the local name, as in @name
	Record node.Envelope `json:"record"` // the founding record; its hash is ID
	Epoch  uint64        `json:"epoch"`  // latest known epoch

	// Members has the last known addresses of all members. Until a new member has the group's state, it
	// admits only these peers.
	Members []KnownMember `json:"members"`
	// Voters lists the voters in Raft's configuration. MayVote (the present and future voters) and Admins are
	// taken from the group's state.
	Voters  []pinset.Peer `json:"voters,omitempty"`
	MayVote []pinset.Peer `json:"may_vote,omitempty"`
	Admins  []pinset.Peer `json:"admins,omitempty"`

	// Epochs are the records of the second and later epochs. Former are the members that this member left out
	// when it began the last epoch.
	Epochs []KnownEpoch  `json:"epochs,omitempty"`
	Former []KnownMember `json:"former,omitempty"`
	// Begin is true while Raft's files still have to be changed to the latest epoch.
	Begin bool `json:"begin,omitempty"`
	// Split is set when this member has seen two records of the same epoch.
	Split *Split `json:"split,omitempty"`
	// Asks is true if this epoch began with a backup, and no user has confirmed that the group had ended.
	// Members of the previous epoch are then asked whether they have a leader: see coord.Coord.RestoreEnded.
	Asks bool `json:"asks,omitempty"`

	// Capacity is how many bytes this member offers for replicas. Adopt means that files which it shares in
	// place count as its replicas.
	Capacity int64 `json:"capacity,omitempty"`
	Adopt    bool  `json:"adopt,omitempty"`

	// Founding is set on the founder until the group's first command is committed.
	Founding *Founding `json:"founding,omitempty"`
	// Removed is set when this member was removed from the group.
	Removed *Removal `json:"removed,omitempty"`

	// Joined is the log index at which this peer joined; 0: it has not joined in this epoch, or with a release up to 0.5.0.
	// Whatever the log says about this peer before that index is from an earlier membership.
	Joined uint64 `json:"joined,omitempty"`
	// Demoted is the log index at which this member gave up its vote, because it had lost its log; 0: never in this epoch.
	Demoted uint64 `json:"demoted,omitempty"`
	// Introduction is the signed Introduction of this member, if it has joined as one that may vote.
	Introduction *node.Envelope `json:"introduction,omitempty"`
}

type KnownMember struct {
	Peer  pinset.Peer `json:"peer"`
	Addrs []string    `json:"addrs,omitempty"`
}

// Founding has the fields of the command Found that are missing in the founding record.
type Founding struct {
	Capacity int64  `json:"capacity"`
	Zone     string `json:"zone,omitempty"`
	NoStore  bool   `json:"no_store,omitempty"`
	Grace    int64  `json:"grace_ms,omitempty"`
}

type Removal struct {
	By    pinset.Peer `json:"by"`
	Index uint64      `json:"index"`
	Epoch uint64      `json:"epoch,omitempty"` // the epoch that began without this member
}

// WhyInactive returns why the member no longer takes part in the group, or nil.
func (f File) WhyInactive() error {
	switch r := f.Removed; {
	case f.Split != nil:
		return f.Split.Err()
	case r == nil:
		return nil
	case r.Epoch > 0:
		return sharereport.Errorf("%w: %s began epoch %d of it, after a recovery, without this device", ErrRemoved, sharereport.MentionMember(string(r.By)), r.Epoch)
	default:
		return sharereport.Errorf("%w: by %s, at log index %d", ErrRemoved, sharereport.MentionMember(string(r.By)), r.Index)
	}
}

// WasLeftBy reports whether the member self has left the group, and was not removed by another.
func (f File) WasLeftBy(self pinset.Peer) bool {
	return f.Split == nil && f.Removed != nil && f.Removed.By == self
}

// sealedGroup is the content of group.json. It has a checksum, because a flipped bit in a name or a number
// can still be valid JSON.
type sealedGroup struct {
	V     int             `json:"v"`
	CRC   string          `json:"crc32c"` // checksum of Group's bytes, 8 hex digits
	Group json.RawMessage `json:"group"`  // a File
}

// Read reads group.json. If either group.json or its copy is damaged, Read sets it aside and replaces it with the
// other file. The second result is then an error that describes the damage.
//
// The last result, err, matches fs.ErrNotExist if there is no group, for example after a crash during Create,
// and ErrUnreadable if both files are damaged. Other errors can be temporary, or mean that a newer version
// wrote the files.
func Read(dir string, id GroupID) (f File, repaired, err error) {
	path, copyPath := filepath.Join(dir, FileName), filepath.Join(dir, CopyName)
	one, f, err := readGroupFile(path, id)
	two, g, copyErr := readGroupFile(copyPath, id)
	switch {
	case err == nil && copyErr == nil && string(one) == string(two):
		return f, nil, nil
	case err == nil: // the copy is damaged, or is older because of a crash
		return f, errors.Join(fmt.Errorf("%s is not as %s", copyPath, path), restoreGroupFile(copyPath, one, copyErr)), nil
	case copyErr == nil:
		return g, restoreGroupFile(path, two, err), nil
	case errors.Is(err, fs.ErrNotExist) && errors.Is(copyErr, fs.ErrNotExist) && hasOnlyTempFiles(dir):
		return f, nil, err
	case errors.Is(err, errVersion) && errors.Is(copyErr, errVersion):
		return f, nil, err
	case isDamagedOrMissing(err) && isDamagedOrMissing(copyErr):
		return f, nil, fmt.Errorf("%w (%w)", ErrUnreadable, err)
	}
	return f, nil, errors.Join(err, copyErr)
}

// PeekAll returns the readable group.json of each group below dir. Unlike Read it repairs nothing, so another process may be
// using the files.
func PeekAll(dir string) (all []File) {
	entries, _ := os.ReadDir(dir) // it does not exist before the first group
	for _, e := range entries {
		id, err := report.ParseGroupID(e.Name())
		if err != nil {
			continue
		}
		if _, f, err := readGroupFile(filepath.Join(dir, e.Name(), FileName), id); err == nil {
			all = append(all, f)
		}
	}
	return all
}

// restoreGroupFile writes the content of the intact file to path. It returns readErr, the result of reading path, with its own errors.
func restoreGroupFile(path string, intact []byte, readErr error) error {
	var asideErr error
	if errors.Is(readErr, errDamagedFile) {
		asideErr = osfile.SetAside(path)
	}
	return errors.Join(readErr, asideErr, osfile.WriteFile(path, intact))
}

var (
	ErrRemoved = errors.New("this device was removed from the group")
	// ErrUnreadable is returned when group.json and its copy are damaged. Remove the peer from the group, and
	// let it join again.
	ErrUnreadable = errors.New("stopped: group.json and its copy are damaged")
)

var (
	errDamagedFile = errors.New("damaged") // the content is wrong, or the disk can't read it
	errVersion     = errors.New("use a newer p2pshare")
)

// isDamagedOrMissing reports whether a file is damaged or missing. A permission error does not count.
func isDamagedOrMissing(err error) bool {
	return errors.Is(err, errDamagedFile) || errors.Is(err, fs.ErrNotExist)
}

func readGroupFile(path string, id GroupID) (data []byte, f File, err error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, f, err
	}
	if info.Size() > groupFileMax {
		return nil, f, fmt.Errorf("%s is %w: it has %d bytes", path, errDamagedFile, info.Size())
	}
	data, err = os.ReadFile(path)
	if errors.Is(err, syscall.EIO) {
		err = fmt.Errorf("%w: %w", errDamagedFile, err)
	}
	if err != nil {
		return nil, f, err
	}
	var s sealedGroup
	err = strictjson.Decode(data, &s)
	switch {
	case err != nil:
	case s.CRC != checksum(s.Group):
		err = errors.New("its checksum does not match")
	case s.V != groupFormat: // V is not in the checksum, so this can be damage or a newer version
		err = fmt.Errorf("it is of version %d, this program reads %d: %w", s.V, groupFormat, errVersion)
	default:
		err = strictjson.Decode(s.Group, &f)
	}
	if err == nil && (f.ID != id || IDOf(f.Record) != id) {
		err = errors.New("it is of another group")
	}
	if err != nil {
		return nil, f, fmt.Errorf("%s is %w: %w", path, errDamagedFile, err)
	}
	return data, f, nil
}

// hasOnlyTempFiles reports whether dir has only temporary files of osfile.WriteFile.
func hasOnlyTempFiles(dir string) bool {
	entries, err := os.ReadDir(dir)
	return err == nil && !slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return filepath.Ext(e.Name()) != ".new" })
}

func checksum(b []byte) string {
	return fmt.Sprintf("%08x", crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
}

// Write replaces group.json, and then its copy. After a crash each of them is either old or new. A temporary
// file may remain, which the next write replaces.
func (f File) Write(dir string) error {
	group, err := json.Marshal(f)
	if err != nil {
		return err
	}
	data, err := json.Marshal(sealedGroup{V: groupFormat, CRC: checksum(group), Group: group})
	if err != nil {
		return err
	}
	data = append(data, '\n')
	if err := osfile.WriteFile(filepath.Join(dir, FileName), data); err != nil {
		return err
	}
	return osfile.WriteFile(filepath.Join(dir, CopyName), data)
}

func (k KnownMember) Info() (peer.AddrInfo, error) {
	id, err := peer.Decode(string(k.Peer))
	if err != nil {
		return peer.AddrInfo{}, err
	}
	info := peer.AddrInfo{ID: id}
	for _, a := range k.Addrs {
		if m, err := ma.NewMultiaddr(a); err == nil {
			info.Addrs = append(info.Addrs, m)
		}
	}
	return info, nil
}

// SetRoster copies those fields of r that come from the group's state and from Raft's configuration. It
// ignores the other fields of r.
func (f *File) SetRoster(r File) {
	f.Members = r.Members
	f.Voters = r.Voters
	f.MayVote = r.MayVote
	f.Capacity = r.Capacity
	f.Founding = nil
	f.setAdmins(r.Admins)
}

// NewKnownMember returns p as a KnownMember.
func NewKnownMember(p peer.AddrInfo) KnownMember {
	k := KnownMember{Peer: pinset.Peer(p.ID.String())}
	for _, a := range p.Addrs {
		k.Addrs = append(k.Addrs, a.String())
	}
	return k
}

func (k KnownMember) Equal(o KnownMember) bool {
	return k.Peer == o.Peer && slices.Equal(k.Addrs, o.Addrs)
}

// GroupID is the BLAKE3 hash of the signed FoundingRecord.
type GroupID = report.GroupID

// FoundingRecord is the record that founds a group, in an envelope of kind "epoch". The envelope's hash is
// the group's ID, and its sender is the founder.
type FoundingRecord struct {
	V        int        `json:"v"`
	Epoch    uint64     `json:"epoch"` // always 1
	Name     string     `json:"name"`
	Recovery pinset.Key `json:"recovery"` // key that can begin a new epoch; random, so that two groups never have the same ID
	At       int64      `json:"at"`       // Unix milliseconds
}

const FoundingFormat = 1

func SealFounding(key crypto.PrivKey, r FoundingRecord) (node.Envelope, GroupID, error) {
	data, err := json.Marshal(r)
	if err != nil {
		return node.Envelope{}, GroupID{}, err
	}
	e, err := node.Seal(key, node.KindEpoch, data)
	return e, IDOf(e), err
}

func IDOf(e node.Envelope) GroupID { return GroupID(content.Root(e.Encode())) }

func OpenFounding(e node.Envelope) (FoundingRecord, error) {
	var r FoundingRecord
	data, err := e.Open(node.KindEpoch)
	if err != nil {
		return r, err
	}
	if err := strictjson.Decode(data, &r); err != nil {
		return r, err
	}
	if r.V != FoundingFormat || r.Epoch != 1 {
		return r, fmt.Errorf("founding record of version %d and epoch %d, want %d and 1", r.V, r.Epoch, FoundingFormat)
	}
	return r, nil
}
