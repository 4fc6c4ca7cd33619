package share

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/internal/add"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/spelling"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestAScanLeavesOutWhatIsForFewer: files that another peer shares with this one only are saved in, moved
// into and copied into a public watched directory. Only those that were saved there stay out.
func TestAScanLeavesOutWhatIsForFewer(t *testing.T) {
	t.Parallel()
	net := startNetwork(t, 2)
	owner, friend := net[1], net[2]
	get := func(name string, target ...string) {
		t.Helper()
		s := owner.add(t, filepath.Join(owner.dir, name), AddOptions{Scope: report.Scope{To: friend.ID()}})
		to := filepath.Join(append([]string{friend.dir}, target...)...)
		if _, err := friend.get(t, s.ID.String(), GetOptions{Target: to, Peers: []peer.AddrInfo{owner.AddrInfo()}}); err != nil {
			t.Fatalf("get %s: %v", name, err)
		}
	}
	for _, name := range []string{"saved", "moved", "copied", "album/sub/photo"} {
		owner.write(t, name, []byte("what "+name+" says"))
	}
	public := filepath.Join(friend.dir, "public")
	friend.write(t, "public/known", []byte("known"))
	settle()
	friend.add(t, public, AddOptions{Watch: true})

	get("saved", "public", "saved")
	get("album", "public", "album")
	get("moved", "moved")
	get("copied", "copied")
	if err := os.Rename(filepath.Join(friend.dir, "moved"), filepath.Join(public, "other")); err != nil {
		t.Fatal(err)
	}
	friend.write(t, "public/copy", []byte("what copied says"))
	friend.write(t, "public/new", []byte("new"))
	settle()
	_, s := lookAgain(t, friend.lib, public, nil)
	if got, want := sharedIn(t, friend.lib, public), []string{"copy", "known", "new", "other"}; !slices.Equal(got, want) {
		t.Errorf("a scan shares %q, want %q", got, want)
	}
	for _, name := range []string{"saved", "album"} {
		if !hasProblem(s, name, false) {
			t.Errorf("problems %+v do not tell of %s", s.Problems, name)
		}
	}
	if a, _ := lookAgain(t, friend.lib, public, nil); a.News || a.Hashed != 0 {
		t.Errorf("another scan: news %v, %d bytes read", a.News, a.Hashed)
	}

	var warned []string
	s = friend.add(t, public, AddOptions{Watch: true, Warn: func(s string) { warned = append(warned, s) }})
	if s.ProblemCount != 2 || s.Files != 4 {
		t.Errorf("add shares %d files, with problems %+v, want 4", s.Files, s.Problems)
	}
	for _, name := range []string{"saved", "album"} {
		if !strings.Contains(strings.Join(warned, "\n"), "left out "+name+": ") {
			t.Errorf("add does not name %s: %q", name, warned)
		}
		friend.add(t, filepath.Join(public, name), AddOptions{DropRestrictions: true})
	}
	lookAgain(t, friend.lib, public, nil)
	friend.write(t, "public/saved", []byte("edited"))
	settle()
	_, s = lookAgain(t, friend.lib, public, nil)
	if s.ProblemCount != 0 || s.Files != 6 {
		t.Errorf("a scan after it shares %d files, with problems %+v, want 6", s.Files, s.Problems)
	}
}

