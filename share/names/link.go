package names

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"unicode"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
)

const linkScheme = "p2pshare:"

// Limits of a link. They keep it short enough for a message.
const (
	linkMax      = 4096
	linkAddrsMax = 16
)

// Link is a self-contained reference to a file or directory. It has the content ID, a name to save under, and
// peers to ask, for example
//
//	p2pshare:talk.mp4/wJ88…
//
// A link contains only letters, digits and the characters -._/: because no shell, mail program or chat
// changes these. link_code.go describes the part after the name. Links in the longer form of earlier versions
// are still accepted:
//
//	p2pshare:b3:9f3c…?name=talk.mp4&peer=/ip4/…/tcp/…/p2p/12D3…
//
// Its query keys are name, kind=dir for directories, and peer, which may be repeated. Other keys are ignored.
type Link struct {
	ID    content.ID
	Name  Name
	Kind  Kind
	Peers []peer.AddrInfo
}

// String returns the link as users share it. [ParseWhat] reads it.
func (k Link) String() string {
	if k.Name != "" && isLinkSafeName(string(k.Name)) {
		return linkScheme + string(k.Name) + "/" + k.encodeLinkCode(false)
	}
	return linkScheme + k.encodeLinkCode(true)
}

// isLinkSafeName reports whether name can be part of a link without encoding.
func isLinkSafeName(name string) bool {
	return !strings.ContainsFunc(name, func(r rune) bool { return !isLinkRune(r) && r != '.' })
}

// isLinkRune reports whether r is in the base64url alphabet.
func isLinkRune(r rune) bool {
	return (r < unicode.MaxASCII && (unicode.IsLetter(r) || unicode.IsDigit(r))) || r == '-' || r == '_'
}

// isLongLink reports whether s, a link without its scheme, has the form of earlier versions or has "&peer=…"
// appended.
func isLongLink(s string) bool {
	id, query := cutQuery(s)
	return query != "" || startsWithContentID(id)
}

func startsWithContentID(id string) bool {
	return id == "" || id[0] == '/' || strings.HasPrefix(id, "b3:") || LooksLikeID(id)
}

func cutQuery(s string) (id, query string) {
	if i := strings.IndexAny(s, "?&"); i >= 0 {
		return s[:i], s[i+1:]
	}
	return s, ""
}

func badLinkError(format string, args ...any) (What, error) {
	return What{}, fmt.Errorf("%w: link: %s", ErrBadWhat, fmt.Sprintf(format, args...))
}

func parseLink(s string) (w What, err error) {
	if len(s) > linkMax {
		return badLinkError("longer than %d bytes", linkMax)
	}
	id, query := cutQuery(strings.TrimPrefix(s, linkScheme))
	if startsWithContentID(id) {
		w.ID, err = content.Parse(id)
	} else {
		w, err = parseShortLink(id)
	}
	if err != nil {
		return What{}, fmt.Errorf("link: %w", err)
	}
	return w.withQuery(query)
}

// parseShortLink reads a link without its scheme: NAME/CODE, or CODE alone.
func parseShortLink(s string) (What, error) {
	name, code, named := strings.Cut(s, "/")
	if !named {
		name, code = "", name
	}
	w, err := decodeLinkCode(code)
	if err == nil && name != "" {
		w.Name, err = ParseName(name)
	}
	return w, err
}

func (w What) withQuery(query string) (What, error) {
	values, err := url.ParseQuery(query)
	if err != nil {
		return badLinkError("%q is not well formed", Escape(query))
	}
	if name := values.Get("name"); name != "" {
		w.Name, err = ParseName(name)
		if err != nil {
			return What{}, fmt.Errorf("link: %w", err)
		}
	}
	switch kind := Kind(values.Get("kind")); kind {
	case "":
	case KindFile, KindDir:
		w.Kind = kind
	default:
		return badLinkError("unknown kind %q", Escape(string(kind)))
	}
	addrs := values["peer"]
	if len(addrs) > linkAddrsMax {
		return badLinkError("more than %d devices", linkAddrsMax)
	}
	for _, text := range addrs { // don't use ParsePeers, because a peer in a link must have an ID
		p, err := peer.AddrInfoFromString(text)
		if err != nil {
			return badLinkError("device address %q is not a multiaddr like /ip4/192.0.2.7/tcp/4001/p2p/12D3Koo…", Escape(text))
		}
		w.Peers = addOrMergePeer(w.Peers, *p)
	}
	return w, nil
}

