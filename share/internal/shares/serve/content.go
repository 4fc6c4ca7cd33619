package serve

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/shares/local"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// refusal is an error that is sent as an answer. The stream continues.
type refusal struct {
	code wire.ErrorCode
	text string
}

// errNotHeld is the answer for content that this peer does not have. A peer that may not download some content
// gets the same answer.
var errNotHeld = &refusal{wire.CodeNotHeld, fetch.NotHeldText}

// errBusy refuses a peer because too many other peers share the upload limit, or because the disk of the file
// does not respond in time.
var errBusy = &refusal{wire.CodeBusy, wire.BusyText(busyAgain)}

var errBlocked = &refusal{wire.CodeRefused, "refused"}

var errModified = &refusal{wire.CodeModified, "modified since it was shared"}

// errReading refuses a file while it is read again to check whether it was modified.
var errReading = &refusal{wire.CodeBusy, "busy: the file was written to, and is read again"}

func (r *refusal) Error() string { return r.text }

func (d *dataServer) answerRequest(ctx context.Context, q taggedRequest) error {
	if d.isCancelled(q.tag) {
		return &refusal{wire.CodeCancelled, "cancelled"}
	}
	if d.passedOn != q.PassedOn {
		d.closeContent()
		d.passedOn = q.PassedOn
	}
	d.server.Files.RenewLoans(d.from.ID, q.ID)
	size, err := d.openIfAllowed(ctx, q.ID)
	if err != nil {
		return err
	}
	switch q.Kind {
	case wire.FrameInfo:
		return d.queueFrame(wire.FrameSize, q.tag, binary.BigEndian.AppendUint64(nil, uint64(size)), nil)
	case wire.FrameOutboard:
		return d.answerOutboard(q, size)
	default:
		return d.answerSpan(ctx, q, size)
	}
}

// mayDownload reports whether the peer may download a share. If the peer will pass the content on, the share must
// be public.
func (d *dataServer) mayDownload(r catalog.Record) bool {
	isAllowed, isJudged := d.verdicts[r.Key]
	if !isJudged {
		isAllowed = d.allow(r)
	}
	if !isJudged && d.verdicts != nil && r.Key != 0 { // a running download has no key
		d.verdicts[r.Key] = isAllowed
	}
	return isAllowed && access.Own(d.passedOn)(r)
}

// openIfAllowed opens the content with this ID, unless it is open already. The content stays open for the next
// requests, until the shares of this peer or their scopes change, or until the peer or the content is
// blocked.
func (d *dataServer) openIfAllowed(ctx context.Context, id content.ID) (size int64, err error) {
	if d.server.Book.Blocked(d.stream.Peer(), content.ID{}) {
		return 0, errBlocked
	}
	if d.server.Book.Blocked("", id) {
		return 0, errNotHeld
	}
	now := d.server.Publisher.Revision()
	same := d.id == id && d.revision == now
	if d.content != nil && same && d.content.Current() {
		if t, ok := d.content.(local.Download); !ok || access.AllowsTransfer(t.Transfer, d.mayDownload) {
			return d.content.Size(), nil
		}
	}
	d.closeContent()
	if d.revision != now {
		d.revision = now
		d.found = nil
	}
	if t := d.server.Access.FindTransfer(id, d.from, d.mayDownload); t != nil {
		d.content = local.Download{Transfer: t}
		d.id = id
		d.isFile = true
		return t.Size(), nil
	}
	if d.server.Visitor {
		return 0, errNotHeld
	}
	found, err := d.locateContent(id)
	if err != nil {
		return 0, &refusal{wire.CodeInternal, "can't be looked up"}
	}
	h, err := d.server.openForPeer(ctx, id, found, d.from, d.mayDownload)
	switch {
	case errors.Is(err, local.ErrRereading):
		return 0, errReading
	case errors.Is(err, disk.ErrSilent): // the disk does not respond, or this machine is overloaded
		return 0, errBusy
	case errors.Is(err, report.ErrNotShared) && d.passedOn && slices.ContainsFunc(found.Shares, d.allow):
		return 0, &refusal{wire.CodeRestricted, "not to be given on"}
	case errors.Is(err, report.ErrNotShared):
		return 0, errNotHeld
	case errors.Is(err, report.ErrModified):
		return 0, errModified
	case err != nil:
		return 0, &refusal{wire.CodeInternal, "can't be read"}
	}
	d.tally = d.chooseTally(id, found)
	d.content = h
	d.id = id
	d.isFile = !slices.ContainsFunc(found.Shares, func(r catalog.Record) bool { return r.Kind == names.KindDir && (r.ID == id || r.Attrs == id) })
	d.offerIDs = d.listOffers(found)
	if d.isFile && !d.onlyLooks {
		d.server.uploads.recordShare(d.from.ID, d.tally)
	}
	return h.Size(), nil
}

