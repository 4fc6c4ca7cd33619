package links

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/gateway"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share"
)

// linkLoads records which addresses have downloaded everything that a link serves. Data that was written may
// still be in a buffer of this machine. So a response counts only when the other end has closed the
// connection normally, as browsers do after the last byte. For this, each response has its own connection.
//
// A nil linkLoads records nothing.
type linkLoads struct {
	items      int                               // number of items that the link serves
	told       func(from netip.Addr)             // called once for each address that has downloaded everything
	picked     func(netip.Addr, share.OfferPick) // called when an address has further files but not all, or displays its first
	countFiles func() int                        // of all items together; 0: unknown

	reporting  sync.Mutex   // keeps the calls of told and picked in order
	requests   atomic.Int64 // number of requests that have begun
	unrecorded atomic.Int64 // number of responses that are not recorded yet
	changed    chans.Bell   // rings after a download or an upload

	mu    sync.Mutex
	by    map[netip.Addr]*linkLoad  // guarded by mu; at most loadersMax of them are unfinished
	conns map[string]*confirmedConn // guarded by mu: the open connections, by remote address
}

// linkLoad records what one IP address has downloaded from a link.
type linkLoad struct {
	items []loadedItem
	files fileSizes              // the complete files; nil after told
	parts map[string]*loadedItem // files in directories that have begun to arrive, by the same paths; at most partsMax
	pick  share.OfferPick        // their number and size
	told  bool

	hasLooked bool // it has displayed a file
}

// fileSizes has the sizes of files, by their paths. A path begins with the name of its item.
type fileSizes map[string]int64

func (g *linkLoad) addFiles(files fileSizes) {
	for path, size := range files {
		if _, known := g.files[path]; !known {
			g.files[path] = size
			g.pick.Count++
			g.pick.Size += size
		}
	}
}

// addRangeOfFile is like loadedItem.addRange for a file in a directory.
func (g *linkLoad) addRangeOfFile(path string, r sentRange, size int64) {
	part := cmp.Or(g.parts[path], &loadedItem{})
	part.addRange(r, size)
	if part.whole {
		delete(g.parts, path)
		g.addFiles(fileSizes{path: size})
	} else if len(g.parts) < partsMax {
		g.parts[path] = part
	}
}

type loadedItem struct {
	whole  bool
	got    []byteRange // received ranges, sorted and not adjacent; at most rangesMax
	recent []sentRange // the last recentMax responses
	picked int64       // bytes that were displayed, or received as single files and partial archives of a directory
}

// byteRange has the bytes from first to end-1.
type byteRange struct{ first, end int64 }

// sentRange is the range that one response has written.
type sentRange struct {
	byteRange
	number    int64 // of its request, in the order in which they began
	confirmed bool  // the other end has received all of it
}

const (
	loadersMax = 64
	rangesMax  = 1024
	partsMax   = 256
	recentMax  = 16
	// confirmMax is how long the other end may take to receive the data that is still buffered on this
	// machine after the response was written.
	confirmMax = time.Minute
)

func newLinkLoads(items int, told func(netip.Addr)) *linkLoads {
	return &linkLoads{items: items, told: told, picked: func(netip.Addr, share.OfferPick) {}, countFiles: func() int { return 0 },
		by: map[netip.Addr]*linkLoad{}, conns: map[string]*confirmedConn{}}
}

func (t *linkLoads) newLoad(pick share.OfferPick) *linkLoad {
	return &linkLoad{items: make([]loadedItem, t.items), files: fileSizes{}, parts: map[string]*loadedItem{}, pick: pick}
}

// downloadNote records a download after its connection has ended. The argument whole is true if the handler has returned
// normally.
type downloadNote func(g *linkLoad, sent sentRange, whole bool)

// serveDownload is like serveAndRecord, for a response that may use up the link. It is refused if other guests have all uses.
func (l *servedLink) serveDownload(w http.ResponseWriter, r *http.Request, f func(http.ResponseWriter), note downloadNote) {
	from, _ := netip.ParseAddrPort(r.RemoteAddr)
	if l.taken == nil || r.Method != http.MethodGet || l.taken.hasDownloadedAll(from.Addr()) {
		l.taken.serveAndRecord(w, r, f, note, func() {})
		return
	}
	release, ok := l.holdUse(w, r)
	if !ok {
		return
	}
	held := &holdingWriter{ResponseWriter: w, release: release, hold: func() (func(time.Duration), error) {
		return l.contents.Library.AdmitGuest(l.offer, remoteHost(r))
	}}
	l.taken.serveAndRecord(held, r, f, note, func() { held.release(0) })
}

