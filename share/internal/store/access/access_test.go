package access

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/system/spelling"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

var (
	forAll  = report.Scope{}
	forLAN  = report.Scope{LANOnly: true}
	forBob  = report.Scope{To: peerNamed("bob")}
	forPins = report.ScopeOfPins()
	forNow  = report.Scope{Bounds: report.Bounds{Until: time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC)}}

	farPeer     = Asker{ID: "eve", Via: node.ViaDirect}
	nearPeer    = Asker{ID: "ned", Via: node.ViaLAN}
	groupMember = Asker{ID: "meg", Via: node.ViaDirect, isMember: func() bool { return true }}

	fileID, dirID = content.Root([]byte("file")), content.Root([]byte("listing"))
)

// peerNamed returns a well-formed peer ID, because the catalog can't read any other.
func peerNamed(name string) peer.ID { return peer.ID(names.Name(name).Key()) }

// fixture has the rules of an offline peer. Its shares exist only in the catalog.
type fixture struct {
	*Rules
	t *testing.T
}

func offlineNode(t *testing.T, c node.Config) *node.Node {
	t.Helper()
	c.Offline = true
	n, err := node.New(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	return n
}

func newFixture(t *testing.T, n *node.Node) fixture {
	t.Helper()
	c, err := catalog.Open(filepath.Join(t.TempDir(), "catalog.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	c.DisableSync()
	return fixture{New(Config{Node: n, Catalog: c, Transfers: &fetch.NewEngine(n, nil, nil).Transfers}), t}
}

func (f fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func hashedFile(path string, id content.ID) catalog.HashedFile {
	return catalog.HashedFile{Path: filepath.FromSlash(path), Record: catalog.FileRecord{ID: id, Identity: disk.Identity{Size: 4}}}
}

func ownShare(scope report.Scope) catalog.Record {
	r := catalog.Record{Own: true, Share: report.Share{}.InheritScope(scope)}
	if scope == forPins {
		r.Owner.Kind = report.OwnerPin
	}
	return r
}

// addFile shares a file with the content fileID.
func (f fixture) addFile(path string, scope report.Scope) {
	r := ownShare(scope)
	r.Name = "file"
	r.Kind = names.KindFile
	r.ID = fileID
	r.Size = 4
	r.Path = filepath.FromSlash(path)
	f.must(f.Catalog.Finish(&r, hashedFile(path, fileID)))
}

// addDir stores r as the directory /dir. Its only file, sub/file, has the content fileID.
func (f fixture) addDir(r catalog.Record) catalog.Record {
	r.Name = "dir"
	r.Kind = names.KindDir
	r.ID = dirID
	r.Path = filepath.FromSlash("/dir")
	f.must(f.Catalog.Finish(&r, hashedFile("/listing", dirID), hashedFile("/dir/sub/file", fileID)))
	return r
}

// storeReplica stores the content fileID for a pin.
func (f fixture) storeReplica(pin content.ID) {
	f.must(f.Catalog.Replicas.Put(pin, catalog.ReplicaRecord{Stage: catalog.ReplicaComplete, Kind: names.KindDir}))
	_, err := f.Catalog.Replicas.PutStored(pin, []catalog.HashedFile{hashedFile("", fileID)}, func(*catalog.ReplicaRecord) {})
	f.must(err)
}

func TestRestrictedShareIsNoSourceOfAPublicDownload(t *testing.T) {
	t.Parallel()
	for _, s := range []report.Share{{Scope: forLAN}, {Scope: forBob}, {HeldBack: "work"}} {
		if r := (catalog.Record{Share: s}); Own(true)(r) || !Own(false)(r) {
			t.Errorf("%+v must be a source only for downloads that are not seeded", s)
		}
	}
}

func TestOffersAndSyncedFoldersAreForTheirPeers(t *testing.T) {
	t.Parallel()
	ru := New(Config{
		Offered: func(id, _ string, p peer.ID) bool { return id == "first" && p == "receiver" },
		Synced:  func(_ string, p peer.ID) bool { return p == "laptop" },
	})
	for _, p := range []peer.ID{"receiver", "laptop", "stranger"} {
		may := ru.MayDownload(Asker{ID: p})
		ownedBy := func(kind report.OwnerKind, id string) catalog.Record {
			r := ownShare(forBob)
			r.Owner = report.Owner{Kind: kind, ID: id}
			return r
		}
		if may(ownShare(forBob)) || may(ownedBy(report.OwnerOffer, "second")) || may(ownedBy(report.OwnerLink, "first")) {
			t.Errorf("the %s gets another record of the offered path", string(p))
		}
		offered := may(ownedBy(report.OwnerOffer, "first"))
		synced := may(catalog.Record{Stage: catalog.StageSynced})
		if offered != (p == "receiver") || synced != (p == "laptop") {
			t.Errorf("the %s gets the offer: %v, the synced folder: %v", string(p), offered, synced)
		}
	}
}

func TestReadersOfAReplica(t *testing.T) {
	t.Parallel()
	n := offlineNode(t, node.Config{})
	restrict := func(f fixture) { f.must(f.Catalog.Restrict("", forBob, fileID)) }
	for name, c := range map[string]struct {
		pin      content.ID
		prepare  func(fixture)
		isForAll bool
	}{
		"unrestricted":           {dirID, func(fixture) {}, true},
		"a restricted share":     {dirID, func(f fixture) { f.addFile("/file", forBob) }, false},
		"a recorded restriction": {dirID, restrict, false},
		"pinned as a file":       {fileID, restrict, true},
		"of a closed network":    {dirID, func(f fixture) { f.must(EnterNetwork(f.Catalog, "", NetworkHistory{First: "work"})) }, false},
	} {
		f := newFixture(t, n)
		f.storeReplica(c.pin)
		c.prepare(f)
		told, err := f.ScopeFor(fileID, farPeer)
		f.must(err)
		if got := f.MayReadReplica(fileID, farPeer); got != c.isForAll || (told != nil) != c.isForAll {
			t.Errorf("%s: a stranger may read it: %v, and learns the scope %v", name, got, told)
		}
		if !f.MayReadReplica(fileID, groupMember) || f.MayReadReplica(fileID, Asker{IsOutsider: true}) {
			t.Errorf("%s: a member must get it, and an outsider must not", name)
		}
	}
}

func TestReadersOfARunningDownload(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		scope, shared       *report.Scope
		onDemand, has, gets bool
	}{
		"public":                {scope: &forAll, has: true, gets: true},
		"not seeded":            {},
		"restricted":            {scope: &forLAN},
		"of a restricted share": {scope: &forAll, shared: &forBob},
		"the cache of a share":  {scope: &forAll, shared: &forAll, onDemand: true, has: true},
	} {
		f := newFixture(t, nil)
		if c.shared != nil {
			f.addFile("/file", *c.shared)
		}
		download := &fetch.Transfer{ID: fileID, OnDemand: c.onDemand}
		download.Begin(4, nil, struct{ fetch.GroupFile }{}, nil)
		download.ServeTo(c.scope)
		f.Transfers.Offer(download)
		has := f.HasTransfer(fileID[:8], farPeer.Allows)
		gets := f.FindTransfer(fileID, farPeer, farPeer.Allows) != nil
		if has != c.has || gets != c.gets {
			t.Errorf("%s: a stranger finds it: %v, and gets it: %v", name, has, gets)
		}
	}
}

func TestArrivalRestrictsItsPathUntilItEnds(t *testing.T) {
	t.Parallel()
	ru := New(Config{})
	arrives := func(path string) bool {
		_, ok := ru.FindArrival(spelling.Forms{filepath.FromSlash(path)}, forAll.Wider)
		return ok
	}
	done := ru.RecordArrival(spelling.Forms{"dir"}, forLAN)
	if !arrives("dir") || !arrives("dir/file") || arrives("dir2") {
		t.Error("the restriction must cover exactly the directory and its files")
	}
	done()
	if arrives("dir") {
		t.Error("the restriction outlasts the arrival")
	}
}
