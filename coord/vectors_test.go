package coord

import (
	"bytes"
	"crypto/ed25519"
	"encoding/json"
	"flag"
	"os"
	"reflect"
	"testing"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/node/kit/strictjson"
	"github.com/p2pshare/p2pshare/share/content"
)

var updateVectors = flag.Bool("update", false, "write this package's file of cli/manual/vectors anew")

// TestVectorsOfGroups checks the exact messages between a reader and a member, which
// cli/manual/protocols-offers.md describes.
func TestVectorsOfGroups(t *testing.T) {
	key, err := crypto.UnmarshalEd25519PrivateKey(ed25519.NewKeyFromSeed(bytes.Repeat([]byte{7}, 32)))
	if err != nil {
		t.Fatal(err)
	}
	id, err := peer.IDFromPrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	at := ma.StringCast("/ip4/10.77.0.1/tcp/28704")
	member := Peer(id.String())
	talk := content.Root([]byte("talk"))
	group := GroupID(content.Root([]byte("office")))
	binding := Binding{Name: "Talk.mp4", ID: talk, Kind: KindFile, Size: 4, By: member, At: 1797751230907, Index: 5}
	pin := Pin{ID: talk, Kind: KindFile, Size: 4, Replicas: 3, By: member, Index: 5, Names: []string{"Talk.mp4"}, Wanted: 3,
		Source: &Source{Peer: member, Addrs: []string{at.String()}}, Copies: []Peer{member}}

	type talking struct {
		Asks    string   `json:"asks"`
		Answers []string `json:"answers"` // any of them is correct
	}
	line := func(v any) string {
		text, err := json.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		read := reflect.New(reflect.TypeOf(v))
		if err := strictjson.Decode(text, read.Interface()); err != nil || !reflect.DeepEqual(read.Elem().Interface(), v) {
			t.Errorf("%s is read as %+v, %v", text, read.Elem(), err)
		}
		return string(text)
	}
	asked := func(q wire.Request, answers ...wire.Answer) talking {
		q.Tag = 1
		k := talking{Asks: line(q)}
		for _, a := range answers {
			a.Tag = 1
			k.Answers = append(k.Answers, line(a))
		}
		return k
	}
	link := Link{Group: group, Epoch: 1, Name: "office", Members: []peer.AddrInfo{{ID: id, Addrs: []ma.Multiaddr{at}}}}
	if got, err := ParseLink(link.String()); err != nil || !reflect.DeepEqual(got, link) {
		t.Errorf("the link is read as %+v, %v", got, err)
	}
	vectors := struct {
		About    string    `json:"about"`
		Link     string    `json:"link"`
		Opening  talking   `json:"opening"`
		Requests []talking `json:"requests"`
	}{
		About: "Lines of /p2pshare/group/1, without their line feeds, as a reader and a member of a group say them. Each answer is one of those that there may be.",
		Link:  link.String(),
		Opening: talking{line(wire.Opening{Group: group, Epoch: 1}), []string{
			line(wire.Admission{OK: true, Epoch: 1, Nonce: wire.Nonce{15: 1}, Led: wire.LedYes}),
			line(wire.Admission{Error: RefusedStranger, Epoch: 1, Message: "no role"}),
		}},
		Requests: []talking{
			asked(wire.Request{Op: wire.OpResolve, Lookup: "talk.mp4"},
				wire.Answer{Index: 7, Binding: &binding, Pin: &pin}, wire.Answer{Error: wire.WordNotFound, Message: "no such name", Index: 7},
				wire.Answer{Error: wire.WordNotLeader, Leader: member, Addrs: []string{at.String()}}),
			asked(wire.Request{Op: wire.OpResolve, Lookup: "talk.mp4", Read: wire.ReadStale}, wire.Answer{Index: 7, Age: 1200, Stale: true, Binding: &binding, Pin: &pin}),
			asked(wire.Request{Op: wire.OpPins, Limit: 1}, wire.Answer{Index: 7, Pins: []Pin{pin}, More: true}),
			asked(wire.Request{Op: wire.OpPins, ID: &talk, Limit: 1}, wire.Answer{Index: 7}),
			asked(wire.Request{Op: wire.OpPins, IDs: []content.ID{talk}}, wire.Answer{Index: 7, Pins: []Pin{pin}}),
			asked(wire.Request{Op: wire.OpMembers}, wire.Answer{Index: 7, Members: []Member{{Peer: member, Vote: Voter, Roles: RoleAdmin | RoleWriter, Capacity: 1 << 30, Addrs: []string{at.String()}, By: member, Index: 1}}}),
			asked(wire.Request{Op: wire.OpLog, After: 4}, wire.Answer{Index: 7, Changes: []pinset.Change{{Index: 5, At: 1797751230907, By: member, Op: report.OpPin, Subject: "Talk.mp4"}}}),
			asked(wire.Request{Op: wire.OpHolding, IDs: []content.ID{talk}}, wire.Answer{Holding: []Holding{{Done: 4, Verified: 1797751231907}}}),
		},
	}
	var text bytes.Buffer
	out := json.NewEncoder(&text)
	out.SetEscapeHTML(false)
	out.SetIndent("", " ")
	if err := out.Encode(vectors); err != nil {
		t.Fatal(err)
	}
	const file = "../cli/manual/vectors/group.json"
	if *updateVectors {
		if err := os.WriteFile(file, text.Bytes(), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	if before, err := os.ReadFile(file); err != nil || !bytes.Equal(before, text.Bytes()) {
		t.Errorf("%s is not what the code says now (%v):\n%s", file, err, &text)
	}
}
