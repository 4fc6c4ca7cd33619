package names

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"mime"
	"path"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
)

// What is a parsed download request. Exactly one of ID and Name is set, except for a link, which has both.
type What struct {
	// ID is the content to download; zero if it must be found by name.
	ID content.ID
	// Name is the name to search for or, in a link, the name to save under.
	Name Name
	// Kind is set for a link; empty if unknown.
	Kind Kind
	// Prefix is the beginning of the content ID, at least eight hex digits, as in NAME#9f3c21ab. It selects
	// one of several matches, but is too short to verify the content.
	Prefix string
	// Publisher restricts a name to manifests signed by this peer; empty: any.
	Publisher peer.ID
	// Petname is the publisher's petname, if the user gave a petname instead of a peer ID. The trust book
	// maps it to a peer ID. Empty: none.
	Petname Petname
	// Group is the local name of the group whose index to search; empty: none.
	Group string
	// Peers are the peers in a link, with their addresses. They are asked first.
	Peers []peer.AddrInfo
	// Newest is for a link. If the first of Peers watches that share, a download then gets its newest version instead of ID.
	// For a name in a group, it means the current version, even if only an earlier one has a complete copy.
	Newest bool
	// At selects the newest complete version that a pinned name had at that time. Only groups are asked then. Zero: now.
	At time.Time
}

// PrefixMin is the minimum length of What.Prefix.
const PrefixMin = 8

// IsShortID reports whether a text may be the beginning of a content ID, as lists print it.
func IsShortID(text string) bool {
	return len(text) >= PrefixMin && len(text) < 2*len(content.ID{}) && isHex(text)
}

// ErrBadWhat matches the errors of ParseWhat for invalid requests.
var ErrBadWhat = errors.New("invalid request")

// ErrBadWho matches errors for text that does not refer to a known peer. Such errors also match ErrBadWhat,
// as in earlier versions.
var ErrBadWho = errors.New("unknown device")

// BadWho wraps err so that it matches ErrBadWho.
func BadWho(err error) error { return badWho{err} }

type badWho struct{ error }

func (e badWho) Unwrap() error        { return e.error }
func (e badWho) Is(target error) bool { return target == ErrBadWho || target == ErrBadWhat }

// WhatShownMax is the maximum number of characters of an invalid request that an error message shows.
const WhatShownMax = 120

// ParseWhat parses a download request in any of its forms:
//
//	b3:HASH, 64 hex digits, a CIDv1        the content itself
//	p2pshare:NAME/CODE                     a link; see Link
//	https://HOST/#NAME/CODE                the same link for a web page; see Link.OnPage
//	PEERID/NAME, PETNAME/NAME              a name as published by that peer
//	@GROUP/NAME                            a name in a group's index
//	@GROUP/NAME#9f3c21ab                   one version of that name
//	NAME#9f3c21ab                          a name and the beginning of its content ID
//	NAME                                   a bare name
//
// All forms except a bare name may be in quotes, as in a mail. IDs and links may also have line breaks, or be part of a sentence or
// a command line. A name may be written as lists print it: escaped, and with a slash after a directory. Use
// ParseLiteral for a name that looks like another form. The error matches ErrBadWhat, content.ErrInvalidID or ErrBadName.
func ParseWhat(s string) (What, error) {
	w, err := parseWholeWhat(s)
	if err == nil && !w.ID.IsZero() {
		return w, nil
	}
	for _, word := range splitPastedText(s) {
		if !strings.Contains(word, ":") { // an ID without "b3:" may be part of a name
			continue
		}
		if inner, err := parseWholeWhat(word); err == nil && !inner.ID.IsZero() {
			return inner, nil
		}
	}
	if argument, ok := cutGetCommand(s); ok {
		return parseWholeWhat(argument)
	}
	return w, err
}

