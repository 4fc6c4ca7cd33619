// Package backup writes, reads and checks backups of groups.
//
// The file backup.go of coord decides when to make a backup, and restores it.
//
// Start reading with Header, which describes the format, then Write and Read in this file.
package backup

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/strictjson"
)

// Header is the content of the first line of a backup: an envelope of kind "backup", signed by the peer that
// made it. The rest of the backup is the encoded state of package pinset. A backup contains no secret that
// admits a peer to the group.
type Header struct {
	V      int            `json:"v"`
	Group  record.GroupID `json:"group"`
	Name   string         `json:"name"`
	Epoch  uint64         `json:"epoch"`
	Term   uint64         `json:"term"`
	Index  uint64         `json:"index"` // the last log index in the state
	At     int64          `json:"at"`    // Unix milliseconds
	State  pinset.Digest  `json:"state"` // result of pinset.State.Hash
	Size   int64          `json:"size"`  // bytes of the encoded state
	SHA256 pinset.Digest  `json:"sha256"`

	Record node.Envelope       `json:"record"` // the founding record
	Epochs []record.KnownEpoch `json:"epochs,omitempty"`
}

const (
	format        = 1
	backupSizeMax = 16 << 30
)

// ErrBackup is returned for a file that is not a backup, or was damaged or modified.
var ErrBackup = errors.New("not a whole backup of a group")

type counter int64

func (c *counter) Write(b []byte) (int, error) {
	*c += counter(len(b))
	return len(b), nil
}

// Write writes a backup of a state to w, signed with key. term is Raft's present term. f is the signer's
// group.json.
func Write(w io.Writer, key crypto.PrivKey, state *pinset.State, term uint64, f record.File) (report.Backup, error) {
	var size counter
	sum := sha256.New()
	if err := state.Encode(io.MultiWriter(&size, sum)); err != nil {
		return report.Backup{}, err
	}
	info, _ := state.Group()
	h := Header{V: format, Group: f.ID, Name: info.Name, Epoch: info.Epoch, Term: term, Index: state.Index(),
		At: time.Now().UnixMilli(), State: state.Hash(), Size: int64(size), SHA256: pinset.Digest(sum.Sum(nil)),
		Record: f.Record, Epochs: f.Epochs}
	data, err := json.Marshal(h)
	if err != nil {
		return report.Backup{}, err
	}
	e, err := node.Seal(key, node.KindBackup, data)
	if err != nil {
		return report.Backup{}, err
	}
	out := bufio.NewWriterSize(w, 1<<20)
	if _, err := out.Write(append(e.Encode(), '\n')); err != nil {
		return report.Backup{}, err
	}
	if err := errors.Join(state.Encode(out), out.Flush()); err != nil {
		return report.Backup{}, err
	}
	return h.Describe(e.Sender, state), nil
}

func (h Header) Describe(by peer.ID, s *pinset.State) report.Backup {
	n := s.Counts()
	return report.Backup{Group: h.Group, Name: h.Name, Epoch: h.Epoch, Index: h.Index, At: time.UnixMilli(h.At).UTC(), By: by,
		Admin: s.Roles(pinset.Peer(by.String())).Has(pinset.RoleAdmin), Pins: n.Pins, Names: n.Names, Members: n.Members}
}

// Verify reads a complete backup and describes it. It returns ErrBackup if the content differs from what was
// signed. The caller has to decide whether to trust the signer.
func Verify(r io.Reader) (report.Backup, error) {
	e, h, s, err := Read(r)
	if err != nil {
		return report.Backup{}, err
	}
	return h.Describe(e.Sender, s), nil
}

func Read(r io.Reader) (e node.Envelope, h Header, s *pinset.State, err error) {
	invalid := func(format string, args ...any) (node.Envelope, Header, *pinset.State, error) {
		return e, h, nil, fmt.Errorf("%w: %w", ErrBackup, fmt.Errorf(format, args...))
	}
	if r == nil {
		return invalid("there is none")
	}
	in := bufio.NewReaderSize(r, node.EnvelopeMax+1)
	line, err := in.ReadSlice('\n')
	if err != nil {
		return invalid("its first line: %w", err)
	}
	e, err = node.DecodeEnvelope(line[:len(line)-1])
	if err != nil {
		return invalid("its first line: %w", err)
	}
	data, err := e.Open(node.KindBackup)
	if err == nil {
		err = strictjson.Decode(data, &h)
	}
	switch {
	case err != nil:
		return invalid("its first line: %w", err)
	case !bytes.Equal(e.Encode(), line[:len(line)-1]): // accept only the encoding that Write uses, although JSON allows others
		return invalid("its first line is not as it was written")
	case h.V != format:
		return e, h, nil, fmt.Errorf("the backup is of version %d, this program reads %d: use a newer p2pshare", h.V, format)
	case h.Size < 0 || h.Size > backupSizeMax:
		return invalid("it says that it has %d bytes", h.Size)
	case h.Term > pinset.IntMax: // Raft must be able to increase the term
		return invalid("it is of term %d", h.Term)
	}
	founded, err := h.verifyRecords()
	if err != nil {
		return invalid("%w", err)
	}
	sum := sha256.New()
	size := counter(0)
	body := io.TeeReader(io.LimitReader(in, h.Size), io.MultiWriter(sum, &size))
	s, err = pinset.Decode(body)
	if err != nil {
		return invalid("its state: %w", err)
	}
	if n, _ := io.Copy(io.Discard, body); n > 0 {
		return invalid("%d bytes after the state", n)
	}
	if _, err := in.ReadByte(); !errors.Is(err, io.EOF) {
		return invalid("more follows after its end")
	}
	info, _ := s.Group()
	switch {
	case int64(size) != h.Size || pinset.Digest(sum.Sum(nil)) != h.SHA256 || s.Hash() != h.State || s.Index() != h.Index ||
		record.GroupID(info.ID) != h.Group || info.Epoch != h.Epoch:
		return invalid("its state is not the one that was signed")
	case info.Recovery != founded.Recovery || info.Founder != pinset.Peer(h.Record.Sender.String()) || info.Name != founded.Name:
		return invalid("its state is not of the group that its record founded")
	}
	return e, h, s, nil
}

func (h Header) verifyRecords() (record.FoundingRecord, error) {
	f := record.File{ID: h.Group, Record: h.Record}
	if record.IDOf(h.Record) != h.Group {
		return record.FoundingRecord{}, errors.New("its founding record is of another group")
	}
	founded, err := record.OpenFounding(h.Record)
	if err != nil {
		return founded, err
	}
	if len(h.Epochs) > record.EpochsMax || h.Epoch != uint64(len(h.Epochs))+1 {
		return founded, fmt.Errorf("it is of epoch %d, and has records of %d", h.Epoch, len(h.Epochs))
	}
	for i, k := range h.Epochs {
		if _, err := f.MayBegin(k.Record, uint64(i)+2, k.Signers); err != nil {
			return founded, err
		}
	}
	return founded, nil
}
