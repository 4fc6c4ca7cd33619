package gateway

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
)

// davBodyMax limits the body of each request except an upload, in bytes. It is enough for propertiesMax long names.
const davBodyMax = 64 << 10

// davHandler answers the WebDAV requests of the drive and of links. It owns their paths, limits and lookups.
type davHandler struct {
	gateway *Gateway
	// root returns the tree in which the path of a request is looked up.
	root func(at string) *davNode
	// download answers GET and HEAD for the entry n at a path. It returns nil once it has begun its response.
	download func(w http.ResponseWriter, r *http.Request, at string, n *davNode) error
	// upload answers PUT. If it is nil, uploads are refused.
	upload  func(w http.ResponseWriter, r *http.Request, at string)
	refusal string // the answer to a request that would change the tree
}

func (d *davHandler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	d.gateway.serveWithinLimit(w, r, func() error { return d.serveMethod(w, r) })
}

func (d *davHandler) serveMethod(w http.ResponseWriter, r *http.Request) error {
	at, err := cleanDAVPath(r.URL.Path)
	if err != nil {
		return err
	}
	if r.Method == http.MethodPut && d.upload != nil {
		d.upload(w, r, at)
		return nil
	}
	h := w.Header()
	switch r.Method {
	case http.MethodOptions:
		h.Set("DAV", "1") // WebDAV class 1, without locks
		h.Set("MS-Author-Via", "DAV")
		h.Set("Allow", d.listMethods())
	case http.MethodGet, http.MethodHead:
		return d.serveGet(w, r, at)
	case "PROPFIND":
		d.servePropfind(w, r, at)
	case http.MethodPut, http.MethodPost, http.MethodPatch, http.MethodDelete, "MKCOL", "COPY", "MOVE", "PROPPATCH", "LOCK", "UNLOCK":
		// Status 405 would be wrong, because the response to MKCOL would then mean that the directory exists.
		// Source: RFC 4918, section 9.3.1.
		d.gateway.serveMessage(w, r, http.StatusForbidden, d.refusal)
	default:
		h.Set("Allow", d.listMethods())
		d.gateway.serveMessage(w, r, http.StatusMethodNotAllowed, "this method is not supported")
	}
	return nil
}

// cleanDAVPath returns a path without "." and without slashes at its ends, so the root is empty. rclone sends /./NAME for
// a name with a colon.
func cleanDAVPath(requested string) (string, error) {
	if slices.Contains(strings.Split(requested, "/"), "..") {
		return "", fault.Errorf(fault.Usage, `a path must not contain ".."`)
	}
	return strings.TrimPrefix(path.Clean("/"+requested), "/"), nil
}

func (d *davHandler) listMethods() string {
	const reading = "OPTIONS, GET, HEAD, PROPFIND"
	if d.upload == nil {
		return reading
	}
	return reading + ", PUT"
}

func (d *davHandler) serveGet(w http.ResponseWriter, r *http.Request, at string) error {
	if _, ok := d.readBody(w, r); !ok {
		return nil
	}
	n, err := d.gateway.findNode(r.Context(), d.root(at), at)
	if err != nil {
		return err
	}
	return d.download(w, r, at, n)
}

// readBody returns the body of a request, or refuses the request. It reads to the end, because net/http notices only then
// when the client leaves.
func (d *davHandler) readBody(w http.ResponseWriter, r *http.Request) (body []byte, ok bool) {
	if r.ContentLength > davBodyMax {
		d.refuseLargeRequest(w, r)
		return nil, false
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, davBodyMax))
	switch {
	case errors.As(err, new(*http.MaxBytesError)):
		d.refuseLargeRequest(w, r)
	case err != nil:
		d.gateway.serveMessage(w, r, http.StatusBadRequest, "the body of the request is incomplete")
	}
	return body, err == nil
}

func (d *davHandler) refuseLargeRequest(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Connection", "close") // otherwise net/http waits for the rest of the body before it answers
	message := fmt.Sprintf("the request is too large: at most %s and %d properties are allowed", SizeText(davBodyMax), propertiesMax)
	d.gateway.serveMessage(w, r, http.StatusRequestEntityTooLarge, message)
}
