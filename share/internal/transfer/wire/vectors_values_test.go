package wire_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestVectorsOfDHTValues(t *testing.T) {
	t.Parallel()
	type good struct {
		Value     string `json:"value"`
		Seq       int64  `json:"seq"`
		Withdrawn bool   `json:"withdrawn,omitempty"`
	}
	type bad struct {
		Value string `json:"value"`
		Why   string `json:"why"`
	}
	key := sharetest.Key(t, 7)
	m := vectorsManifest(t)
	now := vectorsNow
	other := m
	other.Name = "talk.mp3"
	withdrawal, err := manifest.Withdraw(m, key, now)
	if err != nil {
		t.Fatal(err)
	}
	body := string(withdrawal.Content)
	value := signed(t, node.KindManifest, contentOf(t, m))
	run := m
	run.Expires = now.Add(-25 * time.Hour)
	run.Issued = run.Expires.Add(-time.Hour)
	vectors := struct {
		About string    `json:"about"`
		Now   time.Time `json:"now"`
		signer
		Name names.Name `json:"name"`
		Key  string     `json:"key"`
		Good []good     `json:"good"`
		Bad  []bad      `json:"bad"`
	}{
		About:  "Values of the DHTs under one key, as they are at the time now, signed by the Ed25519 key with this seed: each good one ends those before it, and bad ones must not be taken.",
		Now:    now,
		signer: newSigner(t),
		Name:   m.Name,
		Key:    manifest.Key(m.Publisher, m.Name.Digest()),
		Good:   []good{{value, m.Seq, false}, {string(withdrawal.Encode()), m.Seq + 1, true}},
		Bad: []bad{
			{strings.Replace(value, `,"content"`, `, "content"`, 1), "white space"},
			{signed(t, node.KindManifest, contentOf(t, other)), "of another name than its key"},
			{signed(t, node.KindManifest, contentOf(t, run)), "it has run out"},
			{signed(t, node.KindManifest, body), "a withdrawal, signed as a manifest"},
			{signed(t, node.KindName, strings.Replace(body, `"withdrawn":true`, `"withdrawn":false`, 1)), "it withdraws nothing"},
		},
	}
	sharetest.Vectors(t, "dht-values.json", vectors)
	for i, v := range vectors.Good {
		w, err := manifest.OpenRecord(m.Publisher, m.Name.Digest(), []byte(v.Value), now)
		if err != nil || w.Manifest.Seq != v.Seq || w.Withdrawn != v.Withdrawn || (i > 0 && v.Seq <= vectors.Good[i-1].Seq) {
			t.Errorf("%s: seq %d, withdrawn %v, %v", v.Value, w.Manifest.Seq, w.Withdrawn, err)
		}
	}
	for _, v := range vectors.Bad {
		if _, err := manifest.OpenRecord(m.Publisher, m.Name.Digest(), []byte(v.Value), now); err == nil {
			t.Errorf("%s: it was taken", v.Why)
		}
	}
}

// TestVectorsOfAttributes has the times and modes of a directory, to which attrs in a manifest refers.
func TestVectorsOfAttributes(t *testing.T) {
	t.Parallel()
	type line struct {
		Path names.Path `json:"path"`
		Time time.Time  `json:"time"`
		Mode string     `json:"mode"` // in octal
	}
	type bad struct {
		Attributes string `json:"attributes"`
		Why        string `json:"why"`
	}
	const one = `{"path":"a","mtime":1767323045678000000,"mode":420}` + "\n"
	vectors := struct {
		About      string `json:"about"`
		Attributes string `json:"attributes"`
		Lines      []line `json:"lines"`
		Bad        []bad  `json:"bad"`
	}{
		About: "The attributes of a directory, the times and modes that their lines stand for (a directory has no time), and attributes that must be refused.",
		Attributes: `{"path":"..p2p-part","mtime":0,"mode":448}` + "\n" + one +
			`{"path":"b \"x\"","mtime":1000000000,"mode":493}` + "\n" +
			`{"path":"photo of 1965.jpg","mtime":142000001,"mode":292}` + "\n" +
			`{"path":"z","mtime":7258118399999999998,"mode":511}` + "\n",
		Bad: []bad{
			{strings.Replace(one, ",", ", ", 1), "white space"},
			{strings.TrimSuffix(one, "\n"), "no line feed at the end"},
			{one + one, "a path twice"},
			{strings.Replace(one, "420", "2541", 1), "more than permission bits"},
			{strings.Replace(one, "1767323045678000000", "7258118400000000000", 1), "a time beyond what can be written"},
			{strings.Replace(one, "1767323045678000000", "-1", 1), "a time below 0"},
		},
	}
	for a, err := range disk.ReadAttrs(strings.NewReader(vectors.Attributes)) {
		if err != nil {
			t.Fatal(err)
		}
		vectors.Lines = append(vectors.Lines, line{a.Path, a.Time().UTC(), fmt.Sprintf("%o", a.Mode)})
	}
	sharetest.Vectors(t, "attributes.json", vectors)
	for _, b := range vectors.Bad {
		var err error
		for _, err = range disk.ReadAttrs(strings.NewReader(b.Attributes)) {
		}
		if err == nil {
			t.Errorf("%s: they were taken", b.Why)
		}
	}
}
