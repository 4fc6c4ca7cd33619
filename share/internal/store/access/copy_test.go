package access

import (
	"net/netip"
	"reflect"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

func TestCopyIsAsRestrictedAsItsOriginal(t *testing.T) {
	t.Parallel()
	n := offlineNode(t, node.Config{})
	private := report.Scope{To: n.ID()}
	unlisted := report.Scope{Unlisted: true}
	here := report.Bounds{Area: Situation{}.AreaHere()}
	ending := report.Share{Name: "file", ID: fileID, Kind: names.KindFile}.InheritScope(forNow)
	signed, err := manifest.Sign(manifest.New(ending, n.ID(), 0, time.Now()), n.Key())
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		told, shared, recorded *report.Scope
		signed                 node.Envelope
		want                   report.Scope
	}{
		"public":                  {told: &forAll, want: forAll},
		"unknown":                 {want: private},
		"for one peer":            {told: &forBob, want: private},
		"for the local network":   {told: &forLAN, want: report.Scope{LANOnly: true, Bounds: here}},
		"with an area":            {told: &report.Scope{Bounds: report.Bounds{Area: report.AreaAround(netip.Addr{})}}, want: report.Scope{Bounds: here}},
		"an end in the manifest":  {told: &forAll, signed: signed, want: forNow},
		"an unlisted share here":  {told: &forAll, shared: &unlisted, want: unlisted},
		"a restricted share here": {told: &forAll, shared: &forLAN, want: private},
		"an ending share here":    {told: &forAll, shared: &forNow, want: private},
		"a recorded restriction":  {told: &forAll, recorded: &forBob, want: private},
	} {
		f := newFixture(t, n)
		if c.shared != nil {
			f.addFile("/file", *c.shared)
		}
		if c.recorded != nil {
			f.must(f.Catalog.Restrict("", *c.recorded, fileID))
		}
		if got, err := f.ScopeForDownload(t.Context(), fileID, c.told, c.signed); err != nil || got != c.want {
			t.Errorf("%s: the scope is %+v, %v, want %+v", name, got, err, c.want)
		}
	}
}

func TestSourceCannotWidenAKnownScope(t *testing.T) {
	t.Parallel()
	n := offlineNode(t, node.Config{})
	for name, prepare := range map[string]func(fixture){
		"read in private":     func(f fixture) { f.RememberRead(report.Scope{To: n.ID()}, fileID) },
		"of a closed network": func(f fixture) { f.addDir(catalog.Record{Share: report.Share{HeldBack: "work"}}) },
	} {
		f := newFixture(t, n)
		prepare(f)
		if got, err := f.KnownScope(fileID, &forAll); err != nil || got == nil || !f.IsPrivate(*got) {
			t.Errorf("%s: the scope is %+v, %v, want a private one", name, got, err)
		}
	}
}

func TestRestrictionOutlivesItsShare(t *testing.T) {
	t.Parallel()
	n := offlineNode(t, node.Config{})
	private := report.Scope{To: n.ID()}
	for name, c := range map[string]struct {
		share     catalog.Record
		dir, file *report.Scope
	}{
		"public":              {ownShare(forAll), nil, nil},
		"for a pin":           {ownShare(forPins), nil, nil},
		"for an offer":        {catalog.Record{Own: true, Share: report.Share{Scope: private, Owner: report.Owner{Kind: report.OwnerOffer}}}, nil, nil},
		"for the user alone":  {ownShare(private), &private, &private},
		"restricted":          {ownShare(forLAN), &forLAN, nil},
		"ending":              {ownShare(forNow), &forNow, nil},
		"a private download":  {catalog.Record{Share: report.Share{Scope: private}}, &private, &private},
		"of a closed network": {catalog.Record{Share: report.Share{HeldBack: "work"}}, &private, &private},
	} {
		f := newFixture(t, n)
		r := f.addDir(c.share)
		f.must(f.KeepRestriction(r))
		dir, err := f.Catalog.RestrictedAt(r.Path)
		f.must(err)
		file, err := f.Catalog.Restricted(fileID)
		f.must(err)
		if !reflect.DeepEqual(dir, c.dir) || !reflect.DeepEqual(file, c.file) {
			t.Errorf("%s: the directory has %+v and its file %+v, want %+v and %+v", name, dir, file, c.dir, c.file)
		}
	}
}

func TestRemovedShareStaysInItsClosedNetwork(t *testing.T) {
	t.Parallel()
	n := offlineNode(t, node.Config{NetworkKey: node.NewNetworkKey()})
	for _, wasOpen := range []bool{false, true} {
		f := newFixture(t, n)
		f.must(f.KeepRestriction(f.addDir(catalog.Record{WasOpen: wasOpen})))
		f.must(EnterNetwork(f.Catalog, "", NetworkHistory{First: "work"}))
		if got := f.Catalog.IsHeldBack(fileID); got == wasOpen {
			t.Errorf("the share was open: %v, and its file is held back: %v", wasOpen, got)
		}
	}
}
