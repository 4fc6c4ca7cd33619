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
	"sync"
	"sync/atomic"
	"time"

	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/gateway"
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

	reporting sync.Mutex // keeps the calls of told and picked in order

	mu    sync.Mutex
	by    map[netip.Addr]*linkLoad  // guarded by mu; at most loadersMax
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
func (g *linkLoad) addRangeOfFile(path string, r byteRange, size int64, confirmed bool) {
	part := cmp.Or(g.parts[path], &loadedItem{})
	part.addRange(r, size, confirmed)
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
	cut    byteRange   // the last range of which the browser may have received only a part
	picked int64       // bytes that were displayed, or received as single files and partial archives of a directory
}

// byteRange has the bytes from first to end-1.
type byteRange struct{ first, end int64 }

const (
	loadersMax = 64
	rangesMax  = 1024
	partsMax   = 256
	// confirmMax is how long the other end may take to receive the data that is still buffered on this
	// machine after the response was written.
	confirmMax = time.Minute
)

func newLinkLoads(items int, told func(netip.Addr)) *linkLoads {
	return &linkLoads{items: items, told: told, picked: func(netip.Addr, share.OfferPick) {}, countFiles: func() int { return 0 },
		by: map[netip.Addr]*linkLoad{}, conns: map[string]*confirmedConn{}}
}

// serveAndRecordDownload calls f to answer a request. After the connection has ended, it calls note(g, sent, whole,
// confirmed) to record the download. The argument sent is the range that was written. The argument whole is
// true if f has returned normally, and confirmed is true if the other end has received everything.
func (t *linkLoads) serveAndRecordDownload(w http.ResponseWriter, r *http.Request, f func(http.ResponseWriter), note func(g *linkLoad, sent byteRange, whole, confirmed bool)) {
	if t == nil || r.Method != http.MethodGet {
		f(w)
		return
	}
	w.Header().Set("Connection", "close")
	counted := &loadWriter{ResponseWriter: w}
	whole := false
	defer func() { // deferred because the gateway panics to abort a response
		if sent, ok := counted.sentRange(); ok {
			t.setCloseCallback(r.RemoteAddr, func(g *linkLoad, confirmed bool) { note(g, sent, whole, confirmed) })
		}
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
		item, bytes := g.items[n], g.items[n].picked
		for _, r := range item.got {
			bytes += r.end - r.first
		}
		if bytes = max(bytes, item.cut.end-item.cut.first); item.whole {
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

func (t *linkLoads) setCloseCallback(remote string, note func(g *linkLoad, confirmed bool)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if c := t.conns[remote]; c != nil {
		c.note.Store(&note)
	}
}

// recordDownload records a download after its connection has ended, and reports what the address has now.
func (t *linkLoads) recordDownload(from netip.Addr, note func(g *linkLoad, confirmed bool), confirmed bool) {
	t.reporting.Lock()
	defer t.reporting.Unlock()
	isFirstLook := false
	pick, hasAll := t.updateLoad(from, t.countFiles(), func(g *linkLoad) {
		isKnown := g.hasLooked || g.pick.Count > 0
		note(g, confirmed)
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
	if t.by[from] == nil && len(t.by) < loadersMax {
		t.by[from] = &linkLoad{items: make([]loadedItem, t.items), files: fileSizes{}, parts: map[string]*loadedItem{}, pick: share.OfferPick{Of: allFiles}}
	}
	g := t.by[from]
	if g == nil || g.told {
		return share.OfferPick{}, false
	}
	before := g.pick
	change(g)
	hasEachFile := allFiles > 0 && g.pick.Count >= allFiles
	lacksItem := slices.ContainsFunc(g.items, func(i loadedItem) bool { return !i.whole })
	if hasEachFile || !lacksItem {
		g.told, g.files = true, nil
	} else if g.pick != before {
		return g.pick, false
	}
	return share.OfferPick{}, g.told
}

// addRange records that a range of an item was sent. size is the size of the whole item in bytes. If the range is not confirmed,
// an unknown part of it has arrived. That part counts only if a later request begins inside the range, because the client must
// then have the bytes before that point.
func (i *loadedItem) addRange(r byteRange, size int64, confirmed bool) {
	if !confirmed {
		i.cut = r
		return
	}
	if i.cut.first <= r.first && r.first <= i.cut.end {
		r.first = i.cut.first
	}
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
	i.whole = i.whole || joined[0].first == 0 && joined[0].end >= size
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

// sentRange returns the range of the file that was written. ok is false for errors and for responses with several
// ranges.
func (c *loadWriter) sentRange() (r byteRange, ok bool) {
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
	taken *linkLoads
	note  atomic.Pointer[func(g *linkLoad, confirmed bool)] // records the download; nil: there was none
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
	if note := c.note.Swap(nil); note != nil {
		from, _ := netip.ParseAddrPort(remote)
		c.taken.recordDownload(from.Addr(), *note, c.closeWriteAndAwaitEOF())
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
