package access

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

var unlisted = report.Scope{Unlisted: true}

// newSwarmFixture returns rules for which groupMember is in a group that pins everything, and syncs the folder "f".
func newSwarmFixture(t *testing.T, n *node.Node) fixture {
	f := newFixture(t, n)
	f.FindPinGroup = func(p peer.ID, _ content.ID) (string, bool) { return "team", p == groupMember.ID }
	f.FindSyncedDir = func(id string) (string, bool) { return "synced", id == "f" }
	f.Synced = func(_ string, p peer.ID) bool { return p == groupMember.ID }
	f.IsBlocked = func(content.ID) bool { return false }
	f.Offered = func(string, string, peer.ID) bool { return true }
	return f
}

// addNamed stores r as a file with this name and content.
func (f fixture) addNamed(r catalog.Record, name names.Name, id content.ID) {
	path := "/" + string(name)
	r.Name = name
	r.Kind = names.KindFile
	r.ID = id
	r.Size = 4
	r.Path = filepath.FromSlash(path)
	f.must(f.Catalog.Finish(&r, hashedFile(path, id)))
}

func (f fixture) findSwarmByName(name names.Name, from Asker) string {
	key, _ := f.FindSwarm(wire.NewShareRef(from.ID, fileID, name), from)
	return key
}

func TestWhoMayMeetInASwarm(t *testing.T) {
	t.Parallel()
	n := offlineNode(t, node.Config{})
	record := func(r catalog.Record) func(fixture) { return func(f fixture) { f.addDir(r) } }
	shared := func(scope report.Scope) func(fixture) { return record(ownShare(scope)) }
	owned := func(owner report.Owner) func(fixture) {
		r := ownShare(forAll)
		r.Owner = owner
		return record(r)
	}
	replica := func(r catalog.ReplicaRecord) func(fixture) {
		r.Kind = names.KindDir
		return func(f fixture) { f.must(f.Catalog.Replicas.Put(dirID, r)) }
	}
	blocked := func(f fixture) {
		f.addDir(ownShare(forAll))
		f.IsBlocked = func(id content.ID) bool { return id == dirID }
	}
	withheld := func(f fixture) {
		f.addDir(catalog.Record{})
		f.addFile("/dir/sub/file", forBob)
	}
	ref := func(id content.ID, name names.Name) func(peer.ID) wire.ShareRef {
		return func(p peer.ID) wire.ShareRef { return wire.NewShareRef(p, id, name) }
	}
	fixed := func(r wire.ShareRef) func(peer.ID) wire.ShareRef { return func(peer.ID) wire.ShareRef { return r } }
	asPin := func(p peer.ID) wire.ShareRef { return wire.NewPinRef(p, dirID) }
	byName := ref(dirID, "dir")
	byID := ref(dirID, "")
	public := shared(forAll)
	complete := replica(catalog.ReplicaRecord{Stage: catalog.ReplicaComplete})
	inArea := shared(report.Scope{Bounds: report.Bounds{Area: report.Area{Networks: homeLabel}}})
	for name, c := range map[string]struct {
		prepare func(fixture)
		ref     func(peer.ID) wire.ShareRef
		asker   Asker
		meets   bool
	}{
		"public":                 {public, byName, farPeer, true},
		"by its ID":              {public, byID, farPeer, true},
		"unlisted":               {shared(unlisted), byName, farPeer, true},
		"a download":             {record(catalog.Record{}), byName, farPeer, true},
		"a withheld listing":     {withheld, byName, farPeer, false},
		"blocked":                {blocked, byName, farPeer, false},
		"a blocked pin":          {blocked, asPin, groupMember, false},
		"another name":           {public, ref(dirID, "other"), farPeer, false},
		"only a file of it":      {public, ref(fileID, "dir"), farPeer, false},
		"another peer's proof":   {public, fixed(byName(nearPeer.ID)), farPeer, false},
		"an empty reference":     {public, fixed(wire.ShareRef{}), farPeer, false},
		"an outsider":            {public, byName, Asker{ID: "out", IsOutsider: true}, false},
		"LAN-only, near":         {shared(forLAN), byName, nearPeer, true},
		"LAN-only, far":          {shared(forLAN), byName, farPeer, false},
		"in its area":            {inArea, byName, nearPeer, true},
		"outside its area":       {inArea, byName, farPeer, false},
		"for the asker":          {shared(forBob), byName, Asker{ID: forBob.To}, false},
		"expired":                {shared(report.Scope{Bounds: report.Bounds{Until: time.Unix(1, 0)}}), byName, farPeer, false},
		"an offer":               {owned(report.Owner{Kind: report.OwnerOffer, ID: "1"}), byName, farPeer, false},
		"a link":                 {owned(report.Owner{Kind: report.OwnerLink, ID: "1"}), byName, farPeer, false},
		"a pin, a member":        {shared(forPins), asPin, groupMember, true},
		"a pin by its ID":        {shared(forPins), byID, groupMember, true},
		"a pin, a stranger":      {shared(forPins), byID, farPeer, false},
		"a pinned share":         {public, asPin, groupMember, true},
		"an unknown group's pin": {public, asPin, farPeer, false},
		"a replica, a member":    {complete, asPin, groupMember, true},
		"a replica, a stranger":  {complete, asPin, farPeer, false},
		"an unfinished replica":  {replica(catalog.ReplicaRecord{Stage: catalog.ReplicaFetching}), asPin, groupMember, false},
		"a folder, its device":   {public, fixed(wire.ShareRef{Folder: "f"}), groupMember, true},
		"a folder, a stranger":   {public, fixed(wire.ShareRef{Folder: "f"}), farPeer, false},
		"an unknown folder":      {public, fixed(wire.ShareRef{Folder: "g"}), groupMember, false},
	} {
		f := newSwarmFixture(t, n)
		c.prepare(f)
		key, meets := f.FindSwarm(c.ref(c.asker.ID), c.asker)
		again, _ := f.FindSwarm(c.ref(c.asker.ID), c.asker)
		if meets != c.meets || again != key {
			t.Errorf("%s: FindSwarm = %q, %v, and then %q; want %v", name, key, meets, again, c.meets)
		}
	}
}