// locateContent returns the files and shares that have the content with this ID. The first call looks up all
// contents of the batch. That is repeated if a download may have left the content to the catalog since.
func (d *dataServer) locateContent(id content.ID) (catalog.Holders, error) {
	forgotten := d.server.Access.Transfers.CountForgotten()
	mayHaveArrived := len(d.found[id].Files) == 0 && forgotten != d.forgotten
	if d.found == nil || mayHaveArrived {
		d.forgotten = forgotten
		clear(d.verdicts)
		ids := make([]content.ID, len(d.batch))
		for i, q := range d.batch {
			ids[i] = q.ID
		}
		var err error
		d.found, err = d.server.Catalog.FilesOf(ids)
		if err != nil {
			return catalog.Holders{}, err
		}
	}
	return d.found[id], nil
}

func (d *dataServer) closeContent() {
	if d.content != nil {
		d.content.Close()
		d.content = nil
		d.tally = nil
		d.offerIDs = nil
	}
}

func (d *dataServer) answerOutboard(q taggedRequest, size int64) error {
	total := content.GroupCount(size)
	if q.Level == 1 {
		total = content.SegmentCount(size)
	}
	if q.First+q.Count > total || (q.Level == 1 && total == 1) {
		return &refusal{wire.CodeMalformed, "range is not inside the content"}
	}
	if !d.server.Limit.Admit(d.stream.Peer(), int(32*q.Count)) {
		return errBusy
	}
	values, err := d.content.Values(q.Level, q.First, q.Count)
	if errors.Is(err, fetch.ErrNotHeld) {
		return &refusal{wire.CodeNotHeld, "not held any more"}
	}
	if err != nil || values == nil {
		return &refusal{wire.CodeInternal, "outboard can't be read"}
	}
	for first := q.First; ; {
		n := min(len(values), 32*wire.OutboardPerFrame)
		kind := wire.FrameData
		if n == len(values) {
			kind = wire.FrameLast
		}
		if err := d.queueFrame(kind, q.tag, binary.BigEndian.AppendUint64(nil, uint64(first)), values[:n]); err != nil {
			return err
		}
		if kind == wire.FrameLast {
			return nil
		}
		first += int64(n / 32)
		values = values[n:]
	}
}

func (d *dataServer) answerSpan(ctx context.Context, q taggedRequest, size int64) error {
	span := content.Span{First: q.First, Count: q.Count}
	if !span.In(size) {
		return &refusal{wire.CodeMalformed, "range is not inside the content"}
	}
	bytes := min(span.Count*content.GroupSize, size-span.First*content.GroupSize)
	if !d.server.Limit.Admit(d.stream.Peer(), int(bytes)) {
		return errBusy
	}
	for i := span.First; i < span.End(); i++ {
		if err := d.passGate(ctx, content.GroupLen(size, i)); err != nil {
			return err
		}
		if d.isCancelled(q.tag) {
			return &refusal{wire.CodeCancelled, "cancelled"}
		}
		if i > span.First { // check again, because the peer may have lost access to the content
			if _, err := d.openIfAllowed(ctx, q.ID); err != nil {
				return err
			}
		}
		buf, err := d.reserveGroup(q, content.GroupLen(size, i))
		if err != nil {
			return err
		}
		if err := d.readGroup(ctx, i, buf); err != nil {
			return err
		}
		d.queueGroup(q, i, content.GroupLen(size, i))
	}
	return nil
}

// reopens is how many times readGroup tries to read a chunk group from files that are being modified.
const reopens = 3

// readGroup reads a chunk group of the open content into buf. If the file was modified, readGroup opens the
// content again. This may find another file with the same content, or a part of the modified file that has
// not changed.
func (d *dataServer) readGroup(ctx context.Context, index int64, buf *[content.GroupSize]byte) error {
	for try := 1; ; try++ {
		d.switchToDownloadWithGroup(index)
		err := d.content.ReadGroup(index, buf)
		switch {
		case errors.Is(err, fetch.ErrNotHeld):
			return &refusal{wire.CodeNotHeld, "not held now"}
		case err == nil:
			return nil
		case !errors.Is(err, report.ErrModified):
			return &refusal{wire.CodeInternal, "can't be read"}
		case try == reopens:
			return errModified
		}
		d.closeContent()
		d.found = nil // look the content up again
		if _, err := d.openIfAllowed(ctx, d.id); err != nil {
			return err
		}
	}
}

// switchToDownloadWithGroup replaces an open download that lacks a chunk group by one that has it, if there is one.
func (d *dataServer) switchToDownloadWithGroup(index int64) {
	open, isDownload := d.content.(local.Download)
	if !isDownload || open.HasGroup(index) {
		return
	}
	if t := d.server.Access.FindTransferWithGroup(d.id, index, d.from, d.mayDownload); t != nil {
		open.Close()
		d.content = local.Download{Transfer: t}
	}
}
