package fetch

import (
	"context"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/bitfield"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Assembler is a Sink that can build chunk groups from an old version of the content; see package recipe.
type Assembler interface {
	// Assemble is called after Prepare. It saves and counts further groups, except the last one, and adds them to have.
	// prover is the source that has proved the size.
	Assemble(ctx context.Context, prover Source, o *content.Outboard, have *bitfield.Bitfield) error
}

// HasRecipes reports whether s may be asked for the recipes of id. If so, s is a *Remote.
func (ss *SourceSet) HasRecipes(s Source, id content.ID) bool {
	r, ok := s.(*Remote)
	return ok && r.opener != nil && r.opener.node.Speaks(r.id, wire.RecipeProtocol) && !ss.checkAndNoteDistrust(s, id)
}

// ReportFalseRecipe reports a peer whose recipe or byte ranges were wrong, once for each content. The peer remains a source
// of whole chunk groups. The reason must not contain text from the peer.
func (ss *SourceSet) ReportFalseRecipe(r *Remote, id content.ID, reason string) {
	ss.mu.Lock()
	known := slices.ContainsFunc(ss.faults.corrupt, func(e *report.CorruptError) bool { return e.Peer == r.id && e.ID == id })
	ss.faults.recordCorrupt(&report.CorruptError{ID: id, Peer: r.id, Reason: "false recipe: " + reason, Stale: true})
	ss.mu.Unlock()
	if known {
		return
	}
	ss.Meter.NoteOncef("%s described the changes in a file wrongly, so more of the file is downloaded: %s", r.id, names.Escape(reason))
	if log := ss.engine.Log; log != nil {
		log.Warn("a peer sent a false recipe", "peer", r.id, "id", id, "err", reason)
	}
}

// AwaitBusy waits until s may be asked again after it has answered with err, which is ErrBusy.
func (ss *SourceSet) AwaitBusy(ctx context.Context, s Source, err error) {
	rest := busyRetryDelay(s, err)
	ss.reportBusy(s, rest)
	chans.Await(ctx, time.After(rest))
}

// IsDistant reports whether the round trip to the peer is known to be long.
func (r *Remote) IsDistant() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.lanes.main.stream.Via() != node.ViaLAN && r.lanes.minRoundTrip() >= farRTT
}

// RecipeStream is a stream of wire.RecipeProtocol with the rate limits and deadlines of a data stream. Only one goroutine
// may use it.
type RecipeStream struct {
	PassedOn bool          // value for wire.RecipeRequest.PassedOn
	Received int64         // number of bytes that were read
	Waited   time.Duration // total time in Read

	in   patientReader
	stop func() bool
}

// OpenRecipeStream opens a stream that is reset when ctx ends. The caller closes it.
func (r *Remote) OpenRecipeStream(ctx context.Context) (*RecipeStream, error) {
	opening, cancel := context.WithTimeout(ctx, openTimeout)
	defer cancel()
	s, err := r.opener.node.OpenContent(opening, r.id, wire.RecipeProtocol, node.OpenOptions{Relay: r.Via() == node.ViaRelay})
	if err != nil {
		return nil, err
	}
	paced := r.opener.paced(node.StreamOf(s))
	return &RecipeStream{PassedOn: r.resharing.isPassedOn(), in: patientReader{stream: paced, begun: time.Now()},
		stop: context.AfterFunc(ctx, func() { paced.Reset() })}, nil
}

// Write sends requests. The peer must begin to answer within answerStall.
func (s *RecipeStream) Write(b []byte) (int, error) {
	if err := s.in.stream.SetWriteDeadline(time.Now().Add(RequestWrite)); err != nil {
		return 0, err
	}
	s.in.until = time.Now().Add(answerStall)
	return s.in.stream.Write(b)
}

// Read reads answers. All recipes and byte ranges that this peer receives pass through it.
func (s *RecipeStream) Read(b []byte) (int, error) {
	start := time.Now()
	n, err := s.in.Read(b)
	s.Received += int64(n)
	s.Waited += time.Since(start)
	return n, err
}

// Close ends the stream in both directions.
func (s *RecipeStream) Close() {
	s.stop()
	s.in.stream.Close()
}
