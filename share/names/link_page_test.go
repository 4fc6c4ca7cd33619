package names

import (
	"net/url"
	"reflect"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestPastedPageLinks checks page links as they arrive from mails and chats.
func TestPastedPageLinks(t *testing.T) {
	const page = "https://share.example/"
	sender := peer.AddrInfo{ID: sharetest.ID(t, sharetest.Key(t, 7)), Addrs: []ma.Multiaddr{ma.StringCast("/ip4/192.0.2.7/tcp/4001")}}
	offer := CodeLink{Code{"3601", "social-frown-under"}, []peer.AddrInfo{sender}}
	file := Link{ID: content.Root([]byte("talk")), Name: "talk.mp4", Kind: KindFile, Peers: offer.Peers}
	read := func(link string) (any, error) {
		if LooksLikeCode(link) {
			return ParseCodeLink(link)
		}
		return ParseWhat(link)
	}
	for want, link := range map[any]string{&offer: offer.OnPage(page), &file: file.OnPage(page)} {
		plain, err := read(link)
		if err != nil {
			t.Fatal(err)
		}
		if k, ok := plain.(CodeLink); ok != (want == any(&offer)) || (ok && !reflect.DeepEqual(k, offer)) {
			t.Errorf("%s is read as %+v", link, plain)
		}
		middle := len(link) - 20
		for how, pasted := range map[string]string{
			"angle brackets": "<" + link + ">", "a full stop": link + ".", "a line of send": "browser   " + link + "\n",
			"a wrapped line": link[:middle] + "\r\n> " + link[middle:], "a soft break": link[:middle] + "=\r\n" + link[middle:],
			"other dashes": strings.ReplaceAll(link, "-", "\u2011"), "capitals": strings.Replace(link, "https", "HTTPS", 1),
			"a mail scanner":   "https://safelinks.example/?url=" + url.QueryEscape(link) + "&data=05",
			"an escaped slash": page + "#" + url.PathEscape(strings.TrimPrefix(link, page+"#")),
		} {
			if got, err := read(pasted); err != nil || !reflect.DeepEqual(got, plain) {
				t.Errorf("%s: %q is read as %+v, %v, want %+v", how, pasted, got, err, plain)
			}
		}
	}
	for _, other := range []string{"https://share.example/", "https://share.example/#", "https://share.example/#about", "http://192.0.2.7:4711/#Knw7qETvL998rYW7mNapiA"} {
		if w, err := ParseWhat(other); err == nil || LooksLikeCode(other) {
			t.Errorf("%s is read as %+v", other, w)
		}
	}
}

// TestPageLinksHaveQUICAddresses checks that peers which are not browsers get addresses that they can dial.
func TestPageLinksHaveQUICAddresses(t *testing.T) {
	const (
		udp    = "/ip4/192.0.2.7/udp/4001"
		webrtc = "/webrtc-direct/certhash/uEiAPAS7LsBVgWgbsi8R5ntxTTBcrkWvBXbwLuTAV9aUNhg"
	)
	relay := "/p2p/" + sharetest.ID(t, sharetest.Key(t, 8)).String() + "/p2p-circuit"
	sender := peer.AddrInfo{ID: sharetest.ID(t, sharetest.Key(t, 7)), Addrs: []ma.Multiaddr{ma.StringCast(udp + webrtc), ma.StringCast(udp + webrtc + relay)}}
	code := Code{"3601", "social-frown-under-ocean-pizza-wolf"}
	k, err := ParseCodeLink(CodeLink{code, []peer.AddrInfo{sender}}.OnPage("https://share.example/"))
	if err != nil || k.Code != code || len(k.Peers) != 1 {
		t.Fatalf("%+v, %v, want the code %s and one peer", k, err, code)
	}
	var got []string
	for _, a := range k.Peers[0].Addrs {
		got = append(got, a.String())
	}
	if want := []string{udp + "/quic-v1", udp + "/quic-v1" + relay}; !reflect.DeepEqual(got, want) {
		t.Errorf("the addresses are\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
