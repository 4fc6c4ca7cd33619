package names

import (
	"reflect"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// pastedForms returns text as it looks after it was pasted from a mail, a chat or a document.
func pastedForms(text string) map[string]string {
	middle := len(text) / 2
	a, b := text[:middle], text[middle:]
	return map[string]string{
		"straight quotes": `"` + text + `"`, "typographic quotes": "“" + text + "”", "German quotes": "„" + text + "“.",
		"single quotes": "'" + text + "'", "angle brackets": "<" + text + ">", "back-quotes": "`" + text + "`",
		"a full stop": text + ".", "a bracket in a sentence": "(" + text + "),", "a non-breaking space": text + "\u00a0",
		"a byte order mark": ByteOrderMark + text + "\r\n", "a space of no width": a + "\u200b" + b,
		"a line break": a + "\n" + b, "a quoted reply": a + "\r\n> " + b, "a soft line break": a + "=\r\n" + b,
	}
}

func TestPastedIDs(t *testing.T) {
	id := content.Root([]byte("talk"))
	for _, text := range []string{id.String(), id.Hex(), id.CID(), strings.ToUpper(id.String()), strings.ToUpper(id.Hex())} {
		forms := pastedForms(text)
		forms["plain"] = text
		for how, pasted := range forms {
			if got, err := ParseWhat(pasted); err != nil || got.ID != id || got.Name != "" {
				t.Errorf("%s: %q is %+v, %v, want %s", how, pasted, got, err, id)
			}
		}
	}
	for _, name := range []string{`"talk".mp4`, "“talk”", "B3: a song.mp3", "B3:add", "(9f3c21ab).", `"c#"`, id.Hex() + ".mp4", "<b>"} {
		if got, err := ParseWhat(name); err != nil || string(got.Name) != name {
			t.Errorf("the name %q is %+v, %v", name, got, err)
		}
	}
}

func TestPastedPeers(t *testing.T) {
	ann := sharetest.ID(t, sharetest.Key(t, 7))
	for how, pasted := range pastedForms(ann.String()) {
		if got, err := ParsePeerID(pasted); err != nil || got != ann {
			t.Errorf("%s: %q is the peer %s, %v", how, pasted, got, err)
		}
		if _, err := DecodePeerID(pasted); err == nil {
			t.Errorf("%s: DecodePeerID accepts %q", how, pasted)
		}
	}
	for how, pasted := range pastedForms("/ip4/192.0.2.7/tcp/4001/p2p/" + ann.String()) {
		if got, err := ParsePeer(pasted); err != nil || got.ID != ann || len(got.Addrs) != 1 {
			t.Errorf("%s: %q is the address %v, %v", how, pasted, got, err)
		}
	}
	for _, pasted := range []string{"“[2001:db8::7]:4001”", " [2001:db8::7]:4001\n"} {
		if got, err := ParsePeer(pasted); err != nil || len(got.Addrs) != 1 {
			t.Errorf("%q is the address %v, %v", pasted, got, err)
		}
	}
}

func TestPastedNamesOfPublishers(t *testing.T) {
	for _, text := range []string{"ann/talk.mp4", "@office/talk.mp4", "talk.mp4#9f3c21ab", sharetest.ID(t, sharetest.Key(t, 7)).String() + "/talk.mp4"} {
		want, err := ParseWhat(text)
		if err != nil {
			t.Fatal(err)
		}
		for _, pasted := range []string{`"` + text + `"`, "“" + text + "”.", "<" + text + ">", "'" + text + "'\n"} {
			if got, err := ParseWhat(pasted); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%q is %+v, %v, want %+v", pasted, got, err, want)
			}
		}
	}
}

// TestEverythingIsFoundInTheSameWrappers pastes codes, links and invitations as chats and our own output show them.
func TestEverythingIsFoundInTheSameWrappers(t *testing.T) {
	code := Code{Number: "4821", Words: "guitar-river-lamp"}
	peers := []peer.AddrInfo{{ID: sharetest.ID(t, sharetest.Key(t, 7))}}
	link := Link{ID: content.Root([]byte("talk")), Name: "talk.mp4", Kind: KindFile}
	const invitation = "p2pshare-invite-eyJ2Ijox_"
	for _, form := range []string{"*X*", "**X**.", "_X_", "__X__,", "~X~", "`X`", "[here](X)", "[X](X)", "“X”", "p2pshare get X", "$ p2pshare get 'X'",
		"get it    p2pshare --bootstrap /ip4/192.0.2.7/tcp/4001 get X --force", "join      p2pshare sync X ~/notes", "Here it is: *X*, have fun!"} {
		paste := func(text string) string { return strings.ReplaceAll(form, "X", text) }
		for text, peerCount := range map[string]int{code.String(): 0, CodeLink{code, peers}.OnPage("https://share.example/"): 1} {
			if got, err := ParseCodeLink(paste(text)); err != nil || got.Code != code || len(got.Peers) != peerCount || !LooksLikeCode(paste(text)) {
				t.Errorf("%q is the code %v, %v", paste(text), got, err)
			}
		}
		for _, text := range []string{link.String(), link.OnPage("https://share.example/"), link.ID.String()} {
			if got, err := ParseWhat(paste(text)); err != nil || got.ID != link.ID || LooksLikeCode(paste(text)) {
				t.Errorf("%q is %+v, %v", paste(text), got, err)
			}
		}
		if got := PastedWord(paste(invitation), "p2pshare-invite-"); got != invitation {
			t.Errorf("%q is the invitation %q", paste(invitation), got)
		}
	}
	if mistyped := "p2pshare sync 4821-guitr-river-lamp ~/notes"; !LooksLikeCode(mistyped) {
		t.Errorf("%q would be looked up as a name", mistyped)
	}
}

func TestNamesAreReadAsTheyArePrinted(t *testing.T) {
	for text, want := range map[string]What{
		"photos/": {Name: "photos"}, "ann/photos/": {Name: "photos", Petname: "ann"}, Escape("کتاب\u200cها"): {Name: "کتاب\u200cها"},
		"p2pshare get talk.mp4 --bootstrap 192.0.2.7:4001": {Name: "talk.mp4"},
		"p2pshare --bootstrap 192.0.2.7:4001 get talk.mp4": {Name: "talk.mp4"},
		"p2pshare get talk.mp4":                            {Name: "talk.mp4"}, `p2pshare get 'ann'\''s talk'`: {Name: "ann's talk"}, "\u200fשלום\u200e.txt": {Name: "שלום.txt"},
	} {
		if got, err := ParseWhat(text); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q is %+v, %v, want %+v", text, got, err, want)
		}
	}
	for _, text := range []string{"\u200f.p2pignore", "\u200f", "a\u202eb", `a\u0041`, "./"} {
		if got, err := ParseWhat(text); err == nil {
			t.Errorf("%q is %+v, want an error", text, got)
		}
	}
}
