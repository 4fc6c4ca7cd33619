package gateway

import (
	"bufio"
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"io"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
)

// propertiesMax limits the properties that a request may name, because the answer repeats them for each entry.
const propertiesMax = 256

// propfind is the body of a PROPFIND request. If both Names and Prop are missing, it requests all properties.
//
// Source: RFC 4918, sections 9.1 and 14.20.
type propfind struct {
	XMLName xml.Name  `xml:"DAV: propfind"`
	Names   *struct{} `xml:"DAV: propname"`
	Prop    *struct {
		Names []struct{ XMLName xml.Name } `xml:",any"`
	} `xml:"DAV: prop"`
}

// property is a property in the namespace DAV:, with its value as XML.
type property struct{ name, value string }

// davProperties returns the WebDAV properties of an entry, without those for locks, which are not supported.
func davProperties(ctx context.Context, name string, n *davNode) []property {
	changed := n.at
	if n.readTime != nil {
		changed = cmp.Or(n.readTime(ctx), changed)
	}
	all := []property{
		{"displayname", xmlText(name)},
		{"resourcetype", ""},
		{"getlastmodified", cmp.Or(changed, time.Unix(0, 0)).UTC().Format(http.TimeFormat)},
		{"supportedlock", ""},
	}
	if n.dir {
		all[1].value = "<D:collection/>"
		return all
	}
	return append(all, property{"getcontentlength", strconv.FormatInt(max(0, n.meant.Size), 10)},
		property{"getcontenttype", xmlText(cmp.Or(mediaTypeWithoutCharset(n.meant.Name), "application/octet-stream"))},
		property{"getetag", `"` + n.meant.ID.Hex() + `"`})
}

// servePropfind sends the properties of an entry. With Depth 1 it also sends those of the direct children.
// A file ignores Depth (RFC 4918, section 10.2).
func (d *davHandler) servePropfind(w http.ResponseWriter, r *http.Request, at string) {
	asked, ok := d.readPropfind(w, r)
	if !ok {
		return
	}

	var children childWalk
	n, err := d.gateway.findNode(r.Context(), d.root(at), at)
	if err == nil && n.dir {
		switch r.Header.Get("Depth") {
		case "0":
		case "1":
			children, err = d.gateway.openChildren(r.Context(), n)
		default:
			refuseInfiniteDepth(w)
			return
		}
	}
	switch {
	case err == errNoEntry:
		d.gateway.serveError(w, r, err)
		return
	case err != nil: // an empty listing instead of the error would make a synchronizing client delete its copy
		d.gateway.serveMessage(w, r, max(errorHTTPStatus(err), http.StatusBadGateway), fault.Of(err).Message)
		return
	}

	Seal(w.Header(), policyFile)
	w.Header().Set("Content-Type", "application/xml; charset=utf-8")
	w.WriteHeader(http.StatusMultiStatus)
	if err := writeMultistatus(r.Context(), &patientWriter{ResponseWriter: w}, asked, "/"+at, n, children); err != nil {
		panic(http.ErrAbortHandler) // abort the response, so that the client does not take it for complete
	}
}

func refuseInfiniteDepth(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "application/xml; charset=utf-8")
	w.WriteHeader(http.StatusForbidden)
	io.WriteString(w, xml.Header+`<D:error xmlns:D="DAV:"><D:propfind-finite-depth/></D:error>`)
}

// readPropfind returns what a request asks for, or refuses the request.
func (d *davHandler) readPropfind(w http.ResponseWriter, r *http.Request) (asked *propfind, ok bool) {
	body, ok := d.readBody(w, r)
	if !ok {
		return nil, false
	}
	asked = &propfind{}
	if err := xml.Unmarshal(body, asked); err != nil && !errors.Is(err, io.EOF) { // EOF means an empty body
		d.gateway.serveMessage(w, r, http.StatusBadRequest, "the body is no propfind element of WebDAV: "+err.Error())
		return nil, false
	}
	if asked.Prop != nil && len(asked.Prop.Names) > propertiesMax {
		d.refuseLargeRequest(w, r)
		return nil, false
	}
	return asked, true
}

// writeMultistatus writes the answer for n and its children, which may be nil. It stops when ctx ends. net/http ends the context of a
// request when the client leaves or a write fails.
func writeMultistatus(ctx context.Context, w io.Writer, asked *propfind, href string, n *davNode, children childWalk) error {
	out := bufio.NewWriter(w)
	out.WriteString(xml.Header + `<D:multistatus xmlns:D="DAV:">`)
	writeResponseElement(ctx, out, asked, href, n)
	if children != nil {
		err := children(func(name string, child *davNode) bool {
			writeResponseElement(ctx, out, asked, path.Join(href, name), child)
			return ctx.Err() == nil
		})
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
	}
	out.WriteString("</D:multistatus>")
	return out.Flush()
}

// writeResponseElement writes the response element for one entry.
func writeResponseElement(ctx context.Context, out *bufio.Writer, asked *propfind, href string, n *davNode) {
	found := davProperties(ctx, strings.TrimPrefix(path.Base(href), "/"), n)
	var missing []xml.Name
	switch {
	case asked.Names != nil:
		for i := range found {
			found[i].value = ""
		}
	case asked.Prop != nil:
		all := found
		found = nil
		for _, want := range asked.Prop.Names {
			i := slices.IndexFunc(all, func(has property) bool { return want.XMLName == xml.Name{Space: "DAV:", Local: has.name} })
			if i >= 0 {
				found = append(found, all[i])
			} else {
				missing = append(missing, want.XMLName)
			}
		}
	}
	if n.dir && href != "/" {
		href += "/"
	}
	out.WriteString("<D:response><D:href>" + xmlText((&url.URL{Path: href}).EscapedPath()) + "</D:href>")
	if len(found) > 0 || len(missing) == 0 {
		out.WriteString("<D:propstat><D:prop>")
		for _, has := range found {
			out.WriteString("<D:" + has.name + ">" + has.value + "</D:" + has.name + ">")
		}
		out.WriteString("</D:prop><D:status>HTTP/1.1 200 OK</D:status></D:propstat>")
	}
	if len(missing) > 0 {
		out.WriteString("<D:propstat><D:prop>")
		for _, name := range missing {
			out.WriteString("<" + name.Local + ` xmlns="` + xmlText(name.Space) + `"/>`)
		}
		out.WriteString("</D:prop><D:status>HTTP/1.1 404 Not Found</D:status></D:propstat>")
	}
	out.WriteString("</D:response>")
}

func xmlText(s string) string {
	var b strings.Builder
	xml.EscapeText(&b, []byte(s))
	return b.String()
}
