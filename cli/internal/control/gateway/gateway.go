// Package gateway serves shared content over HTTP, for browsers, media players, file managers and other
// programs. API tokens and sessions are checked before a request arrives here. For requests without them, see AsAnonymous.
//
//	GET /b3/HASH                a file, or the listing of a directory
//	GET /b3/HASH?path=a/b.txt   a file in a directory; also as /b3/HASH/a/b.txt
//	GET /b3/HASH?format=zip     a directory as a ZIP archive; with &pick=0.4.7/2, only these of its entries
//	GET …?format=thumbnail      a picture as a small JPEG file
//	GET /name/NAME              a file or directory by its name, as in p2pshare get: ann/report.pdf
//	/dav/…                      a read-only WebDAV tree: see drive.go
//
// Ranges, conditional requests and HEAD are supported; the ETag is the content ID. The requested range is
// fetched first. Only verified data is sent: if a part is not available, the gateway closes the connection,
// so that the client sees an incomplete response.
//
// The content comes from strangers, but has the same origin as the API. To keep it from using the API, every
// response has a sandbox policy without scripts, and file types that could contain scripts or links can only
// be downloaded: see headers.go.
//
// Begin reading at Gateway.serveRequestedContent. The drive and links have one WebDAV handler, in dav.go.
package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/sealed"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	// StallMax is how long a response may wait for its next part, and lookTimeout is the timeout for finding
	// the requested content.
	StallMax    = 30 * time.Second
	lookTimeout = 60 * time.Second
	// answersMax limits the number of concurrent responses, because each has a buffer of 256 KiB (one chunk
	// group). Further clients are asked to retry later.
	answersMax = 256
	// writeTimeout is the timeout of a single write of up to 32 KiB. It is long enough for slow clients, and
	// ends the connections of dead clients.
	writeTimeout = 10 * time.Minute
	// RangesMax limits the ranges of one request, because each range may require fetching and verifying
	// another chunk group, even for a single byte.
	RangesMax = 32
	// nameCacheMax limits the number of cached name lookups, and nameCacheTime is how long they are cached.
	// Without this cache, a media player would cause a lookup every few seconds.
	nameCacheMax  = 256
	nameCacheTime = 15 * time.Second
	// datesCacheTime is how long the dates of a directory are cached.
	datesCacheTime = time.Minute
)

type Config struct {
	// Library finds and opens shared files and directories. Node knows the neighbors whose shares the WebDAV
	// drive lists.
	Library *share.Library
	Node    *node.Node
	// Coord knows the groups whose pins the WebDAV drive lists. It may be nil.
	Coord *coord.Coord
	// Sealed finds the plain names of sealed pins. It may be nil.
	Sealed *sealed.Index
	// Peers are asked first when searching.
	Peers []peer.AddrInfo
	// OnlyLocal is true if everything that is served is a share of this peer. An archive then leaves out the files that
	// were changed or deleted, and lists them. A request for such a file is told why it fails.
	OnlyLocal bool
	// Message, if set, is added to archives as a text file.
	Message string
	// Made is the date of the text files that are added to archives.
	Made time.Time
	// Base is the URL for links in directory listings. If it is empty, the links begin with /b3/HASH.
	Base string
	// Style is the style sheet of the HTML pages. Rules for directory listings apply to body.folder.
	Style string
	// PagePolicy is the Content-Security-Policy of the HTML pages. The default allows only downloading files.
	PagePolicy string
	// Scripts is true if listings may run the folder view: see Listing.AllowScript.
	Scripts bool
	// IsUnencrypted is true if the files cross a network by plain HTTP. The buttons of listings then say so.
	IsUnencrypted bool
	// Attach is true if browsers must save all files, also those that they can display.
	Attach bool
	// Packed, if set, is called for each file that was written into an archive, with its name there.
	Packed func(name string, file share.Entry)
}

// Gateway serves shared files and directories. Its methods are safe for concurrent use.
type Gateway struct {
	cfg   Config
	slots chan struct{} // holds one token per response; its capacity is answersMax
	names cache[share.Meant]
	drive func() http.Handler

	meanings cache[share.Meaning]
	dates    cache[report.Dates] // of directories, by ID
}

