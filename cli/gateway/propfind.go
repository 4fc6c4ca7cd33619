package gateway

import (
	"bufio"
	"cmp"
	"encoding/xml"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/fault"
)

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
func (d *drive) davProperties(name string, n *driveNode) []property {
	changed := n.at
	if n.single {
		timeOf, end := d.gateway.cfg.Library.Times(n.meant)
		changed = cmp.Or(timeOf(""), changed)
		end()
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
	return append(all, property{"getcontentlength", strconv.FormatInt(n.size, 10)},
		property{"getcontenttype", xmlText(cmp.Or(mediaTypeWithoutCharset(n.meant.Name), "application/octet-stream"))},
		property{"getetag", `"` + n.meant.ID.Hex() + `"`})
}

// servePropfind sends the properties of an entry of the drive. With Depth 1 it also sends those of the direct children.
func (d *drive) servePropfind(w http.ResponseWriter, r *http.Request, root *driveNode) {
	h := w.Header()
	depth := r.Header.Get("Depth")
	if depth != "0" && depth != "1" {
		h.Set("Content-Type", "application/xml; charset=utf-8")
		w.WriteHeader(http.StatusForbidden)
		io.WriteString(w, xml.Header+`<D:error xmlns:D="DAV:"><D:propfind-finite-depth/></D:error>`)
		return
	}
	var asked propfind
	if err := xml.NewDecoder(r.Body).Decode(&asked); err != nil && !errors.Is(err, io.EOF) { // EOF means an empty body
		d.gateway.serveMessage(w, r, http.StatusBadRequest, "the body is no propfind element of WebDAV: "+err.Error())
		return
	}
	at, dir := d.requestPath(r), &driveDir{}
	n, err := d.findNode(r.Context(), root, at)
	if err == nil && n.dir && depth == "1" {
		dir, err = d.listDirCached(r.Context(), at, n)
	}
	if r.URL.Path == "/" && d.base != "/" { // the directory above the drive
		at = ".."
		if depth == "1" {
			name := path.Base(drivePath)
			dir = &driveDir{names: []string{name}, byName: map[string]*driveNode{name: n}}
		}
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		d.gateway.serveMessage(w, r, http.StatusNotFound, "there is no such file in the drive")
		return
	case err != nil: // an empty listing instead of the error would make a synchronizing client delete its copy
		d.gateway.serveMessage(w, r, max(errorHTTPStatus(err), http.StatusBadGateway), fault.Of(err).Message)
		return
	}
	Seal(h, policyFile)
	h.Set("Content-Type", "application/xml; charset=utf-8")
	w.WriteHeader(http.StatusMultiStatus)
	out := bufio.NewWriter(&patientWriter{ResponseWriter: w})
	defer out.Flush() // ignore errors, which only mean that the connection has failed
	out.WriteString(xml.Header + `<D:multistatus xmlns:D="DAV:">`)
	d.writeResponseElement(out, &asked, at, n)
	for _, name := range dir.names {
		d.writeResponseElement(out, &asked, path.Join(at, name), dir.byName[name])
	}
	out.WriteString("</D:multistatus>")
}

// writeResponseElement writes the response element for one entry of the drive.
func (d *drive) writeResponseElement(out *bufio.Writer, asked *propfind, at string, n *driveNode) {
	found, missing := d.davProperties(strings.TrimPrefix(path.Base(at), "/"), n), ""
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
				missing += "<" + want.XMLName.Local + ` xmlns="` + xmlText(want.XMLName.Space) + `"/>`
			}
		}
	}
	href := path.Join(d.base, at)
	if n.dir && href != "/" {
		href += "/"
	}
	out.WriteString("<D:response><D:href>" + xmlText((&url.URL{Path: href}).EscapedPath()) + "</D:href>")
	if len(found) > 0 || missing == "" {
		out.WriteString("<D:propstat><D:prop>")
		for _, has := range found {
			out.WriteString("<D:" + has.name + ">" + has.value + "</D:" + has.name + ">")
		}
		out.WriteString("</D:prop><D:status>HTTP/1.1 200 OK</D:status></D:propstat>")
	}
	if missing != "" {
		out.WriteString("<D:propstat><D:prop>" + missing + "</D:prop><D:status>HTTP/1.1 404 Not Found</D:status></D:propstat>")
	}
	out.WriteString("</D:response>")
}

func xmlText(s string) string {
	var b strings.Builder
	xml.EscapeText(&b, []byte(s))
	return b.String()
}