// parseWholeWhat is ParseWhat for a text without other words.
func parseWholeWhat(s string) (What, error) {
	if link, ok := findPastedLink(s); ok {
		return parseLink(link)
	}
	if w, ok, err := parsePageLink(s); ok {
		return w, err
	}
	if id, ok := PastedID(s); ok {
		id, err := content.Parse(id)
		return What{ID: id}, err
	}
	if inner, ok := cutQuotes(s); ok { // quotes around a bare name may belong to it
		if w, err := parseWholeWhat(inner); err == nil && (w.Publisher != "" || w.Petname != "" || w.Group != "" || w.Prefix != "") {
			return w, nil
		}
	}
	if dir, ok := strings.CutSuffix(s, "/"); ok && !strings.HasSuffix(dir, "/") { // lists print a directory with a slash
		_, noPeer := ParsePeerID(dir)
		if w, err := parseWholeWhat(dir); err == nil && noPeer != nil && dir != "~" {
			return w, nil
		}
	}
	if strings.HasPrefix(s, "@") {
		group, name, ok := strings.Cut(s[1:], "/")
		if !ok || group == "" {
			return What{}, fmt.Errorf("%w: \"%s\": write a name in a group as @GROUP/NAME", ErrBadWhat, EscapeCut(s, WhatShownMax))
		}
		if _, err := ParseName(group); err != nil {
			return What{}, fmt.Errorf("%w: invalid group name: %w", ErrBadWhat, err)
		}
		w, err := ParseLiteral(name)
		w.Group = group
		return w, err
	}
	if publisherText, name, ok := strings.Cut(s, "/"); ok {
		if publisherText == "" || publisherText == "." || publisherText == ".." || publisherText == "~" {
			return What{}, fmt.Errorf("%w: \"%s\" is a path on this device", ErrBadWhat, EscapeCut(s, WhatShownMax))
		}
		publisher, petname, err := ParsePublisher(publisherText)
		if err != nil {
			return What{}, fmt.Errorf("%w: \"%s\": %w", ErrBadWhat, EscapeCut(s, WhatShownMax), err)
		}
		w, err := ParseLiteral(name)
		w.Publisher = publisher
		w.Petname = petname
		return w, err
	}
	if name, prefix, ok := cutPrefix(s); ok {
		w, err := ParseLiteral(name)
		w.Prefix = prefix
		return w, err
	}
	return ParseLiteral(s)
}

// cutPrefix splits NAME#9f3c21ab.
func cutPrefix(s string) (name, prefix string, ok bool) {
	i := strings.LastIndexByte(s, '#')
	digits := s[i+1:]
	hasLength := len(digits) >= PrefixMin && len(digits) <= 2*len(content.ID{})
	if i < 0 || !hasLength || !isHex(digits) {
		return s, "", false
	}
	return s[:i], strings.ToLower(digits), true
}

// AsVersion reads the end of @GROUP/NAME#9f3c21ab as a Prefix. ParseWhat leaves it in the name, because a pin may have that
// very name.
func (w What) AsVersion() (_ What, ok bool) {
	text, prefix, ok := cutPrefix(string(w.Name))
	name, err := ParseName(text)
	if !ok || err != nil || w.Group == "" {
		return w, false
	}
	w.Name = name
	w.Prefix = prefix
	return w, true
}

// ParseLiteral parses s as a name, even if it looks like an ID or a link.
func ParseLiteral(s string) (What, error) {
	name, err := ParseName(unescapeName(s))
	return What{Name: name}, err
}

