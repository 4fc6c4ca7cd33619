package names

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
)

// Limits of the mirrors of one file.
const (
	MirrorsMax   = 4
	MirrorURLMax = 2048
	// SignedURLMax is the maximum length of a URL that is not in a manifest. Cloud storage services create
	// URLs with a signature, which have 1 to 8 KiB.
	SignedURLMax  = 16 << 10
	mirrorHostMax = 253
)

// ErrBadMirror matches the errors of ParseMirror. It is also returned for too many mirrors and for mirrors of
// a directory.
var ErrBadMirror = errors.New("invalid mirror URL")

// ParseMirror reads the URL of a mirror, that is, a plain HTTP server with the same file. The URL is
// absolute, has the scheme http or https, a host, no user and no fragment. It has at most 2,048 bytes and
// only characters that RFC 3986 allows. Any host is accepted here, because the addresses are checked when
// they are dialled.
func ParseMirror(s string) (*url.URL, error) {
	return parseMirror(s, MirrorURLMax)
}

// ParseSignedMirror is ParseMirror for a URL that is used for one download and never stored in a manifest. It
// allows signed URLs of up to SignedURLMax bytes.
func ParseSignedMirror(s string) (*url.URL, error) { return parseMirror(s, SignedURLMax) }

func parseMirror(s string, lengthMax int) (*url.URL, error) {
	reason := whyURLTextInvalid(s, lengthMax)
	u, err := url.Parse(s)
	if reason == "" && err != nil {
		reason = "it is not a URL"
	}
	if reason == "" {
		reason = whyURLPartsInvalid(u)
	}
	if reason != "" {
		return nil, fmt.Errorf("%w: %s", ErrBadMirror, reason)
	}
	return u, nil
}

// CheckMirrors returns an error if a manifest of this kind can't contain these mirrors.
func CheckMirrors(kind Kind, mirrors []string) error {
	return checkMirrors(kind, mirrors, MirrorURLMax)
}

// CheckSignedMirrors is like CheckMirrors, but for mirrors that are used for one download only. Their URLs
// may be longer.
func CheckSignedMirrors(kind Kind, mirrors []string) error {
	return checkMirrors(kind, mirrors, SignedURLMax)
}

func checkMirrors(kind Kind, mirrors []string, lengthMax int) error {
	switch {
	case len(mirrors) == 0:
		return nil
	case kind == KindDir:
		return fmt.Errorf("%w: a folder can't have mirrors", ErrBadMirror)
	case len(mirrors) > MirrorsMax:
		return fmt.Errorf("%w: got %d mirrors; at most %d are allowed", ErrBadMirror, len(mirrors), MirrorsMax)
	}
	for _, s := range mirrors {
		if _, err := parseMirror(s, lengthMax); err != nil {
			return err
		}
	}
	return nil
}

// RedirectFault returns the reason why a mirror's redirect to u is not followed, or "".
func RedirectFault(u *url.URL) (reason string) {
	if reason := whyURLTextInvalid(u.String(), SignedURLMax); reason != "" {
		return reason
	}
	return whyURLPartsInvalid(u)
}

// InURL reports whether a URL may contain c without percent-encoding (RFC 3986, §2).
func InURL(c byte) bool {
	return c > ' ' && c < 0x7f && strings.IndexByte("\"<>\\^`{|}", c) < 0
}

func whyURLTextInvalid(s string, lengthMax int) string {
	if len(s) > lengthMax {
		return fmt.Sprintf("it is longer than %d bytes", lengthMax)
	}
	for i := range len(s) {
		switch c := s[i]; {
		case !InURL(c):
			return "it has characters that must be percent-encoded"
		case c == '#':
			return "it has a fragment"
		case c == '%' && (len(s) < i+3 || !isHex(s[i+1:i+3])):
			return "its percent-encoding is broken"
		}
	}
	return ""
}

func whyURLPartsInvalid(u *url.URL) string {
	host := u.Hostname()
	port, err := strconv.ParseUint(u.Port(), 10, 16)
	switch {
	case u.Scheme != "http" && u.Scheme != "https":
		return "it does not begin with http:// or https://"
	case u.User != nil:
		return "it contains a user name"
	case host == "" || u.Opaque != "":
		return "it has no host"
	case strings.HasSuffix(u.Host, ":") || (u.Port() != "" && (err != nil || port == 0)):
		return "its port is invalid"
	}
	return whyHostInvalid(host)
}

// whyHostInvalid returns what is wrong with a host, or "". A host that ends in a number must be an IPv4 address in
// the usual form, because resolvers also read 2130706433, 0177.0.0.1 and 127.1 as 127.0.0.1.
func whyHostInvalid(host string) string {
	if a, err := netip.ParseAddr(host); err == nil {
		if a.Zone() != "" {
			return "its address has a zone"
		}
		return ""
	}
	name := strings.TrimSuffix(host, ".")
	if len(name) > mirrorHostMax {
		return "its host is too long"
	}
	labels := strings.Split(name, ".")
	for _, label := range labels {
		if label == "" || len(label) > 63 || strings.Trim(label, hostCharacters) != "" {
			return "its host name is invalid"
		}
	}
	last := labels[len(labels)-1]
	digits, hex := strings.CutPrefix(strings.ToLower(last), "0x")
	if strings.Trim(last, "0123456789") == "" || (hex && (digits == "" || isHex(digits))) {
		return "its host is an address in an unusual form"
	}
	return ""
}

const hostCharacters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_"
