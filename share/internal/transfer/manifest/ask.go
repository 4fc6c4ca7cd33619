package manifest

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/transfer/claims"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	// AskParallel is how many peers a search by words, or of named peers, asks at the same time.
	AskParallel = 16
	// AskMax is the timeout for connecting to a peer and reading its answer.
	AskMax = 4 * time.Second
)

// Provenance describes how this peer received a manifest.
type Provenance struct {
	Via   node.Via
	Scope *report.Scope // who may download the content; nil if unknown
}

// Answer contains everything in a peer's answer except the manifests.
type Answer struct {
	wire.MetaAnswer // last line of the answer

	read map[peer.ID]bool // publishers with a manifest that was accepted
	// passed contains the publishers of skipped manifests, each with the reason why the first one was
	// skipped. These manifests may be valid, but this peer can't use them.
	passed map[peer.ID]error
}

// CheckUsable returns an error if an answer of the peer p has no usable manifest: all of them were skipped, or at
// least all that p itself has published.
func (a Answer) CheckUsable(p peer.ID) error {
	for publisher, err := range a.passed {
		skippedAllOwn := publisher == p && !a.read[p]
		if skippedAllOwn || len(a.read) == 0 {
			return &report.CorruptError{Peer: p, Reason: err.Error(), NotNow: true}
		}
	}
	return nil
}

// CheckWhole returns an error if any manifest of the answer was skipped.
func (a Answer) CheckWhole() error {
	for _, err := range a.passed {
		return fmt.Errorf("a share can't be listed: %w", err)
	}
	return nil
}

// Ask sends a request to p, and calls fn with each valid manifest in the answer. It skips a manifest if this
// program is too old for its version, or if the manifest is not valid now according to this machine's clock.
// An invalid manifest, or an error of fn, ends the request.
//
// If the connection breaks before fn was called, Ask tries again as package claims decides for a command without patience.
func Ask(ctx context.Context, n *node.Node, p peer.AddrInfo, q wire.MetaRequest, fn func(report.Manifest, node.Envelope, Provenance) error) (Answer, error) {
	return AskAndRecord(ctx, n, claims.NewTable(nil), p, q, fn)
}

// AskAndRecord is like Ask, and records the outcome in the table of a command, which may then wait for p.
func AskAndRecord(ctx context.Context, n *node.Node, table *claims.Table, p peer.AddrInfo, q wire.MetaRequest, fn func(report.Manifest, node.Envelope, Provenance) error) (end Answer, err error) {
	mayBeTakenOver := false // another command may be about to replace the peer, so a dial may fail for a moment
	for {
		err = n.Connect(ctx, p)
		if err == nil || n.Connected(p.ID) || node.LossOf(err) == node.ErrBroken { // Connect also waits for the protocols of p
			table.RecordDial(n, p.ID)
		}
		if err == nil {
			end, err = AskConnected(ctx, n, p, q, fn)
		}

		switch {
		case errors.Is(ctx.Err(), context.Canceled): // that says nothing about p
			return end, err
		case err == nil, errors.Is(err, errAnswered):
			table.RecordAnswer(p.ID)
			return end, err
		}

		table.RecordFailure(p.ID, err)
		mayBeTakenOver = mayBeTakenOver || node.LossOf(err) == node.ErrBroken
		if !mayBeTakenOver || len(end.read) > 0 || table.AwaitTurn(ctx, p.ID, claims.Terms{}, nil) != nil {
			return end, err
		}
	}
}

// errAnswered is returned if the peer answers with an error. It may still answer other requests.
var errAnswered = claims.Mark(errors.New("device responded"), claims.ErrRefusal)

// ErrBusy is returned if the peer is too busy to answer.
var ErrBusy = claims.Mark(errors.New("the device is busy"), claims.ErrOverload)

// AskConnected is like Ask, but for a peer that is already connected.
func AskConnected(ctx context.Context, n *node.Node, p peer.AddrInfo, q wire.MetaRequest, fn func(report.Manifest, node.Envelope, Provenance) error) (Answer, error) {
	s, err := n.Open(ctx, p.ID, wire.MetaProtocol, node.OpenOptions{Relay: true})
	if err != nil {
		return Answer{}, err
	}
	defer s.Reset()

	via := node.ViaStream(s)
	stop := context.AfterFunc(ctx, func() { s.Reset() })
	defer stop()

	end, err := Read(s, q, func(m report.Manifest, e node.Envelope, scope *report.Scope) error {
		return fn(m, e, Provenance{via, scope})
	})

	bad, corrupt := errors.AsType[*report.CorruptError](err)
	if corrupt {
		bad.Peer = p.ID
	}
	switch {
	case err == nil || corrupt:
	case ctx.Err() != nil:
		err = ctx.Err()
	case err == io.EOF, err == io.ErrUnexpectedEOF: // p has closed the stream before its last line
		err = node.ErrBroken
	}
	return end, err
}