// serveAndRecord calls f to answer a request. After the connection has ended, it calls note if data was sent, and then done.
func (t *linkLoads) serveAndRecord(w http.ResponseWriter, r *http.Request, f func(http.ResponseWriter), note downloadNote, done func()) {
	if t == nil || r.Method != http.MethodGet {
		f(w)
		done()
		return
	}
	if strings.Contains(r.Header.Get("Range"), ",") { // several ranges can't be recorded, so the client gets the whole file
		r.Header.Del("Range")
	}
	w.Header().Set("Connection", "close")
	counted := &loadWriter{ResponseWriter: w}
	number := t.requests.Add(1)
	whole := false
	t.unrecorded.Add(1)
	end := func() {
		done()
		t.unrecorded.Add(-1)
		t.changed.Ring()
	}
	defer func() { // deferred because the gateway panics to abort a response
		written, ok := counted.writtenRange()
		if !ok {
			end()
			return
		}
		from, _ := netip.ParseAddrPort(r.RemoteAddr)
		t.callAfterClose(r.RemoteAddr, func(confirmed bool) {
			t.recordDownload(from.Addr(), func(g *linkLoad) { note(g, sentRange{written, number, confirmed}, whole) })
			end()
		})
	}()
	f(counted)
	whole = w.Header().Get(gateway.HeaderMissing) == ""
}

// hasDownloadedAll reports whether the client at an address has downloaded everything that the link serves.
func (t *linkLoads) hasDownloadedAll(from netip.Addr) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.by[from] != nil && t.by[from].told
}

// countBytesOfIncomplete returns how many bytes of item n were sent to each address that has no complete file.
func (t *linkLoads) countBytesOfIncomplete(n int, size int64) map[netip.Addr]int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	sent := map[netip.Addr]int64{}
	for from, g := range t.by {
		item := g.items[n]
		bytes := g.items[n].picked
		for _, r := range item.got {
			bytes += r.end - r.first
		}
		for _, r := range item.recent {
			bytes = max(bytes, r.end-r.first)
		}
		if item.whole {
			bytes = size
		}
		if !g.told && g.pick.Count == 0 && bytes > 0 {
			sent[from] = bytes
		}
	}
	return sent
}

func (t *linkLoads) hasConns() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.conns) > 0
}

// callAfterClose calls closed when a connection has ended, with whether the other end has received everything.
func (t *linkLoads) callAfterClose(remote string, closed func(confirmed bool)) {
	t.mu.Lock()
	c := t.conns[remote]
	if c != nil {
		c.closed.Store(&closed)
	}
	t.mu.Unlock()
	if c == nil { // net/http closes a connection as soon as a write fails
		closed(false)
	}
}

// recordDownload records a download after its connection has ended, and reports what the address has now.
func (t *linkLoads) recordDownload(from netip.Addr, note func(*linkLoad)) {
	t.reporting.Lock()
	defer t.reporting.Unlock()
	isFirstLook := false
	pick, hasAll := t.updateLoad(from, t.countFiles(), func(g *linkLoad) {
		isKnown := g.hasLooked || g.pick.Count > 0
		note(g)
		isFirstLook = g.hasLooked && !isKnown
	})
	switch {
	case hasAll:
		t.told(from)
	case pick.Count > 0, isFirstLook:
		t.picked(from, pick)
	}
}

// updateLoad applies a change to the record of an address. Its results are zero unless they are news.
func (t *linkLoads) updateLoad(from netip.Addr, allFiles int, change func(*linkLoad)) (_ share.OfferPick, hasAll bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	g, isKnown := t.by[from]
	if !isKnown {
		g = t.newLoad(share.OfferPick{Of: allFiles})
	}
	if g.told {
		return share.OfferPick{}, false
	}

	before := g.pick
	change(g)
	hasEachFile := allFiles > 0 && g.pick.Count >= allFiles
	lacksItem := slices.ContainsFunc(g.items, func(i loadedItem) bool { return !i.whole })
	g.told = hasEachFile || !lacksItem
	if !g.told && !isKnown && t.countUnfinished() >= loadersMax {
		return share.OfferPick{}, false
	}

	t.by[from] = g
	if g.told {
		g.files = nil
	} else if g.pick != before {
		return g.pick, false
	}
	return share.OfferPick{}, g.told
}

