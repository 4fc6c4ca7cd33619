package offer

import (
	"bufio"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestVectorsOfOffers ensures that the messages of /p2pshare/offer/1 do not change, and that invalid offers
// are refused.
func TestVectorsOfOffers(t *testing.T) {
	type bad struct {
		Offer string `json:"offer"`
		Why   string `json:"why"`
	}
	text := func(v any) string {
		b, err := json.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	film := report.OfferItem{Name: "talk.mp4", Kind: names.KindFile, Size: 5}
	photos := report.OfferItem{Name: "photos", Kind: names.KindDir, Size: 0}
	given := film
	given.ID = content.Root([]byte("hello"))
	whole := head{ID: "k3v9", Alias: "ann's laptop", Text: "look", Life: 3600, Count: 2, Size: 5, Items: []report.OfferItem{film, photos}}
	changed := func(why string, change func(*head)) bad {
		h := whole
		change(&h)
		return bad{text(h), why}
	}
	vectors := struct {
		About    string     `json:"about"`
		Talks    [][]string `json:"talks"`
		Sealed   [][]string `json:"sealed"`
		Requests []string   `json:"requests"`
		Bad      []bad      `json:"bad"`
	}{
		About: "Lines of /p2pshare/offer/1, without their line feeds: of each talk the first is the question, and the others are its answer. A bad offer is answered with an error. The talks in sealed are those between the sender of a sealed offer and its holder. The requests are last lines of /p2pshare/code/1.",
		Requests: []string{
			text(message{Offer: &head{ID: "k3v9", Alias: "ann's laptop", Text: "This code is for sending files.", Life: 3600, Receive: true, Max: 1000}}),
			text(message{Offer: &head{ID: "k3v9", Life: 3600, Receive: true}}),
		},
		Talks: [][]string{
			{text(message{Op: opOffer, Offer: &whole}), text(message{Alias: "bob", State: report.OfferWaiting})},
			{text(message{Op: opOffer, Offer: &head{ID: "0", Text: "only a text", Life: 0.5}}), text(message{State: report.OfferDelivered})},
			{text(message{Op: opTake, ID: "k3v9", Alias: "bob"}), text(message{Item: &given}), text(message{Item: &photos}), text(message{End: true})},
			{text(message{Op: opTell, ID: "k3v9", State: report.OfferDelivered}), text(message{End: true})},
			{text(message{Op: opWatch, ID: "k3v9", Alias: "bob"}), text(message{State: report.OfferAccepted}), text(message{State: report.OfferEnded})},
			{text(message{Op: opTake, ID: "none"}), text(message{Error: "there is no such offer"})},
		},
		Sealed: [][]string{
			{text(message{Op: opLeave}), text(message{Room: 2_000_000_000})},
			{text(message{Op: opLeave, Offer: &head{ID: "k3v9", Alias: "ann's laptop", Life: 3600, Count: 1, Size: 4112, Items: []report.OfferItem{{Name: "1", Kind: names.KindFile, Size: 4112}}, Sealed: "dHdlbHZlIGJ5dGVz"},
				Number: "4821", Verifier: strings.Repeat("3a", 32), Receivers: 1}), text(message{State: report.OfferAccepted})},
			{text(message{Op: opLeave, Offer: &head{ID: "0", Life: 3600, Sealed: "dHdlbHZlIGJ5dGVz"}, Number: "4821", Verifier: strings.Repeat("3a", 32), Receivers: 1}), text(message{Error: errorNumber})},
		},
		Bad: []bad{
			changed("no ID", func(h *head) { h.ID = "" }),
			changed("an ID with capitals", func(h *head) { h.ID = "K3V9" }),
			changed("it stands for no time", func(h *head) { h.Life = 0 }),
			changed("it stands for more than a year", func(h *head) { h.Life = 367 * 24 * 3600 }),
			changed("more things than are named, of which 20 are", func(h *head) { h.Count = 3 }),
			changed("a size below 0", func(h *head) { h.Size = -1 }),
			changed("nothing is in it", func(h *head) { h.Count, h.Size, h.Items, h.Text = 0, 0, nil, "" }),
			changed("a name with a slash", func(h *head) { h.Items = []report.OfferItem{{Name: "../a", Kind: names.KindFile}, photos} }),
			changed("an alias of 65 bytes", func(h *head) { h.Alias = strings.Repeat("a", 65) }),
		},
	}
	sharetest.Vectors(t, "offers.json", vectors)
	read := func(line string) message {
		t.Helper()
		m, err := readMessage(bufio.NewReader(strings.NewReader(line + "\n")))
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		return m
	}
	for _, talk := range append(slices.Concat(vectors.Talks, vectors.Sealed), vectors.Requests) {
		for _, line := range talk {
			m := read(line)
			if again := text(m); again != line {
				t.Errorf("%s is read as %s", line, again)
			}
			if m.Offer == nil {
				continue
			}
			if _, err := m.Offer.parseOffer(); err != nil {
				t.Errorf("%s: %v", line, err)
			}
		}
	}
	vectors.Bad = append(vectors.Bad, changed("it asks for files and has some", func(h *head) { h.Receive = true }),
		changed("it is sealed and has a plain text", func(h *head) { h.Sealed = "dHdlbHZlIGJ5dGVz" }))
	for _, b := range vectors.Bad {
		if _, err := read(`{"op":"offer","offer":` + b.Offer + `}`).Offer.parseOffer(); err == nil {
			t.Errorf("%s: it was taken", b.Why)
		}
	}
}