func New(c Config) *Gateway {
	c.PagePolicy = cmp.Or(c.PagePolicy, policyPage)
	g := &Gateway{cfg: c, slots: make(chan struct{}, answersMax),
		names:    cache[share.Meant]{max: nameCacheMax, time: nameCacheTime},
		dates:    cache[report.Dates]{max: nameCacheMax, time: datesCacheTime},
		meanings: cache[share.Meaning]{max: nameCacheMax, time: nameCacheTime}}
	g.drive = sync.OnceValue(g.newDriveHandler)
	return g
}

// ServeOn registers the handlers for shared content and the WebDAV drive on mux.
func (g *Gateway) ServeOn(mux *http.ServeMux) {
	mux.HandleFunc("GET /b3/{hash}", g.serveByID)
	mux.HandleFunc("GET /b3/{hash}/{path...}", g.serveByID)
	mux.HandleFunc("GET /name/{what...}", g.serveByName)
	for _, pattern := range []string{drivePath, drivePath + "/", "OPTIONS /{$}", "PROPFIND /{$}"} {
		mux.Handle(pattern, g.drive())
	}
}

func (g *Gateway) serveByID(w http.ResponseWriter, r *http.Request) {
	id, err := content.Parse(r.PathValue("hash"))
	if err != nil { // a path with an invalid ID is answered like an unknown path
		g.serveMessage(w, r, http.StatusNotFound, fault.Of(err).Message)
		return
	}
	what := share.What{ID: id}
	if name, err := share.ParseName(r.URL.Query().Get("filename")); err == nil {
		what.Name = name
	}
	g.serveWithinLimit(w, r, func() error { return g.serveRequestedContent(w, r, what, r.PathValue("path")) })
}

// serveByName serves the file or directory that the request names, in any form that get takes, except for an ID or a link.
func (g *Gateway) serveByName(w http.ResponseWriter, r *http.Request) {
	text := r.PathValue("what")
	g.serveWithinLimit(w, r, func() error {
		m, err := g.meanings.getOrLoad(text, func() (share.Meaning, error) { return g.interpret(r.Context(), text) })
		if err != nil {
			return err
		}
		return g.serveRequestedContent(w, r, m.What, strings.TrimPrefix(string(m.Inside)+"/"+r.URL.Query().Get("path"), "/"))
	})
}

func (g *Gateway) interpret(ctx context.Context, text string) (share.Meaning, error) {
	if typed, _ := share.ParseTyped(text, share.InterpretOptions{}); !typed.What.ID.IsZero() {
		return share.Meaning{}, fault.Errorf(fault.Usage, "a content ID is asked for as /b3/HASH")
	}
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	return g.cfg.Library.Interpret(ctx, text, share.InterpretOptions{Peers: g.cfg.Peers})
}

func (g *Gateway) serveRequestedContent(w http.ResponseWriter, r *http.Request, what share.What, inside string) (err error) {
	o := g.openOptions()
	inside = cmp.Or(strings.TrimSuffix(inside, "/"), r.URL.Query().Get("path"))
	if inside != "" {
		o.Path, err = share.ParsePath(inside)
		if err != nil {
			return err
		}
	}
	if p, err := peer.Decode(r.URL.Query().Get("peer")); err == nil { // the client knows who has the content
		what.Peers = append(slices.Clip(what.Peers), peer.AddrInfo{ID: p})
	}
	m, err := g.Look(r.Context(), what, o)
	if err != nil {
		return err
	}
	if err := g.checkAudience(r, m); err != nil {
		return cmp.Or(g.checkExists(r, m, o), err)
	}
	if isDir := m.Kind == share.KindDir || o.Path != ""; isDir && !what.ID.IsZero() && wantsDates(r, m) {
		m = g.addDirDates(r.Context(), what, m)
	}
	if isByName := r.PathValue("hash") == ""; isByName || m.Kind == share.KindDir || g.isRestricted(m) {
		// Clients must check for changes before they use a cached response: a name may soon refer to other
		// content, listings and archives contain file times of this disk, and a login may end.
		w.Header().Set("Cache-Control", "no-cache")
	} else {
		w.Header().Set("Cache-Control", "private, max-age=31536000, immutable")
	}
	return g.serveContent(w, r, m, o)
}

