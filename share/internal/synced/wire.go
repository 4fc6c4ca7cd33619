package synced

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/wire"
	"github.com/p2pshare/p2pshare/share/names"
)

// Protocol is the protocol by which a device learns the index of another one.
const Protocol protocol.ID = "/p2pshare/sync/1"

const (
	// heartbeat is the longest time in which nothing is sent on a stream, and lineWait the timeout for one line.
	heartbeat = 30 * time.Second
	lineWait  = heartbeat + 20*time.Second

	helloBytesMax  = 1 << 20 // from a peer that was never a member
	answerBytesMax = 2<<30 - 1
	stampsPerLine  = 1000
	runsMax        = 1_000_000 // in a set of stamps
	versionsMax    = 5_000_000 // in one answer
	askedMax       = 500       // content IDs in one request
	addrsMax       = 8         // of one device
)

// Values of summary.Op.
const (
	opHello = "hello" // begins a stream
	opPull  = "pull"  // asks for news
	opWait  = "wait"  // the last news are not merged yet; has no answer
	opHas   = "has"   // asks which of some contents the device has
)

// line is one line of a message. It has only one of the fields, except that Path and Version come together. Its content is
// untrusted.
type line struct {
	Folder  string         `json:"folder,omitempty"` // the first line of a stream
	Member  *node.Envelope `json:"member,omitempty"`
	Known   []index.Stamp  `json:"known,omitempty"`
	Forgot  []index.Stamp  `json:"forgot,omitempty"`
	Path    names.Path     `json:"path,omitempty"`
	Version *index.Version `json:"version,omitempty"`
	End     *summary       `json:"end,omitempty"` // the last line
}

// summary is the end of a message.
type summary struct {
	Op    string `json:"op,omitempty"`    // only in requests
	Error string `json:"error,omitempty"` // only in answers: a key of refusals

	Offer string              `json:"offer,omitempty"` // in opHello: ID of the invitation whose code the device has proved
	Name  string              `json:"name,omitempty"`  // with Offer: name of the new device
	Addrs map[string][]string `json:"addrs,omitempty"` // in opHello and its answer: addresses by peer ID
	Can   []string            `json:"can,omitempty"`   // in opHello and its answer: see abilities
	Needs []string            `json:"needs,omitempty"` // there too: the abilities without which the sender does not sync

	Ending ending `json:"ending,omitzero"` // with the error "removed"

	Digest   uint64 `json:"digest,omitempty,string"` // in opPull: see index.Index.Digest
	Complete bool   `json:"complete,omitempty"`      // in its answer: see index.News
	Behind   bool   `json:"behind,omitempty"`        // in its answer: the disk lacks changes that the index has
	Waits    bool   `json:"waits,omitempty"`         // in its answer: changes of the user can't be sent yet
	Asks     bool   `json:"asks,omitempty"`          // in its answer: changes wait for an answer of the user
	News     bool   `json:"news,omitempty"`          // in the message after that answer: something has changed; otherwise it is a heartbeat

	IDs []content.ID `json:"ids,omitempty"` // in opHas; in its answer: those that the device has
}

// message is a request or an answer.
type message struct {
	summary
	members []node.Envelope
	news    index.News
}

// refusals are the errors that a device can send, by their texts in the protocol. They are worded for the receiver.
var refusals = map[string]error{"unknown": errUnknown, "removed": errRemoved, "busy": errBusy, "update": errOutdatedHere, "outdated": errOutdated}

var (
	errUnknown = errors.New("it does not sync this folder with this device")
	errRemoved = errors.New("it has removed this device")
	errBusy    = errors.New("it is busy")
)

// conn is one end of a stream. Each side sends only those changes of the members, and those stamps, that it has not sent before
// on the stream. The receiver gets the whole sets of stamps from readMessage.
type conn struct {
	network.Stream
	in       *bufio.Reader
	read     int64 // number of bytes of the present message
	familiar bool  // the other device is or was a member, so it may send all changes of the members
	admitted bool  // the other device is a member, so it may send more than changes of the members

	exchanged map[string]bool // IDs of the changes of the members that the other device has
	sent, got index.News      // only the stamps
}

func newConn(s network.Stream) *conn {
	return &conn{Stream: s, in: wire.NewLineReader(s), exchanged: map[string]bool{},
		sent: index.News{Known: index.Known{}, Forgot: index.Known{}}, got: index.News{Known: index.Known{}, Forgot: index.Known{}}}
}

