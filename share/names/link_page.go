package names

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/url"
	"strings"
	"unicode"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
)

// Page links open a web page on which a browser downloads directly from the sender:
//
//	https://share.example/#talk.mp4/wJ88…                 a file or directory; see Link.OnPage
//	https://share.example/#3601-social-frown-under/yAHq…  an offer; see CodeLink.OnPage
//
// Browsers do not send the part after # to the web server.

// linkPeers is the first byte of the peers in the link of an offer. Links of files begin with linkHeader.
const linkPeers = 0xC8

// The first letter of the last part of a page link tells its kind, because it has the first six bits of the
// first byte. It is letterContent for a file or directory, and "y" for an offer.
const letterContent = "w"

// OnPage returns the link that opens k on a web page with the URL page.
func (k Link) OnPage(page string) string {
	return page + "#" + strings.TrimPrefix(k.String(), linkScheme)
}

// CodeLink has the code of an offer, and the addresses of the peer that has the files.
type CodeLink struct {
	Code  Code
	Peers []peer.AddrInfo // that peer; may be empty
}

// OnPage returns the link that opens the offer on a web page with the URL page. The link has only the first four digits
// of the number, because earlier versions of the web page refuse others.
func (k CodeLink) OnPage(page string) string {
	k.Code.Number = k.Code.ShortNumber()
	b := []byte{linkPeers}
	for _, p := range k.Peers {
		b = appendPeer(b, p, true)
	}
	return page + "#" + k.Code.String() + "/" + encodeLinkWithChecksum(b)
}

// encodeLinkWithChecksum appends the checksum of a link's code, and encodes all of it.
func encodeLinkWithChecksum(b []byte) string {
	sum := sha256.Sum256(b)
	return base64.RawURLEncoding.EncodeToString(append(b, sum[:linkSumLen]...))
}

// ParseCodeLink reads the page link of an offer, or a code alone; see [ParseCode]. Like ParseWhat, it accepts links that a mail
// program or a chat has changed. The error is a [*CodeError].
func ParseCodeLink(text string) (CodeLink, error) {
	typed, encodedPeers := cutCodeLink(findPastedCode(text))
	code, err := ParseCode(typed)
	if err != nil || encodedPeers == "" {
		return CodeLink{Code: code}, err
	}
	peers, err := decodePeers(encodedPeers)
	if err != nil {
		return CodeLink{}, &CodeError{Reason: "the link is incomplete: copy it again, or type only the code in it, " + code.String()}
	}
	return CodeLink{code, replaceWebRTCWithQUIC(peers)}, nil
}

func decodePeers(encoded string) (peers []peer.AddrInfo, err error) {
	b, err := decodeAndVerifyLink(encoded, 1)
	if err != nil {
		return nil, err
	}
	if b[0] != linkPeers {
		return nil, errNewerLink
	}
	return readPeers(&linkReader{rest: b[1:]})
}

// cutCodeLink returns the code in the page link of an offer, and the part with the peers. If text is not such
// a link, it returns text unchanged.
func cutCodeLink(text string) (code, encodedPeers string) {
	fragment, ok := findPastedFragment(text)
	if !ok {
		return text, ""
	}
	code, encodedPeers, _ = strings.Cut(fragment, "/")
	if strings.HasPrefix(encodedPeers, letterContent) || !resemblesCode(code) {
		return text, ""
	}
	return code, encodedPeers
}

// parsePageLink reads the page link of a file or directory. ok is false if s is not such a link.
func parsePageLink(s string) (w What, ok bool, err error) {
	fragment, ok := findPastedFragment(s)
	if !ok || !strings.HasPrefix(fragment[strings.LastIndexByte(fragment, '/')+1:], letterContent) {
		return What{}, false, nil
	}
	w, err = parseShortLink(fragment)
	if err != nil {
		return What{}, true, fmt.Errorf("link: %w", err)
	}
	w.Peers = replaceWebRTCWithQUIC(w.Peers)
	return w, true, nil
}

// findPastedFragment returns the part after # of a web address, which may be pasted from a mail, a chat or the
// output of a command.
func findPastedFragment(s string) (string, bool) {
	if len(s) > linkMax || !strings.Contains(s, "://") {
		return "", false
	}
	s = withoutRunes(s, func(r rune) bool { return unicode.Is(unicode.Cf, r) })
	if before, after, ok := strings.Cut(strings.TrimSpace(s), " "); ok && before == "browser" { // the output of p2pshare send has this word before the link
		s = after
	}
	s = strings.Trim(unwrapRedirectLink(s), pastedAround)
	if !isWebAddress(s) {
		return "", false
	}
	s = withoutRunes(typeset.Replace(softBreak().ReplaceAllString(s, "")), func(r rune) bool { return unicode.IsSpace(r) || r == '>' })
	_, fragment, _ := strings.Cut(s, "#")
	if plain, err := url.PathUnescape(fragment); err == nil {
		fragment = plain
	}
	fragment = strings.TrimRightFunc(fragment, func(r rune) bool { return !isLinkRune(r) })
	return fragment, fragment != ""
}

func isWebAddress(s string) bool {
	scheme, _, ok := strings.Cut(s, "://")
	return ok && (strings.EqualFold(scheme, "https") || strings.EqualFold(scheme, "http"))
}

// replaceWebRTCWithQUIC replaces the webrtc-direct addresses, which only browsers dial, by QUIC addresses. A peer
// listens for both at the same UDP port.
func replaceWebRTCWithQUIC(peers []peer.AddrInfo) []peer.AddrInfo {
	for _, p := range peers {
		for i, a := range p.Addrs {
			if len(a) < 3 || a[2].Code() != ma.P_WEBRTC_DIRECT {
				continue
			}
			rest := a[3:]
			for len(rest) > 0 && rest[0].Code() == ma.P_CERTHASH {
				rest = rest[1:]
			}
			p.Addrs[i] = ma.Join(a[:2], ma.StringCast("/quic-v1"), rest)
		}
	}
	return peers
}