// TestAScanLeavesOutWhatTookAPlace: files for this peer only replace public ones.
func TestAScanLeavesOutWhatTookAPlace(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	dir, private := t.TempDir(), t.TempDir()
	sharetest.MakeFiles(t, dir, "copied", "edited", "known", "moved", "saved")
	single := sharetest.WriteFile(t, t.TempDir(), "report", "for everybody")
	got := AddOptions{Scope: report.Scope{To: l.node.ID()}}
	for _, name := range []string{"copied", "moved", "single"} {
		addTo(t, l, sharetest.WriteFile(t, private, name, "what "+name+" says"), got)
	}
	settle()
	addTo(t, l, dir, AddOptions{Watch: true})
	addTo(t, l, single, AddOptions{Watch: true})
	defer l.access.RecordArrival(spelling.Read(filepath.Join(dir, "saved")), got.Scope)()
	for name, text := range map[string]string{"copied": "what copied says", "edited": "what is new", "saved": "what comes"} {
		sharetest.WriteFile(t, dir, name, text)
	}
	for from, to := range map[string]string{"moved": filepath.Join(dir, "moved"), "single": single} {
		if err := os.Rename(filepath.Join(private, from), to); err != nil {
			t.Fatal(err)
		}
	}
	settle()
	_, s := lookAgain(t, l, dir, nil)
	if got, want := sharedIn(t, l, dir), []string{"copied", "edited", "known"}; !slices.Equal(got, want) {
		t.Errorf("a scan shares %q, want %q", got, want)
	}
	for _, name := range []string{"moved", "saved"} {
		if !hasProblem(s, name, false) {
			t.Errorf("problems %+v do not tell of %s", s.Problems, name)
		}
	}
	before := sharedAt(t, l, single).ID
	if _, err := rescanned(t, l, single); err == nil || !strings.Contains(err.Error(), "it is for you only") {
		t.Errorf("a scan of a single file = %v", err)
	}
	if sharedAt(t, l, single).ID != before {
		t.Error("a scan of a single file shares what took its place")
	}
	addTo(t, l, single, AddOptions{Watch: true})
	if sharedAt(t, l, single).ID == before {
		t.Error("who adds it again means what is there")
	}
	if _, err := rescanned(t, l, single); err != nil {
		t.Errorf("a scan after that: %v", err)
	}
}

// TestAScanLeavesOutWhatIsArriving: a watched directory may be scanned when a download for this peer only
// already has its name there, but is not in the catalog yet.
func TestAScanLeavesOutWhatIsArriving(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	dir := t.TempDir()
	sharetest.WriteFile(t, dir, "known", "known")
	settle()
	addTo(t, l, dir, AddOptions{Watch: true})
	arrived := l.access.RecordArrival(spelling.Read(filepath.Join(dir, "album")), report.Scope{To: l.node.ID()})
	sharetest.WriteFile(t, dir, "album/photo", "photo")
	sharetest.WriteFile(t, dir, "album2", "new")
	settle()
	lookAgain(t, l, dir, nil)
	if got, want := sharedIn(t, l, dir), []string{"album2", "known"}; !slices.Equal(got, want) {
		t.Errorf("a scan shares %q, want %q", got, want)
	}
	arrived()
	if _, more := l.access.FindArrival(spelling.Read(filepath.Join(dir, "album", "photo")), func(report.Scope) bool { return true }); more {
		t.Error("what has arrived is arriving still")
	}
}

func TestUpgradePublishesNothingThatWasLeftOut(t *testing.T) {
	t.Parallel()
	for name, listed := range map[string][]report.Problem{"named": {{Path: "photo", Key: add.KeyRestricted}}, "beyond the list": nil} {
		l := openLibrary(t, Config{})
		dir := t.TempDir()
		expect := func(when string, want ...string) {
			t.Helper()
			settle()
			lookAgain(t, l, dir, nil)
			if got := sharedIn(t, l, dir); !slices.Equal(got, want) {
				t.Errorf("%s: %s, the share has %q, want %q", name, when, got, want)
			}
		}
		sharetest.MakeFiles(t, dir, "known")
		addTo(t, l, dir, AddOptions{Watch: true})
		sharetest.MakeFiles(t, dir, "photo")
		r, _, _ := l.catalog.ByPath(dir) // after an error, Amend fails
		err := l.catalog.Amend(r.Key, func(r *catalog.Record) {
			r.Watch.ByPlace = false
			r.Problems = listed
			r.ProblemCount = 1
		})
		if err != nil {
			t.Fatal(err)
		}
		expect("after the upgrade", "known")
		sharetest.MakeFiles(t, dir, "new")
		expect("later", "known", "new")
		addTo(t, l, dir, AddOptions{Watch: true})
		expect("after add", "known", "new", "photo")
	}
}