func (g *Gateway) openOptions() share.OpenOptions {
	return share.OpenOptions{Peers: g.cfg.Peers, StallMax: StallMax}
}

// serveWithinLimit calls serve, and sends its error to the client. If too many responses are in progress, it sends status
// 503 instead of calling serve. serve must return nil once it has begun its response.
func (g *Gateway) serveWithinLimit(w http.ResponseWriter, r *http.Request, serve func() error) {
	select {
	case g.slots <- struct{}{}:
		defer func() { <-g.slots }()
		if err := serve(); err != nil {
			g.serveError(w, r, err)
		}
	default:
		w.Header().Set("Retry-After", "5")
		g.serveMessage(w, r, http.StatusServiceUnavailable, "too many contents are being sent: try again soon")
	}
}

// Answer serves a result of Look. If the URL has a query parameter "path", Answer serves the file at that
// path inside the directory.
func (g *Gateway) Answer(w http.ResponseWriter, r *http.Request, m share.Meant) {
	if entry, ok := g.FindRequested(w, r, m); ok {
		g.AnswerFile(w, r, entry)
	}
}

// FindRequested returns the entry of m that the query parameter "path" names, or m if there is no such parameter. If it
// fails, it answers the request.
func (g *Gateway) FindRequested(w http.ResponseWriter, r *http.Request, m share.Meant) (entry share.Meant, ok bool) {
	inside := r.URL.Query().Get("path")
	if inside == "" {
		return m, true
	}
	p, err := share.ParsePath(inside)
	if err == nil {
		entry, err = g.lookInside(r.Context(), m, p)
	}
	if err != nil {
		g.serveError(w, r, err)
	}
	return entry, err == nil
}

// AnswerFile is like Answer, but ignores the parameter "path".
func (g *Gateway) AnswerFile(w http.ResponseWriter, r *http.Request, m share.Meant) {
	g.serveWithinLimit(w, r, func() error { return g.serveContent(w, r, m, g.openOptions()) })
}

func (g *Gateway) serveContent(w http.ResponseWriter, r *http.Request, m share.Meant, o share.OpenOptions) error {
	switch {
	case WantsThumbnail(r):
		small, err := g.cfg.Library.Thumbnail(r.Context(), m)
		ServeThumbnail(w, small, err)
		return nil
	case m.Kind != share.KindDir:
		return g.serveFile(w, r, m, o)
	case r.URL.Query().Get("format") == "zip":
		only, err := g.pickPaths(r, m, o)
		if err != nil {
			return err
		}
		item := archiveItem{meant: m, only: only}
		return g.serveArchive(w, r, cmp.Or(m.Name, share.Name(m.ID.Hex()))+".zip", []archiveItem{item}, o)
	}
	return g.serveDirPage(w, r, m)
}

// Look calls Library.Look with the timeout lookTimeout, and caches the results for names.
func (g *Gateway) Look(ctx context.Context, what share.What, o share.OpenOptions) (share.Meant, error) {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	if !what.ID.IsZero() {
		return g.cfg.Library.Look(ctx, what, o)
	}
	return g.names.getOrLoad(what.String()+"\x00"+string(o.Path), func() (share.Meant, error) { return g.cfg.Library.Look(ctx, what, o) })
}

// cache keeps values for a limited time. It is emptied when it has max values. It is safe for concurrent use.
type cache[T any] struct {
	max    int
	time   time.Duration
	timeOf func(T) time.Duration // if set, it replaces time

	mu     sync.Mutex
	values map[string]cacheEntry[T] // guarded by mu
}

type cacheEntry[T any] struct {
	value T
	until time.Time
}

func (c *cache[T]) getOrLoad(key string, load func() (T, error)) (T, error) {
	c.mu.Lock()
	kept, ok := c.values[key]
	c.mu.Unlock()
	if ok && time.Now().Before(kept.until) {
		return kept.value, nil
	}
	v, err := load()
	if err != nil {
		return v, err
	}
	c.put(key, v)
	return v, nil
}

