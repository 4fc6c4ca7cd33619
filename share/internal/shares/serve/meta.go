package serve

import (
	"bufio"
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// serveMeta answers the requests of a meta stream, one line of JSON each, until the stream ends.
func (s *Server) serveMeta(ctx context.Context, stream network.Stream) error {
	in, out := wire.NewLineReader(stream), bufio.NewWriter(stream)
	from := s.Access.Asker(stream.Conn().RemotePeer(), node.ViaStream(stream))

	for {
		if err := stream.SetReadDeadline(time.Now().Add(metaIdle)); err != nil {
			return err
		}
		asked := node.Resting(ctx)
		line, err := wire.ReadLine(in)
		asked()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}

		if err := stream.SetWriteDeadline(time.Now().Add(writeStall)); err != nil {
			return err
		}
		if s.Book.Blocked(stream.Conn().RemotePeer(), content.ID{}) {
			// Return no error, because the stream would then be reset, and the answer lost.
			return wire.WriteLine(stream, wire.MetaAnswer{End: true, Error: wire.ErrorRefused})
		}
		if err := errors.Join(s.AnswerMeta(ctx, out, line, from), out.Flush()); err != nil {
			return err
		}
	}
}

// AnswerMeta writes the answer to one line of a request. A refusal is an answer, and not an error.
func (s *Server) AnswerMeta(ctx context.Context, w io.Writer, line []byte, from access.Asker) error {
	q, err := wire.DecodeMetaRequest(line)
	switch {
	case err != nil:
		return wire.WriteLine(w, wire.MetaAnswer{End: true, Error: "malformed request"})
	case q.Op == wire.OpHaves:
		return s.answerAvailabilityRequest(ctx, w, q, from.ByID())
	case s.Visitor:
		return wire.WriteLine(w, wire.MetaAnswer{End: true, Error: wire.ErrorVisitor})
	case q.Op == wire.OpList:
		return s.answerList(ctx, w, q, from)
	case q.Op == wire.OpEdit:
		return wire.WriteLine(w, wire.MetaAnswer{End: true, Edited: s.confirmsEdit(q, from.ByID())})
	case q.Op == wire.OpSearch && !q.Inside: // a search leaves that out for the strangers that a DHT has named
		return s.answerSearch(ctx, w, q, from.AfterLookup())
	case q.Op == wire.OpSearch:
		return s.answerSearch(ctx, w, q, from)
	case q.Op == wire.OpID || q.Op == wire.OpNewest:
		from = from.ByID()
		s.rememberLinkHolder(q, from)
	}
	return s.answerWithManifests(ctx, w, q, from)
}

// answerWithManifests answers a request by name or by ID. It writes a line for each requested share that the peer may
// download, and then the last line.
func (s *Server) answerWithManifests(ctx context.Context, w io.Writer, q wire.MetaRequest, from access.Asker) error {
	records, err := s.requestedShares(q)
	if err != nil {
		return wire.WriteLine(w, wire.MetaAnswer{End: true, Error: err.Error()})
	}

	end := wire.MetaAnswer{End: true}
	written := 0
	for _, r := range records {
		if written == wire.MetaManifestsMax {
			break
		}
		from := s.recallLinkHolder(r, from)
		if !from.Allows(r) || s.Access.WithholdsListing(r, from) {
			continue
		}
		if r.Scope.ByID { // with the manifest, the asker would pass the content on by its name
			end.Kind = r.Kind
			continue
		}
		if s.Book.Blocked("", r.ID) || r.Envelope == nil || time.Until(r.Expires) < 0 {
			continue
		}

		mayAdvance := q.Op != wire.OpID
		r, state := s.lendOrExamine(ctx, r, from, mayAdvance)
		if state != report.StateShared {
			isEdited := r.Own && r.Kind == names.KindFile
			end.Edited = end.Edited || isEdited
			continue
		}
		if err := writeManifest(w, r, from); err != nil {
			return err
		}
		written++
	}

	if id, err := content.Parse(q.ID); q.Op == wire.OpID && err == nil {
		scope, err := s.Access.ScopeFor(id, from)
		if err != nil {
			return err
		}
		end.Scope = wire.ScopeOf(scope, from.ID)

		h, ok, err := s.Store.Get(id)
		hasReplica := ok && err == nil && !h.Adopted
		if hasReplica && s.Access.MayReadReplica(id, from) {
			end.Kind = h.Kind // a replica has no manifest, and any peer that knows the ID may learn its kind
		}
	}
	return wire.WriteLine(w, end)
}

// confirmsEdit answers wire.OpEdit. Only a peer that may download the new content learns of the edit.
func (s *Server) confirmsEdit(q wire.MetaRequest, from access.Asker) bool {
	was, wasErr := content.Parse(q.Was)
	now, nowErr := content.Parse(q.ID)
	if wasErr != nil || nowErr != nil || s.Book.Blocked("", now) {
		return false
	}

	scope, err := s.Access.ScopeFor(now, from)
	return err == nil && scope != nil && s.Files.Watcher.Lineage.IsEdit(was, now)
}

// lendOrExamine returns the state of a share for a peer that is about to download it. With mayAdvance, it returns the next
// version of a watched share if a scan has just replaced r.
func (s *Server) lendOrExamine(ctx context.Context, r catalog.Record, from access.Asker, mayAdvance bool) (catalog.Record, report.State) {
	isLent := s.Files.Lend(ctx, r, from.ID)
	state := s.Files.StateForPeer(r)

	if r.Watch != nil && mayAdvance {
		now, _, _ := s.Catalog.ByPath(r.Path) // after an error, r counts
		isNextVersion := now.Seq > r.Seq && now.Own && now.Name == r.Name
		if isNextVersion && from.Allows(now) {
			return s.lendOrExamine(ctx, now, from, false)
		}
	}

	if isLent && state == report.StateModified {
		state = report.StateShared
	}
	return r, state
}

func (s *Server) requestedShares(q wire.MetaRequest) ([]catalog.Record, error) {
	switch q.Op {
	case wire.OpName:
		raw, err := hex.DecodeString(q.Key)
		if err != nil {
			return nil, errors.New("key is not hexadecimal")
		}
		d, err := multihash.Decode(raw)
		if err != nil || d.Code != multihash.SHA2_256 || len(d.Digest) != 32 {
			return nil, errors.New("key is no name's")
		}
		named, err := s.Catalog.ByName([32]byte(d.Digest))
		slices.SortStableFunc(named, compareRelevance)
		return named, err

	case wire.OpID, wire.OpNewest:
		id, err := content.Parse(q.ID)
		if err != nil {
			return nil, errors.New("malformed content ID")
		}
		if q.Op == wire.OpNewest {
			return s.Catalog.ByLinked(id)
		}
		return s.Catalog.ByID(id)
	}
	return nil, errors.New(wire.ErrorUnknownOp)
}

// compareRelevance sorts the shares of a name so that a full answer has those that the name means: this peer's own before its
// downloads, and the latest version first.
func compareRelevance(a, b catalog.Record) int {
	switch {
	case a.Own == b.Own:
		return cmp.Compare(b.Seq, a.Seq)
	case a.Own:
		return -1
	}
	return 1
}
