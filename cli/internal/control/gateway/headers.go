package gateway

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

const (
	policyFile = "sandbox; default-src 'none'; img-src 'self'; media-src 'self'; style-src 'unsafe-inline'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
	// Browsers play a media file in a page that they create for it. With the sandbox's separate origin, that
	// page's requests for further parts of the file would be cross-origin, and would be refused. Scripts are
	// still forbidden.
	policyPlayed = "sandbox allow-same-origin; default-src 'none'; media-src 'self'; style-src 'unsafe-inline'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
	// Without allow-same-origin, the page would have a separate origin. Browsers would then not send the
	// cookie of a link for guests when the user follows a link in the page. Scripts are still forbidden.
	policyPage = "sandbox allow-same-origin allow-downloads allow-forms; default-src 'none'; img-src 'self' data:; media-src 'self'; style-src 'unsafe-inline'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'"
)

func setFileHeaders(h http.Header, r *http.Request, name share.Name) {
	kind := cmp.Or(name.Media(), "application/octet-stream")
	disposition := "attachment"
	policy := policyFile
	if isInlineMediaType(kind) {
		disposition = "inline"
	}
	if isPlayable(kind) {
		policy = policyPlayed
	}
	h.Set("Content-Type", kind)
	h.Set("Content-Disposition", disposition+"; "+filenameParams(r, name))
	Seal(h, policy)
}

// ServeFile answers with a file of this machine. It gets the same headers as a shared file, because it may be
// from another peer.
func ServeFile(w http.ResponseWriter, r *http.Request, name share.Name, file io.ReadSeeker) {
	if strings.Count(r.Header.Get("Range"), ",") >= RangesMax {
		r.Header.Del("Range") // RFC 9110, section 14.2: a server may ignore the header
	}
	h := w.Header()
	setFileHeaders(h, r, name)
	h.Set("Content-Type", dropWrongCharset(h.Get("Content-Type"), file))
	h.Set("Cache-Control", "no-store")
	http.ServeContent(&patientWriter{ResponseWriter: w}, r, "", time.Time{}, file)
}

// Seal sets the headers that prevent a response from acting as a page of the web interface.
func Seal(h http.Header, policy string) {
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Content-Security-Policy", policy)
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Referrer-Policy", "no-referrer")
}

// WantsPage reports whether a request asks for a page that a person will read. Some programs, such as wget2, name HTML
// among all other types as a browser does, but name no language.
func WantsPage(r *http.Request) bool {
	accepted := r.Header.Get("Accept")
	takesAnything := strings.Contains(accepted, "*/*")
	isForReader := r.Header.Get("Accept-Language") != "" || r.Header.Get("Upgrade-Insecure-Requests") != ""
	return strings.Contains(accepted, "text/html") && (isForReader || !takesAnything)
}

// inlineTypes lists the media types that browsers display and that can't run scripts in a page. Browsers
// show a PDF in a viewer with an origin of its own, also under policyFile. All other files are downloaded, in
// particular HTML, SVG, XML and scripts.
var inlineTypes = map[string]bool{
	"image/png": true, "image/jpeg": true, "image/gif": true, "image/webp": true, "image/avif": true, "image/bmp": true,
	"text/plain": true, "application/pdf": true,
}

// Shows reports whether a browser displays or plays a file with this name.
func Shows(name share.Name) bool { return isInlineMediaType(name.Media()) }

func isInlineMediaType(kind string) bool {
	base, _, _ := strings.Cut(kind, ";")
	return inlineTypes[strings.ToLower(strings.TrimSpace(base))] || isPlayable(kind)
}

// isPlayable reports whether browsers may play this media type. Playlists are excluded, because they make a
// player request arbitrary addresses.
func isPlayable(kind string) bool {
	base, _, _ := strings.Cut(kind, ";")
	major, minor, _ := strings.Cut(strings.ToLower(strings.TrimSpace(base)), "/")
	return (major == "audio" || major == "video") && !strings.HasSuffix(minor, "xml") && !strings.Contains(minor, "mpegurl")
}

// filenameParams returns the parameters of Content-Disposition for a file name: in ASCII for old programs, and in
// UTF-8. curl reads only the first parameter, and uses its bytes as they are.
//
// Source: RFC 6266, section 4.3, with the encoding of RFC 8187.
func filenameParams(r *http.Request, name share.Name) string {
	isCurl := strings.HasPrefix(r.UserAgent(), "curl/")
	plain := strings.Map(func(r rune) rune {
		isAmbiguous := r > '~' || r == '%'
		if r < ' ' || strings.ContainsRune(`"\`, r) || (isAmbiguous && !isCurl) {
			return '_'
		}
		return r
	}, string(name))
	var b strings.Builder
	for _, c := range []byte(name) {
		if (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || strings.IndexByte("!#$&+-.^_`|~", c) >= 0 {
			b.WriteByte(c)
		} else {
			fmt.Fprintf(&b, "%%%02X", c)
		}
	}
	return `filename="` + plain + `"; filename*=UTF-8''` + b.String()
}

// Browsers trust a declared character set, and detect a missing one. The gateway therefore
// declares UTF-8 only if the start of the text is valid UTF-8, and declares nothing for
// other texts, such as Latin-1, Shift-JIS or UTF-16.

// charsetSample is how many bytes at the start of a text are checked. It is one chunk group,
// because a group is always fetched as a whole.
const charsetSample = content.GroupSize

// dropWrongCharset removes a wrong character set from kind, the media type that was derived from a
// file's name. It resets the file to its start.
func dropWrongCharset(kind string, file io.ReadSeeker) string {
	base, _, found := strings.Cut(kind, ";")
	if !found || !strings.Contains(strings.ToLower(kind), "charset=utf-8") {
		return kind
	}
	start := make([]byte, charsetSample)
	n, err := io.ReadFull(file, start)
	if _, back := file.Seek(0, io.SeekStart); back != nil || (err != nil && err != io.EOF && err != io.ErrUnexpectedEOF) || !looksLikeUTF8(start[:n], n == len(start)) {
		return base
	}
	return kind
}

// looksLikeUTF8 reports whether text is valid UTF-8. If cut is true, the last character may be
// incomplete. Encodings that look like UTF-8 are excluded: ISO-2022-JP, which uses escape
// sequences, and UTF-16, which contains zeros.
func looksLikeUTF8(text []byte, cut bool) bool {
	if bytes.IndexByte(text, 0) >= 0 || bytes.Contains(text, []byte("\x1b$")) {
		return false
	}
	for i := 1; cut && i < utf8.UTFMax && i <= len(text); i++ {
		if last := text[len(text)-i:]; utf8.RuneStart(last[0]) {
			if !utf8.FullRune(last) {
				text = text[:len(text)-i]
			}
			break
		}
	}
	return utf8.Valid(text)
}

// mediaTypeWithoutCharset returns the media type for a name without the character set, because the file's content was
// not checked.
func mediaTypeWithoutCharset(name share.Name) string {
	base, _, _ := strings.Cut(name.Media(), ";")
	return base
}