var escapedRune = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\\u[0-9a-f]{4}|\\U[0-9a-f]{8}`) })

// unescapeName reverts Escape for the invisible characters of a name. That is unambiguous, because names have no backslash.
func unescapeName(s string) string {
	if !strings.Contains(s, `\`) {
		return s
	}
	return escapedRune().ReplaceAllStringFunc(s, func(escaped string) string {
		if r, _, _, err := strconv.UnquoteChar(escaped, 0); err == nil && isInvisible(r) {
			return string(r)
		}
		return escaped
	})
}

// LooksLikeID reports whether s is an ID without a prefix: 64 hex digits, or the CIDv1 of a BLAKE3-256
// multihash, which always begins with the same letters.
func LooksLikeID(s string) bool {
	return (len(s) == 64 && isHex(s)) || (len(s) == 59 && strings.HasPrefix(s, "bafkr4i"))
}

func isHex(s string) bool {
	return strings.Trim(s, "0123456789abcdefABCDEF") == "" && s != ""
}

// String returns w in the form that [ParseWhat] reads. For a link it returns only the ID or the name.
func (w What) String() string {
	switch {
	case w.Name == "":
		return w.ID.String()
	case w.Publisher != "":
		return w.Publisher.String() + "/" + string(w.Name)
	case w.Petname != "":
		return string(w.Petname) + "/" + string(w.Name)
	case w.Group != "" && w.Prefix != "":
		return "@" + w.Group + "/" + string(w.Name) + "#" + w.Prefix
	case w.Group != "":
		return "@" + w.Group + "/" + string(w.Name)
	case w.Prefix != "":
		return string(w.Name) + "#" + w.Prefix
	}
	return string(w.Name)
}

// Kind is either file or directory.
type Kind string

// The kinds of content. Manifests and listings contain these texts.
const (
	KindFile Kind = "file"
	KindDir  Kind = "dir" // the content is the directory's listing; see [Entry]
)

// mediaTypes has the media types of commonly shared files. The system's table has more, but reading it takes
// as long as sharing a small file.
var mediaTypes = map[string]string{
	".7z": "application/x-7z-compressed", ".avi": "video/x-msvideo", ".bz2": "application/x-bzip2",
	".csv": "text/csv; charset=utf-8", ".deb": "application/vnd.debian.binary-package", ".epub": "application/epub+zip",
	".flac": "audio/flac", ".gif": "image/gif", ".gz": "application/gzip", ".htm": "text/html; charset=utf-8",
	".html": "text/html; charset=utf-8", ".iso": "application/vnd.efi.iso", ".jpeg": "image/jpeg", ".jpg": "image/jpeg",
	".json": "application/json", ".m4a": "audio/mp4", ".md": "text/markdown; charset=utf-8", ".mkv": "video/matroska",
	".mov": "video/quicktime", ".mp3": "audio/mpeg", ".mp4": "video/mp4", ".ogg": "audio/ogg", ".pdf": "application/pdf",
	".png": "image/png", ".svg": "image/svg+xml", ".tar": "application/x-tar", ".tgz": "application/gzip",
	".txt": "text/plain; charset=utf-8", ".wav": "audio/wav", ".webm": "video/webm", ".webp": "image/webp",
	".xz": "application/x-xz", ".zip": "application/zip", ".zst": "application/zstd",
}

// Media returns the media type for the extension of a file's name, or "".
func (n Name) Media() string { return MediaOf(n, KindFile) }

// MediaOf is like Name.Media, but returns "" for a directory.
func MediaOf(n Name, k Kind) string {
	ext := path.Ext(string(n))
	if k == KindDir || ext == "" {
		return ""
	}
	if known, ok := mediaTypes[strings.ToLower(ext)]; ok {
		return known
	}
	return mime.TypeByExtension(ext)
}

// Escape returns s in a form that is safe to show on a terminal. Invisible characters and control characters
// are escaped as in a Go string literal: \xNN above 7f is a byte of invalid UTF-8; \u and \U are characters.
// Backslashes are doubled, so that different strings never look the same, except on Windows, where paths contain
// them. Quotes are not escaped.
func Escape(s string) string { return EscapeCut(s, math.MaxInt) }

// EscapeCut is Escape limited to about charsMax characters of output. It replaces the rest by "…" and never
// cuts an escape sequence in half.
func EscapeCut(s string, charsMax int) string {
	var b strings.Builder
	shown := 0
	before := rune(0)
	for i := 0; i < len(s); {
		if shown >= charsMax {
			b.WriteString("…")
			break
		}
		r, size := utf8.DecodeRuneInString(s[i:])
		start := b.Len()
		switch {
		case r == utf8.RuneError && size == 1:
			fmt.Fprintf(&b, `\x%02x`, s[i])
		case r == '\\' && runtime.GOOS != "windows":
			b.WriteString(`\\`)
		case !isInvisible(r) || (isEmojiStyleSelector(r) && unicode.Is(unicode.So, before)):
			b.WriteString(s[i : i+size])
		case r < utf8.RuneSelf:
			fmt.Fprintf(&b, `\x%02x`, r)
		case r <= 0xFFFF:
			fmt.Fprintf(&b, `\u%04x`, r)
		default:
			fmt.Fprintf(&b, `\U%08x`, r)
		}
		shown += utf8.RuneCountInString(b.String()[start:])
		i += size
		before = r
	}
	return b.String()
}

// isEmojiStyleSelector reports whether r selects the emoji or the text style of the symbol before it. Escape does not
// escape r after a symbol, because it has a visible effect.
func isEmojiStyleSelector(r rune) bool { return r == '\ufe0e' || r == '\ufe0f' }

// isInvisible reports whether r is invisible, so that Escape must escape it. Such characters are controls,
// format characters (including bidi controls), line separators, private use, noncharacters, and other
// characters that are drawn as nothing, such as the letter U+3164 HANGUL FILLER.
func isInvisible(r rune) bool {
	return isIgnorable(r) || unicode.In(r, unicode.Cc, unicode.Cf, unicode.Zl, unicode.Zp, unicode.Co,
		unicode.Bidi_Control, unicode.Noncharacter_Code_Point)
}

// ByteOrderMark is written by some editors at the start of a UTF-8 file.
const ByteOrderMark = "\ufeff"

// DecodeText returns the contents of a text file as UTF-8 without a byte order mark. It converts UTF-16,
// which some editors write. It returns an error if data is not text.
func DecodeText(data []byte) ([]byte, error) {
	var order binary.ByteOrder
	switch {
	case bytes.HasPrefix(data, []byte{0xff, 0xfe}):
		order = binary.LittleEndian
	case bytes.HasPrefix(data, []byte{0xfe, 0xff}):
		order = binary.BigEndian
	}
	if order != nil {
		units := make([]uint16, len(data)/2)
		for i := range units {
			units[i] = order.Uint16(data[2*i:])
		}
		data = []byte(string(utf16.Decode(units)))
	}
	if bytes.IndexByte(data, 0) >= 0 {
		return nil, errors.New("it is not UTF-8 text")
	}
	return bytes.TrimPrefix(data, []byte(ByteOrderMark)), nil
}