func TestEqualContentHasASwarmForEachShareAndGroup(t *testing.T) {
	t.Parallel()
	f := newSwarmFixture(t, offlineNode(t, node.Config{}))
	f.FindPinGroup = func(p peer.ID, _ content.ID) (string, bool) { return string(p), true }
	f.addNamed(ownShare(unlisted), "a", fileID)
	f.addNamed(ownShare(unlisted), "b", fileID)
	keys := map[string]bool{}
	for _, from := range []Asker{farPeer, nearPeer} {
		ofPin, _ := f.FindSwarm(wire.NewPinRef(from.ID, fileID), from)
		keys[ofPin], keys[f.findSwarmByName("a", from)], keys[f.findSwarmByName("b", from)] = true, true, true
	}
	if len(keys) != 4 || keys[""] {
		t.Errorf("two shares and two groups have the swarms %v", keys)
	}
	f.FindPinGroup = nil
	if key := f.findSwarmByName("", farPeer); key != "" {
		t.Errorf("the ID of two shares leads to the swarm %q", key)
	}
}

func TestSwarmOutlastsANewVersionButNoRestriction(t *testing.T) {
	t.Parallel()
	f := newSwarmFixture(t, offlineNode(t, node.Config{}))
	watched := ownShare(forAll)
	watched.Watch = &catalog.WatchRecord{}
	f.addNamed(watched, "a", fileID)
	first := f.findSwarmByName("a", farPeer)
	f.addNamed(watched, "a", dirID)
	if key := f.findSwarmByName("a", farPeer); key == "" || key != first {
		t.Errorf("after a new version, the swarm is %q, want %q", key, first)
	}
	if key := f.findSwarmByName("a", nearPeer); key != "" {
		t.Errorf("a newcomer joins the replaced version: %q", key)
	}
	watched.Scope = forLAN
	f.addNamed(watched, "a", dirID)
	if key := f.findSwarmByName("a", farPeer); key != "" {
		t.Errorf("after a restriction, the swarm is %q", key)
	}
}

func TestContentAloneIntroducesOnlyOneAudience(t *testing.T) {
	t.Parallel()
	n := offlineNode(t, node.Config{})
	for name, c := range map[string]struct {
		file, dir *report.Scope // the shares that have the content; nil: there is none
		asker     Asker
		meets     bool
	}{
		"not shared":                  {nil, nil, farPeer, false},
		"two public shares":           {&forAll, &forAll, farPeer, true},
		"public and for another peer": {&forAll, &forBob, farPeer, true},
		"public and for the asker":    {&forAll, &forBob, Asker{ID: forBob.To}, false},
		"public and LAN-only":         {&forAll, &forLAN, nearPeer, false},
		"public and unlisted":         {&unlisted, &forAll, farPeer, false},
		"unlisted":                    {&unlisted, nil, farPeer, true},
		"inside an unlisted share":    {nil, &unlisted, farPeer, false},
		"two unlisted shares":         {&unlisted, &unlisted, farPeer, false},
		"inside a pin, a member":      {nil, &forPins, groupMember, true},
		"a pin, a stranger":           {&forPins, nil, farPeer, false},
	} {
		f := newSwarmFixture(t, n)
		if c.file != nil {
			f.addFile("/file", *c.file)
		}
		if c.dir != nil {
			f.addDir(ownShare(*c.dir))
		}
		if key, meets := f.FindAudience(fileID, c.asker.ByID()); meets != c.meets {
			t.Errorf("%s: FindAudience = %q, %v", name, key, meets)
		}
	}
}