// typeset replaces typographic dashes by hyphens, because word processors and phones change hyphens into
// dashes.
var typeset = strings.NewReplacer("\u2014", "--", "\u2010", "-", "\u2011", "-", "\u2012", "-", "\u2013", "-", "\u2212", "-")

// softBreak matches a soft line break in a quoted-printable mail (RFC 2045, section 6.7).
var softBreak = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`=\s+`) })

// findPastedLink returns the link in s, which may be pasted from a mail, a chat or a text file. It removes a byte
// order mark, quotes, brackets, line breaks, reply marks, HTML's &amp;, a mail scanner's URL around the link,
// and punctuation at the end. It can remove all white space, because links have none.
func findPastedLink(s string) (string, bool) {
	if !strings.Contains(strings.ToLower(s), linkScheme[:len(linkScheme)-1]) {
		return "", false
	}
	s = withoutRunes(s, func(r rune) bool { return unicode.Is(unicode.Cf, r) })
	s = strings.Trim(unwrapRedirectLink(s), pastedAround)
	if after, ok := strings.CutPrefix(s, "link "); ok { // the output of p2pshare add has this word before the link
		s = strings.TrimSpace(after)
	}
	if encoded := linkScheme[:len(linkScheme)-1] + "%3a"; len(s) > len(encoded) && strings.EqualFold(s[:len(encoded)], encoded) {
		if plain, err := url.PathUnescape(s); err == nil {
			s = plain
		}
	}
	if len(s) < len(linkScheme) || !strings.EqualFold(s[:len(linkScheme)], linkScheme) {
		return "", false
	}
	s = s[len(linkScheme):]
	if page, ok := strings.CutPrefix(s, "//"); ok && !isLongLink(page) {
		s = page // some programs insert // as in a web address
	}
	if long := isLongLink(s); !long || strings.Contains(s, "=3D") {
		s = softBreak().ReplaceAllString(s, "")
		s = strings.ReplaceAll(s, "=3D", "=")
	}
	s = linkScheme + withoutRunes(typeset.Replace(s), func(r rune) bool { return unicode.IsSpace(r) || r == '>' })
	if !isLongLink(s[len(linkScheme):]) {
		return linkScheme + strings.TrimRightFunc(s[len(linkScheme):], func(r rune) bool { return !isLinkRune(r) }), true
	}
	s = strings.ReplaceAll(s, "&amp;", "&")
	// A name may end in a full stop, so don't remove it from the name parameter.
	if !strings.HasPrefix(s[strings.LastIndexAny(s, "?&")+1:], "name=") {
		s = linkScheme + strings.TrimRight(s[len(linkScheme):], ".,;:!")
	}
	return s, true
}

// unwrapRedirectLink returns the link inside a URL of a mail scanner or search engine. Outlook's safelinks and
// others put the link into the query, and urldefense puts it between "__". Any other text is returned
// unchanged.
func unwrapRedirectLink(s string) string {
	outer := strings.Join(strings.Fields(strings.Trim(s, "<>() \"'\r\n\t")), "")
	u, err := url.Parse(strings.ReplaceAll(outer, "&amp;", "&"))
	if err != nil || !isWebAddress(outer) {
		return s
	}
	for _, values := range u.Query() {
		inner := values[0]
		if (len(inner) > len(linkScheme) && strings.EqualFold(inner[:len(linkScheme)], linkScheme)) || (isWebAddress(inner) && strings.Contains(inner, "#")) {
			return inner
		}
	}
	if _, inner, ok := strings.Cut(outer, "/__"+linkScheme); ok {
		inner, _, _ = strings.Cut(inner, "__;")
		return linkScheme + inner
	}
	return s
}