func (c *cache[T]) put(key string, v T) {
	life := c.time
	if c.timeOf != nil {
		life = c.timeOf(v)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.values == nil || len(c.values) >= c.max {
		c.values = map[string]cacheEntry[T]{}
	}
	c.values[key] = cacheEntry[T]{v, time.Now().Add(life)}
}

func (g *Gateway) serveFile(w http.ResponseWriter, r *http.Request, m share.Meant, o share.OpenOptions) error {
	if !strings.HasPrefix(r.Header.Get("Range"), "bytes=") {
		r.Header.Del("Range") // RFC 9110, section 14.2: ignore unknown units
	}
	if strings.Count(r.Header.Get("Range"), ",") >= RangesMax { // RFC 9110, section 15.5.17: requests with many ranges may be refused
		g.serveMessage(w, r, http.StatusRequestedRangeNotSatisfiable, fmt.Sprintf("more than %d ranges", RangesMax))
		return nil
	}
	if g.isMissing(r, m.ID) {
		w.Header().Set(HeaderMissing, "1")
		g.serveMessage(w, r, http.StatusNotFound, "the file was changed or deleted after the link was made: ask for a new link")
		return nil
	}
	opened, err := g.cfg.Library.OpenMeant(r.Context(), m, o)
	if err != nil {
		return err
	}
	defer opened.Close()
	name := cmp.Or(m.Name, opened.Name(), share.Name(m.ID.Hex()))
	h := w.Header()
	setFileHeaders(h, r, name)
	if g.cfg.Attach {
		h.Set("Content-Disposition", "attachment; "+filenameParams(r, name))
	}
	h.Set("ETag", `"`+m.ID.Hex()+`"`)
	body := &errorReader{ReadSeeker: opened}
	if r.Method == http.MethodGet && r.Header.Get("If-None-Match") == "" {
		// An error before the first byte can still be sent as a status. After that, only closing the
		// connection can signal it.
		if err := awaitFirstByte(opened, r.Header.Get("Range")); err != nil {
			h.Del("ETag")
			h.Del("Content-Disposition")
			return err
		}
	}
	if !strings.Contains(r.Header.Get("If-None-Match"), m.ID.Hex()) {
		h.Set("Content-Type", dropWrongCharset(h.Get("Content-Type"), opened))
	}
	g.setLastModified(w, r, m)
	http.ServeContent(&patientWriter{ResponseWriter: w}, r, "", time.Time{}, body)
	if body.err != nil {
		panic(http.ErrAbortHandler) // abort the response, so that the client does not take it for complete
	}
	return nil
}

func awaitFirstByte(r *share.Reader, rangeHeader string) error {
	at := int64(0)
	if ranges, ok := strings.CutPrefix(rangeHeader, "bytes="); ok {
		first, _, _ := strings.Cut(ranges, ",")
		from, last, _ := strings.Cut(strings.TrimSpace(first), "-")
		if n, err := strconv.ParseInt(from, 10, 64); err == nil {
			at = n
		} else if n, err := strconv.ParseInt(last, 10, 64); err == nil {
			at = max(0, r.Size()-n)
		}
	}
	if at >= r.Size() {
		return nil // http.ServeContent sends the error for such a range
	}
	if _, err := r.Seek(at, io.SeekStart); err != nil {
		return err
	}
	if _, err := r.Read(make([]byte, 1)); err != nil {
		return err
	}
	_, err := r.Seek(0, io.SeekStart)
	return err
}

type errorReader struct {
	io.ReadSeeker
	err error
}

func (b *errorReader) Read(p []byte) (int, error) {
	n, err := b.ReadSeeker.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		b.err = err
	}
	return n, err
}

type patientWriter struct{ http.ResponseWriter }

func (p *patientWriter) Write(b []byte) (int, error) {
	http.NewResponseController(p.ResponseWriter).SetWriteDeadline(time.Now().Add(writeTimeout))
	return p.ResponseWriter.Write(b)
}

func errorHTTPStatus(err error) int {
	switch {
	case errors.Is(err, share.ErrStalled), errors.Is(err, context.DeadlineExceeded):
		return http.StatusGatewayTimeout
	case errors.Is(err, share.ErrBadListing):
		return http.StatusBadGateway
	}
	return fault.Of(err).Code.Status()
}