// Read is like AskConnected, but sends the request on an open stream.
func Read(s io.ReadWriter, q wire.MetaRequest, fn func(report.Manifest, node.Envelope, *report.Scope) error) (end Answer, err error) {
	if err := wire.WriteLine(s, q); err != nil {
		return end, err
	}

	end.read = map[peer.ID]bool{}
	end.passed = map[peer.ID]error{}
	in := wire.NewLineReader(s)
	for count := 0; ; count++ {
		a, scope, err := readAnswerLine(in)
		if err != nil {
			return end, err
		}

		if a.End {
			err := end.takeLastLine(a)
			return end, err
		}
		if count == wire.MetaManifestsMax {
			return end, &report.CorruptError{Reason: "its response is too long"}
		}
		if a.Manifest == nil {
			continue // skip a line that only later versions understand
		}

		m, e, err := openAnswered(a.Manifest, q)
		if errors.Is(err, ErrNotNow) {
			end.passed[e.Sender] = cmp.Or(end.passed[e.Sender], err)
			continue
		}
		if err != nil {
			return end, &report.CorruptError{Reason: err.Error()}
		}

		end.read[e.Sender] = true
		if err := fn(m, e, m.Allowed(scope)); err != nil {
			return end, err
		}
	}
}

// readAnswerLine returns the next line of an answer, and its scope. The error for an invalid line is a
// *report.CorruptError.
func readAnswerLine(in *bufio.Reader) (wire.MetaAnswer, *report.Scope, error) {
	line, err := wire.ReadLine(in)
	if errors.Is(err, wire.ErrLineTooLong) {
		return wire.MetaAnswer{}, nil, &report.CorruptError{Reason: err.Error()}
	}
	if err != nil {
		return wire.MetaAnswer{}, nil, err // the connection failed, so do not report the answer as corrupt
	}

	a, err := wire.DecodeMetaAnswer(line)
	if err != nil {
		return wire.MetaAnswer{}, nil, &report.CorruptError{Reason: err.Error()}
	}
	scope, err := a.Scope.Parse()
	if err != nil {
		return wire.MetaAnswer{}, nil, &report.CorruptError{Reason: err.Error()}
	}
	return a, scope, nil
}

// takeLastLine stores the line that ends an answer. It returns an error if the peer has refused the request, or the line
// is invalid.
func (a *Answer) takeLastLine(last wire.MetaAnswer) error {
	if wire.BusyAfter(last.Error) > 0 {
		return ErrBusy
	}
	if last.Error != "" {
		a.Error = last.Error
		text := last.Error[:min(len(last.Error), wire.ErrorTextMax)]
		err := fmt.Errorf("%w: %q", errAnswered, names.Escape(text))
		if last.Error == wire.ErrorRefused {
			return report.WithKey(err, "device.refuses", nil)
		}
		return err
	}

	if err := last.CheckDirs(); err != nil {
		return &report.CorruptError{Reason: err.Error()}
	}
	a.MetaAnswer = last
	return nil
}

// openAnswered decodes and verifies a manifest in the answer to q. With ErrNotNow, it also returns the envelope.
func openAnswered(encoded []byte, q wire.MetaRequest) (report.Manifest, node.Envelope, error) {
	if len(encoded) > RecordMax { // refuse it now, because the caller may keep many manifests in memory
		return report.Manifest{}, node.Envelope{}, errors.New("its manifest is too large")
	}
	e, err := node.DecodeEnvelope(encoded)
	if err != nil {
		return report.Manifest{}, node.Envelope{}, err
	}

	m, err := OpenAnytime(e)
	// A request by ID already names the content, and a whole list only says what the peer has, so an expired manifest does no harm.
	isTimeless := q.Op == wire.OpID || q.All
	if err == nil && !isTimeless {
		m, err = Open(e, time.Now())
	}
	return m, e, err
}

// FindRecord searches the DHTs for a publisher's value record of a name. It calls fn with each record that is
// newer than the previous ones, and reports whether there was any.
func FindRecord(ctx context.Context, n *node.Node, publisher peer.ID, name names.Name, fn func(NameRecord)) (found bool) {
	digest := name.Digest()
	for v := range n.Values(ctx, Key(publisher, digest)) {
		w, err := OpenRecord(publisher, digest, v, time.Now())
		if err == nil { // the node may use another validator, so only records that OpenRecord accepts count
			found = true
			fn(w)
		}
	}
	return found
}