// writeMessage sends a message, with those changes of m that the other device may lack.
func (c *conn) writeMessage(end summary, m members, news index.News) (err error) {
	out := bufio.NewWriter(c)
	write := func(l line) {
		unknown := ""
		if l.Version != nil {
			unknown = l.Version.Unknown
		}
		if err == nil {
			err = cmp.Or(c.SetWriteDeadline(time.Now().Add(lineWait)), writeLine(out, l, unknown))
		}
	}
	for _, change := range m.changes {
		if !c.exchanged[change.id] {
			c.exchanged[change.id] = true
			write(line{Member: &change.envelope})
		}
	}
	for stamps := range slices.Chunk(news.Known.Beyond(c.sent.Known), stampsPerLine) {
		c.sent.Known.Add(stamps...)
		write(line{Known: stamps})
	}
	for stamps := range slices.Chunk(news.Forgot.Beyond(c.sent.Forgot), stampsPerLine) {
		c.sent.Forgot.Add(stamps...)
		write(line{Forgot: stamps})
	}
	for p, v := range news.Versions {
		write(line{Path: p, Version: &v})
	}
	end.Complete = news.Complete
	write(line{End: &end})
	return cmp.Or(err, out.Flush())
}

// readMessage reads and checks a message that has at most the given number of versions. It returns a refusal as its error.
func (c *conn) readMessage(versions int) (m message, err error) {
	m.news.Versions, c.read = map[names.Path]index.Version{}, 0
	for range versions + allChangesMax + 2*runsMax/stampsPerLine + 1 {
		l, err := c.readLine()
		switch {
		case err != nil:
			return m, err
		case l.End != nil && refusals[l.End.Error] == errRemoved:
			return m, removedError{l.End.Ending}
		case l.End != nil && l.End.Error != "":
			return m, cmp.Or(refusals[l.End.Error], errUnknown)
		case l.End != nil && !(c.got.Known.Covers(c.got.Forgot) && isValidAbilityList(l.End.Can)):
			return m, errMalformed
		case l.End != nil:
			m.summary = *l.End
			m.news.Complete, m.news.Known, m.news.Forgot = m.Complete, maps.Clone(c.got.Known), maps.Clone(c.got.Forgot)
			return m, nil
		case l.Member != nil && len(m.members) < allChangesMax && len(l.Member.Content) <= changeBytesMax:
			m.members, c.exchanged[identifyChange(*l.Member)] = append(m.members, *l.Member), true
		case l.Member != nil || !c.admitted || len(c.got.Known) > runsMax || len(c.got.Forgot) > runsMax:
			return m, errMalformed
		case l.Version != nil:
			if len(m.news.Versions) == versions || !isValidEntry(l.Path, *l.Version) || !c.got.Known.Has(l.Version.Stamp) {
				return m, fmt.Errorf("%w: the version of \"%s\"", errMalformed, names.EscapeCut(string(l.Path), 80))
			}
			m.news.Versions[l.Path] = *l.Version
		default:
			c.got.Known.Add(l.Known...)
			c.got.Forgot.Add(l.Forgot...)
		}
	}
	return m, errMalformed
}

var errMalformed = errors.New("it sends an invalid message")

func (c *conn) readLine() (l line, err error) {
	if err := c.SetReadDeadline(time.Now().Add(lineWait)); err != nil {
		return l, err
	}
	text, err := wire.ReadLine(c.in)
	if c.read += int64(len(text)); c.read > answerBytesMax || c.read > helloBytesMax && !c.admitted && !c.familiar {
		return l, errMalformed
	}
	if err == nil {
		err = node.DecodeStrict(text, &l)
	}
	if err == nil && l.Version != nil {
		l.Version.Unknown, err = findUnknownFields(text)
	}
	return l, err
}

// isValidEntry reports whether an index may have this version at this path.
func isValidEntry(p names.Path, v index.Version) bool {
	return isValidPath(p) && v.Stamp.Number > 0 && v.Size >= 0 && v.Size <= content.SizeMax && len(v.By) <= nameBytesMax &&
		(v.Next == "" || isValidPath(v.Next)) &&
		disk.Attrs{Mtime: v.Time, Mode: v.Mode}.Fits()
}

func isValidPath(p names.Path) bool {
	parsed, err := names.ParsePath(string(p))
	return err == nil && parsed == p && index.HasRoomForCopy(p) && !disk.HasPartialName(string(p))
}