// countUnfinished leaves out the addresses that have everything, because the offer's uses limit those. The caller holds t.mu.
func (t *linkLoads) countUnfinished() (n int) {
	for _, g := range t.by {
		if !g.told {
			n++
		}
	}
	return n
}

// addRange records that a range of an item was sent. size is the size of the whole item in bytes. If the range is not confirmed,
// an unknown part of it has arrived. That part counts only if a later request begins inside the range, because the client must
// then have the bytes before that point. The later request may end first, because a lost connection is noticed late.
func (i *loadedItem) addRange(r sentRange, size int64) {
	for _, other := range i.recent {
		earlier := other
		later := r
		if later.number < earlier.number {
			earlier, later = later, earlier
		}
		if earlier.first < later.first && later.first <= earlier.end {
			i.addReceived(byteRange{earlier.first, later.first}, size)
		}
	}
	i.recent = append(i.recent[max(0, len(i.recent)+1-recentMax):], r)
	if r.confirmed {
		i.addReceived(r.byteRange, size)
	}
}

func (i *loadedItem) addReceived(r byteRange, size int64) {
	all := append(i.got, r)
	slices.SortFunc(all, func(a, b byteRange) int { return cmp.Compare(a.first, b.first) })
	joined := all[:1]
	for _, r := range all[1:] {
		if last := &joined[len(joined)-1]; r.first <= last.end {
			last.end = max(last.end, r.end)
		} else {
			joined = append(joined, r)
		}
	}
	i.got = joined[:min(len(joined), rangesMax)]
	i.whole = i.whole || (joined[0].first == 0 && joined[0].end >= size)
}

type loadWriter struct {
	http.ResponseWriter
	status  int
	written int64
}

// Unwrap is for http.ResponseController.
func (c *loadWriter) Unwrap() http.ResponseWriter { return c.ResponseWriter }

func (c *loadWriter) WriteHeader(status int) {
	c.status = status
	c.ResponseWriter.WriteHeader(status)
}

func (c *loadWriter) Write(b []byte) (int, error) {
	c.status = cmp.Or(c.status, http.StatusOK)
	n, err := c.ResponseWriter.Write(b)
	c.written += int64(n)
	return n, err
}

// writtenRange returns the range of the file that was written. ok is false for errors.
func (c *loadWriter) writtenRange() (r byteRange, ok bool) {
	switch c.status {
	case 0, http.StatusOK:
	case http.StatusPartialContent:
		if _, err := fmt.Sscanf(c.Header().Get("Content-Range"), "bytes %d-", &r.first); err != nil {
			return r, false
		}
	default:
		return r, false
	}
	r.end = r.first + c.written
	return r, true
}

// confirmingListener is a listener whose connections report what the other end has received.
type confirmingListener struct {
	net.Listener
	taken *linkLoads
}

func (l *confirmingListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	conn := &confirmedConn{Conn: c, taken: l.taken}
	l.taken.mu.Lock()
	defer l.taken.mu.Unlock()
	l.taken.conns[c.RemoteAddr().String()] = conn
	return conn, nil
}

// confirmedConn is a connection that checks whether a download has arrived. After a download, Close waits
// until the other end has closed the connection as well.
type confirmedConn struct {
	net.Conn
	taken  *linkLoads
	closed atomic.Pointer[func(confirmed bool)] // records the download; nil: there was none
}

// Close implements net.Conn. After a download, it first waits until the other end has closed the connection.
// A second call of Close ends this wait.
func (c *confirmedConn) Close() error {
	remote := c.RemoteAddr().String()
	c.taken.mu.Lock()
	if c.taken.conns[remote] == c {
		delete(c.taken.conns, remote)
	}
	c.taken.mu.Unlock()
	if closed := c.closed.Swap(nil); closed != nil {
		(*closed)(c.closeWriteAndAwaitEOF())
	}
	return c.Conn.Close()
}

// closeWriteAndAwaitEOF closes this end of the connection, and reports whether the client then closes its end without
// an error.
func (c *confirmedConn) closeWriteAndAwaitEOF() (closedCleanly bool) {
	half, ok := c.Conn.(interface{ CloseWrite() error })
	if !ok || half.CloseWrite() != nil || c.SetReadDeadline(time.Now().Add(confirmMax)) != nil {
		return false
	}
	_, err := io.CopyN(io.Discard, c.Conn, api.BodyMax)
	return errors.Is(err, io.EOF)
}
