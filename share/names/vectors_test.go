package names

import (
	"encoding/hex"
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// vectorNames are the names in names.json, in display form or not yet in NFC.
var vectorNames = []string{
	"report.pdf", "Report.PDF", "straße.txt", "STRASSE.TXT", "STRAẞE.TXT", "ﬁle.txt", "file.txt",
	"p\u0430ypal.pdf", "paypal.pdf", "a b", " leading and trailing ", "...", ".profile", "a\"b", "<&>",
	"re\u0301sume\u0301", "r\u00e9sum\u00e9", "RÉSUMÉ", "Ｆｕｌｌ　Ｗｉｄｔｈ", "ｶﾞｷﾞ", "ガギ", "\u1112\u1161\u11ab\u1100\u1173\u11af", "한글",
	"İstanbul", "istanbul", "ıstanbul", "ΣΊΣΥΦΟΣ", "σίσυφος", "ᾼ", "\u03b1\u0345", "\u01f0", "J\u030c", "\u0390", "\u0149", "ﬃ", "ſ", "K", "Å", "Ω",
	"ᎠᎡᏰ", "ꭰꭱᏸ", "Ⴀ", "ⴀ", "Ა", "ა", "𐐀", "𐐨", "Ⅷ", "①½", "x²", "…", "℡", "㎏", "ﷺ",
	"a\u034fb", "soft\u00adhyphen", "👩\u200d💻", "☺\ufe0f", "نامه\u200cها", "\ufeffbom", "a\u180eb", "a\u115fb", "\u0600a", "\ufff9a",
	"q\u0307\u0323", "q\u0323\u0307", "\u0344", "\u0345\u0301", "e" + strings.Repeat("\u0301\u0323", 20), "\u1fbc\u0323\u0301", "\u1fb3\u0323\u0301", "१२३", "กำ", "\u0e4d\u0e32", "\U0001d400\U0001d7ce",
}

// TestNameVectors fails if lookup forms or keys change, because then other versions can't find the shares.
// cli/manual/protocols.md describes them.
func TestNameVectors(t *testing.T) {
	type name struct {
		Name   string   `json:"name"`
		Lookup string   `json:"lookup"`
		Key    string   `json:"key"`
		CID    string   `json:"cid"`
		Words  []string `json:"words"`
	}
	type word struct {
		Word string `json:"word"`
		Key  string `json:"key"`
	}
	type pair struct {
		Words []string `json:"words"`
		Key   string   `json:"key"`
	}
	type code struct {
		Code       string  `json:"code"`
		Key        string  `json:"key"`
		Rendezvous string  `json:"rendezvous"`
		Receiver   peer.ID `json:"receiver"`
		Sender     peer.ID `json:"sender"`
		Token      string  `json:"token"`
	}
	type bad struct {
		Name string `json:"name"`
		Why  string `json:"why"`
	}
	vectors := struct {
		About string `json:"about"`
		Names []name `json:"names"`
		Words []word `json:"words"`
		Pairs []pair `json:"pairs"`
		Codes []code `json:"codes"`
		Bad   []bad  `json:"bad"`
	}{
		About: "Names, which NFC comes first to, with their lookup forms, keys and words; and the keys of words, of pairs of words and of codes, with the rendezvous key and a token of a code.",
		Bad: []bad{
			{"", "empty"}, {".", "a reference to a directory"}, {"..", "a reference to a directory"},
			{"a/b", "a slash"}, {`a\b`, "a backslash"}, {"a\x00", "a control character"}, {"a\u009b", "a control character"},
			{"a\u202efdp.exe", "it changes the direction of text"}, {"a\u2028", "a line separator"}, {"a\ue000", "a private use character"},
			{strings.Repeat("é", 128), "256 bytes"}, {"\u200d\ufe0f", "nothing of it is seen"},
		},
	}
	for _, s := range append(vectorNames, "Annual_Report-2024 (final).PDF", "東京タワーmap.jpg", "ไทย", "\u0323a!") {
		n, err := ParseName(s)
		if err != nil {
			t.Fatal(err)
		}
		if form, err := LookupForm(s); form != n.Lookup() || err != nil {
			t.Errorf("LookupForm(%+q) = %+q, %v, and that of its NFC is %+q", s, form, err, n.Lookup())
		}
		vectors.Names = append(vectors.Names, name{s, n.Lookup(), hex.EncodeToString(n.Key()), KeyCID(n.Key()), append([]string{}, Words(n)...)})
	}
	for _, w := range []string{"report", "résumé", "東京"} {
		vectors.Words = append(vectors.Words, word{w, hex.EncodeToString(WordKey(w))})
	}
	for _, p := range []WordPair{PairOf("annual", "report"), PairOf("report", "2024")} {
		vectors.Pairs = append(vectors.Pairs, pair{p[:], hex.EncodeToString(p.Key())})
	}
	c, err := ParseCode("4821-guitar-river-lamp")
	if err != nil {
		t.Fatal(err)
	}
	receiver := sharetest.ID(t, sharetest.Key(t, 1))
	sender := sharetest.ID(t, sharetest.Key(t, 2))
	r := c.Rendezvous()
	vectors.Codes = []code{{c.String(), hex.EncodeToString(c.Key()), hex.EncodeToString(r.Key), receiver, sender, r.Token(receiver, sender)}}
	sharetest.Vectors(t, "names.json", vectors)
	for _, b := range vectors.Bad {
		if n, err := ParseName(b.Name); !errors.Is(err, ErrBadName) {
			t.Errorf("%s: ParseName(%q) = %q, %v, want it refused", b.Why, b.Name, n, err)
		}
	}
}

// TestLinkVectors fails if the format of links changes, because users have shared links already.
func TestLinkVectors(t *testing.T) {
	type at struct {
		ID    peer.ID  `json:"id"`
		Addrs []string `json:"addrs"`
	}
	type link struct {
		Link  string     `json:"link"`
		ID    content.ID `json:"id"`
		Name  Name       `json:"name,omitempty"`
		Kind  Kind       `json:"kind"`
		Peers []at       `json:"peers,omitempty"`
	}
	type offer struct {
		Link  string `json:"link"`
		Code  string `json:"code"`
		Peers []at   `json:"peers,omitempty"`
	}
	type bad struct {
		Link string `json:"link"`
		Why  string `json:"why"`
	}
	one := sharetest.ID(t, sharetest.Key(t, 7))
	relay := sharetest.ID(t, sharetest.Key(t, 8))
	id := content.Root([]byte("hello"))
	made := func(name Name, kind Kind, addrs ...string) link {
		k := Link{ID: id, Name: name, Kind: kind}
		l := link{ID: id, Name: name, Kind: kind}
		if len(addrs) > 0 {
			p := peer.AddrInfo{ID: one}
			for _, a := range addrs {
				p.Addrs = append(p.Addrs, ma.StringCast(a))
			}
			k.Peers = []peer.AddrInfo{p}
			l.Peers = []at{{one, addrs}}
		}
		l.Link = k.String()
		return l
	}
	const page = "https://share.example/"
	code := Code{Number: "3601", Words: "social-frown-under"}
	offered := func(addrs ...string) offer {
		k := CodeLink{Code: code}
		o := offer{Code: code.String()}
		if len(addrs) > 0 {
			k.Peers = []peer.AddrInfo{{ID: one}}
			o.Peers = []at{{one, addrs}}
			for _, a := range addrs {
				k.Peers[0].Addrs = append(k.Peers[0].Addrs, ma.StringCast(a))
			}
		}
		o.Link = k.OnPage(page)
		return o
	}
	// coded returns a link with the given bytes and a correct checksum.
	coded := func(b ...byte) string { return linkScheme + encodeLinkWithChecksum(b) }
	plain := made("talk.mp4", KindFile).Link
	direct := "/udp/4001/webrtc-direct/certhash/uEiAPAS7LsBVgWgbsi8R5ntxTTBcrkWvBXbwLuTAV9aUNhg"
	onPage := made("talk.mp4", KindFile, "/ip4/192.0.2.7"+direct)
	onPage.Link = strings.Replace(onPage.Link, linkScheme, page+"#", 1)
	whole := offered("/ip4/192.0.2.7"+direct, "/ip4/198.51.100.1"+direct+"/p2p/"+relay.String()+"/p2p-circuit")
	vectors := struct {
		About     string  `json:"about"`
		Good      []link  `json:"good"`
		Bad       []bad   `json:"bad"`
		Offers    []offer `json:"offers"`
		BadOffers []bad   `json:"bad_offers"`
	}{
		About: "Links, and what they say; and the page links of offers.",
		Good: []link{
			made("", KindFile),
			made("talk.mp4", KindFile, "/ip4/192.0.2.7/tcp/4001", "/ip4/192.0.2.7/udp/4001/quic-v1"),
			made("f\u00eate 2026", KindDir, "/ip6/2001:db8::7/tcp/4001", "/dns4/host.example/tcp/4001"),
			made("talk.mp4", KindFile, "/ip4/198.51.100.1/tcp/4001/p2p/"+relay.String()+"/p2p-circuit"),
			{Link: "p2pshare:" + id.String() + "?name=talk.mp4&kind=file&peer=/ip4/192.0.2.7/tcp/4001/p2p/" + one.String(), ID: id, Name: "talk.mp4", Kind: KindFile, Peers: []at{{one, []string{"/ip4/192.0.2.7/tcp/4001"}}}},
			onPage,
		},
		Bad: []bad{
			{plain[:len(plain)-3], "a piece is missing"},
			{strings.Replace(plain, "/w", "/x", 1), "a letter was changed"},
			{coded(append([]byte{0xe0}, id[:]...)...), "a later version"},
			{coded(append([]byte{0xc0}, id[:31]...)...), "an ID that is too short"},
			{coded(append(append([]byte{0xc2}, id[:]...), 3, 'a', '/', 'b')...), "a name that is none"},
			{coded(append(append([]byte{0xc0}, id[:]...), 1)...), "a peer without its key"},
			{coded(append(append(append([]byte{0xc0}, id[:]...), 1), append([]byte(one)[6:], 9)...)...), "an unknown kind of address"},
			{onPage.Link[:len(onPage.Link)-3], "a piece of a page link is missing"},
		},
		Offers: []offer{offered(), offered("/ip6/2001:db8::7" + direct), whole},
		BadOffers: []bad{
			{whole.Link[:len(whole.Link)-3], "a piece is missing"},
			{strings.Replace(whole.Link, "frown", "frwon", 1), "a word that is none"},
			{page + "#" + code.String() + "/" + encodeLinkWithChecksum([]byte{0xc9}), "a later version"},
			{page + "#" + code.String() + "/" + encodeLinkWithChecksum([]byte{0xc8, 1}), "a peer without its key"},
		},
	}
	sharetest.Vectors(t, "links.json", vectors)
	// peersOf returns the peers in a link. For a page link, it restores the addresses that
	// replaceWebRTCWithQUIC has replaced.
	peersOf := func(link string, peers []peer.AddrInfo) (found []at) {
		for _, p := range peers {
			here := at{ID: p.ID}
			for _, a := range p.Addrs {
				text := a.String()
				if strings.HasPrefix(link, page) {
					text = strings.Replace(text, "/udp/4001/quic-v1", direct, 1)
				}
				here.Addrs = append(here.Addrs, text)
			}
			found = append(found, here)
		}
		return found
	}
	for _, v := range vectors.Good {
		w, err := ParseWhat(v.Link)
		got := link{Link: v.Link, ID: w.ID, Name: w.Name, Kind: w.Kind, Peers: peersOf(v.Link, w.Peers)}
		if err != nil || !reflect.DeepEqual(got, v) {
			t.Errorf("%s is read as %+v, %v, want %+v", v.Link, got, err, v)
		}
	}
	for _, v := range vectors.Bad {
		if w, err := ParseWhat(v.Link); err == nil {
			t.Errorf("%s: %s is read as %+v", v.Why, v.Link, w)
		}
	}
	for _, v := range vectors.Offers {
		k, err := ParseCodeLink(v.Link)
		if got := (offer{v.Link, k.Code.String(), peersOf(v.Link, k.Peers)}); err != nil || !reflect.DeepEqual(got, v) {
			t.Errorf("%s is read as %+v, %v, want %+v", v.Link, got, err, v)
		}
	}
	for _, v := range vectors.BadOffers {
		if k, err := ParseCodeLink(v.Link); !errors.Is(err, ErrBadCode) {
			t.Errorf("%s: %s is read as %+v, %v", v.Why, v.Link, k, err)
		}
		if !LooksLikeCode(v.Link) {
			t.Errorf("%s: %s would be looked up as a name, which reveals the code", v.Why, v.Link)
		}
	}
}
