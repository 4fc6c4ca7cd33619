package serve

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"io"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/report"
)

// A peer can ask for the list of the shares that it may know of, one page at a time. The catalog lists the
// shares for everybody, for the local network and for each single peer separately. So the cost of a page does
// not depend on the number of shares that the peer may not see.

// Limits for the cost of lists. A request is cheap, but its answer is not: reading and checking 64 shares
// takes 4 ms, and 512 that no longer exist take 20 ms (BenchmarkList, on two busy cores). A cache would only
// help against a peer that requests the same page repeatedly. So the cost of each answer, and of all answers
// together, is limited. A flood of requests only delays lists, or makes this peer refuse them.
const (
	// ListLooksMax is how many shares are checked for one page. Shares on a missing disk are checked but not
	// listed, so a page can be short or empty.
	ListLooksMax = 512
	// After each answer, there is a pause of listRest times the duration of this answer, so that all lists
	// together use at most a fifth of one processor.
	listRest = 4
	// listRestMax is the maximum pause between two answers, even if a slow disk has delayed the earlier answer.
	listRestMax = time.Second
	// listWait is how long a request waits for its turn before it is refused as busy. The client must get the
	// refusal before its timeout of 4 s.
	listWait = 2 * time.Second
)

func (s *Server) answerList(ctx context.Context, w io.Writer, q wire.MetaRequest, from access.Asker) error {
	before := catalog.NewestShare
	if q.After != "" {
		var ok bool
		before, ok = s.cursors.parseCursor(q.After)
		if !ok {
			return wire.WriteLine(w, wire.MetaAnswer{End: true, Error: "unknown cursor"})
		}
	}
	to := from.Audiences() // before the turn, because this may wait for the asker
	return s.lists.answerExclusively(ctx, w, func(page io.Writer) error { return s.writePage(page, before, from, to, q.All) })
}

// ListNearby returns the newest shares that everybody on the local network can list, at most limit of the first page.
func (s *Server) ListNearby(limit int) (report.Shared, error) {
	if s.Visitor {
		return report.Shared{}, nil
	}
	stranger := s.Access.NeighborAsker("stranger") // no real peer has this ID
	page, end, err := s.readPage(catalog.NewestShare, stranger, stranger.Audiences(), false)
	shared := report.Shared{Total: end.Total, More: end.Next != "" || len(page) > limit}
	for _, r := range page[:min(len(page), limit)] {
		shared.First = append(shared.First, report.Listed{Name: r.Name, ID: r.ID, Kind: r.Kind, Size: r.Size, LinkedSize: r.LinkedSize, Note: r.Note, Publisher: r.Envelope.Sender})
	}
	return shared, err
}

// writePage writes the page that readPage returns.
func (s *Server) writePage(w io.Writer, before catalog.Key, from access.Asker, to []catalog.Audience, wantsAll bool) error {
	page, end, err := s.readPage(before, from, to, wantsAll)
	if err != nil {
		return err
	}
	for _, r := range page {
		if err := writeManifest(w, r, from); err != nil {
			return err
		}
	}
	return wire.WriteLine(w, end)
}

// readPage returns one page of the list, and its last line: the shares that were added before the share with the given key, the
// newest first. For wantsAll, see wire.MetaRequest.All.
func (s *Server) readPage(before catalog.Key, from access.Asker, to []catalog.Audience, wantsAll bool) (page []catalog.Record, end wire.MetaAnswer, _ error) {
	validAt := time.Now()
	if wantsAll {
		validAt = time.Time{} // before any manifest expires
	}
	total, err := s.Catalog.CountListed(to, from.AllowsListed, validAt, wire.ListTotalMax)
	if err != nil {
		return nil, end, err
	}
	end.End = true
	if from.MayKnowAlias() && s.Node.HasLAN() {
		end.Alias = s.Node.Alias()
	}
	for looked := 0; ; looked++ {
		r, ok, err := s.Catalog.ListedBefore(to, before)
		if err != nil {
			return nil, end, err
		}
		if !ok {
			break
		}
		if len(page) == wire.MetaManifestsMax || looked == ListLooksMax {
			end.Next = s.cursors.formatCursor(before)
			break
		}
		before = r.Key
		isShown := isListedFor(r, from, validAt) && (wantsAll || s.Files.Servable(r))
		if isShown {
			page = append(page, r)
		}
	}
	end.Total = max(total, len(page)) // shares may have been added since they were counted
	return page, end, nil
}

func isListedFor(r catalog.Record, from access.Asker, validAt time.Time) bool {
	return from.Allows(r) && r.Listable() && !r.Expires.Before(validAt)
}

func writeManifest(w io.Writer, r catalog.Record, from access.Asker) error {
	return wire.WriteLine(w, wire.MetaAnswer{Manifest: r.Envelope.Encode(), Scope: wire.ScopeOf(from.ScopeToTell(r), from.ID)})
}

// cursorMaker makes the cursors with which other peers request the next page. A cursor is the key of the last
// share on a page and eight zero bytes, encrypted as one AES block with a secret of this process. Plain keys
// would reveal how many hidden shares there are between the listed ones.
type cursorMaker struct{ cipher.Block }

func newCursorMaker() cursorMaker {
	secret := make([]byte, 16)
	rand.Read(secret)
	block, err := aes.NewCipher(secret)
	if err != nil {
		panic(err) // impossible, because the key length is valid
	}
	return cursorMaker{block}
}

func (c cursorMaker) formatCursor(k catalog.Key) string {
	b := append(k.Bytes(), make([]byte, 8)...)
	c.Encrypt(b, b)
	return hex.EncodeToString(b)
}

// parseCursor decrypts a cursor. ok is false if the cursor was not made by formatCursor.
func (c cursorMaker) parseCursor(s string) (k catalog.Key, ok bool) {
	var b [aes.BlockSize]byte
	if len(s) != hex.EncodedLen(len(b)) {
		return 0, false
	}
	if _, err := hex.Decode(b[:], []byte(s)); err != nil {
		return 0, false
	}
	c.Decrypt(b[:], b[:])
	return catalog.Key(binary.BigEndian.Uint64(b[:])), binary.BigEndian.Uint64(b[8:]) == 0
}

// throttle runs one function at a time, with a pause after each. While no function runs, the channel
// contains the time at which the next one may begin.
type throttle chan time.Time

func newThrottle() throttle {
	t := make(throttle, 1)
	t <- time.Time{}
	return t
}

// runExclusively waits for its turn and calls fn. It returns false without calling fn if its turn does not come within
// listWait, or if ctx ends first.
func (t throttle) runExclusively(ctx context.Context, fn func()) (ran bool) {
	ctx, cancel := context.WithTimeout(ctx, listWait)
	defer cancel()
	var next time.Time
	select {
	case next = <-t:
	case <-ctx.Done():
		return false
	}
	select {
	case <-time.After(time.Until(next)):
	case <-ctx.Done():
		t <- next
		return false
	}
	start := time.Now()
	defer func() { t <- time.Now().Add(min(listRest*time.Since(start), listRestMax)) }()
	fn()
	return true
}

// answerExclusively waits for its turn, calls write(), and sends the output of write(). If the turn does not come in
// time, it sends the error "busy" instead.
func (t throttle) answerExclusively(ctx context.Context, w io.Writer, write func(io.Writer) error) error {
	var answer bytes.Buffer
	var err error
	if !t.runExclusively(ctx, func() { err = write(&answer) }) {
		return wire.WriteLine(w, wire.MetaAnswer{End: true, Error: "busy: ask again later"})
	}
	if err != nil {
		return err
	}
	_, err = answer.WriteTo(w)
	return err
}
