package control

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/sealed"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/seal"
)

// office is a group of three members, without the local network.
type office struct {
	ann, bob, eve *running
	client        map[*running]*Client
}

func startOffice(t *testing.T) *office {
	t.Helper()
	o := &office{client: map[*running]*Client{}}
	var token string
	for _, p := range []**running{&o.ann, &o.bob, &o.eve} {
		*p = startPeer(t, node.Config{NoMulticast: true}, true)
		c := connect(t, (*p).home)
		o.client[*p] = c
		op := "create"
		req := groups.GroupRequest{Group: "office"}
		if token != "" {
			op = "join"
			req = groups.GroupRequest{Token: token}
		}
		must(c.ChangeGroup(t.Context(), op, req))(t)
		token = must(o.client[o.ann].ChangeGroup(t.Context(), "invite", groups.GroupRequest{Group: "office"}))(t).Token
	}
	return o
}

func newOwner(t *testing.T) (seal.Recovery, *sealed.Owner) {
	t.Helper()
	r := seal.NewRecovery()
	owner, err := sealed.OwnerOf(r)
	if err != nil {
		t.Fatal(err)
	}
	return r, &owner
}

func incompressible(size int) []byte {
	data := make([]byte, size)
	rand.NewChaCha8([32]byte{}).Read(data)
	return data
}

// writeTaxes creates a directory with small files, a large one and an empty one.
func writeTaxes(t *testing.T, in string) (dir string, files map[string][]byte) {
	t.Helper()
	dir = filepath.Join(in, "taxes")
	files = map[string][]byte{"2025/return.pdf": []byte("return"), "2025/scan.tiff": incompressible(1200 << 10), "empty": {}, "2025/copy.pdf": []byte("return")}
	for name, data := range files {
		path := filepath.Join(dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, data, 0o640); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(path, time.Time{}, time.Unix(1700000000, 0)); err != nil {
			t.Fatal(err)
		}
	}
	return dir, files
}

func checkFiles(t *testing.T, dir string, files map[string][]byte) {
	t.Helper()
	seen := 0
	err := fs.WalkDir(os.DirFS(dir), ".", func(p string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		seen++
		data, err := os.ReadFile(filepath.Join(dir, p))
		if !bytes.Equal(data, files[p]) {
			t.Errorf("%s has %d bytes, or other ones than the original", p, len(data))
		}
		if info, err := d.Info(); err != nil || info.ModTime().Unix() != 1700000000 {
			t.Errorf("%s has the wrong time: %v", p, err)
		}
		return err
	})
	if err != nil || seen != len(files) {
		t.Errorf("%s has %d files, want %d: %v", dir, seen, len(files), err)
	}
}

// staged returns the sealed directories on the disk of p.
func staged(t *testing.T, p *running) []string {
	return must(filepath.Glob(filepath.Join(p.home, "sealed", "*", "sealed-*")))(t)
}

// stagedPacks returns the packs on the disk of p.
func stagedPacks(t *testing.T, p *running) []string {
	return must(filepath.Glob(filepath.Join(p.home, "sealed", "*", "sealed-*", "[0-9a-f]*")))(t)
}

func TestSealedPinIsReadByItsReaders(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	o := startOffice(t)
	dir, files := writeTaxes(t, o.ann.dir)
	_, owner := newOwner(t)
	nothing := func(api.Event) {}
	ctx := t.Context()
	req := groups.PinRequest{What: dir, Path: dir, Sealed: &groups.SealRequest{Readers: []peer.ID{o.bob.node.ID()}}}

	if _, err := o.client[o.ann].Pin(ctx, req, nothing); fault.Of(err).Kind != groups.KindNoOwner {
		t.Fatalf("a sealed pin without a recovery key: %v", err)
	}
	req.Sealed.Owner = owner
	pinned := must(o.client[o.ann].Pin(ctx, req, nothing))(t)
	if !sealed.IsSealed(pinned.Name) || pinned.Sealed == nil || pinned.Sealed.Name != "taxes" || pinned.Verified != 3 || !pinned.MayGo || pinned.Sealed.Ungranted != "" {
		t.Errorf("pinned %+v, %+v", pinned, pinned.Sealed)
	}
	if left := staged(t, o.ann); len(left) > 0 {
		t.Errorf("sealed files are left in the data directory: %v", left)
	}

	for _, p := range []*running{o.ann, o.bob} {
		var notes strings.Builder
		got, err := o.client[p].Get(ctx, jobs.GetRequest{What: "taxes", Dir: t.TempDir()}, nil, func(e api.Event) {
			if n, ok := e.(*api.Note); ok {
				notes.WriteString(n.Message)
			}
		})
		if err != nil {
			t.Fatalf("get taxes: %v", err)
		}
		if by := strings.Contains(notes.String(), "encrypted in group office by "); by != (p == o.bob) {
			t.Errorf("the note on who has sealed it: %q", notes.String())
		}
		if got.ID != pinned.Sealed.ID || got.Shared != nil || !got.Kept {
			t.Errorf("got %+v", got)
		}
		checkFiles(t, got.Path, files)
		var one bytes.Buffer
		must(o.client[p].Get(ctx, jobs.GetRequest{What: "@office/taxes", Path: "2025/scan.tiff", Stream: true}, &one, nothing))(t)
		if !bytes.Equal(one.Bytes(), files["2025/scan.tiff"]) {
			t.Error("a streamed file is wrong")
		}
	}
	if _, err := o.client[o.eve].Get(ctx, jobs.GetRequest{What: "@office/taxes", Dir: t.TempDir()}, nil, nothing); fault.Of(err).Code != fault.NotFound {
		t.Errorf("eve, who is no reader, gets taxes: %v", err)
	}

	for p, reads := range map[*running]bool{o.ann: true, o.bob: true, o.eve: false} {
		for _, line := range listed(t, "pins", o.client[p].Pins(ctx, nil)) {
			if !sealed.IsSealed(line.Name) || (line.Sealed != nil) != reads || (reads && line.Sealed.Name != "taxes") {
				t.Errorf("a pin is listed as %+v, %+v", line, line.Sealed)
			}
		}
	}
	if _, err := o.client[o.eve].Unpin(ctx, groups.PinRequest{What: "taxes"}); fault.Of(err).Code != fault.NotFound {
		t.Errorf("eve unpins taxes: %v", err)
	}
	must(o.client[o.ann].Unpin(ctx, groups.PinRequest{What: "taxes"}))(t)
	for line := range o.client[o.bob].Pins(ctx, nil) {
		t.Errorf("still pinned: %+v", line)
	}
}

func TestSealedFileHasItsContentID(t *testing.T) {
	testset.Long(t, "starts a group on the real clock")
	t.Parallel()
	o := startOffice(t)
	_, owner := newOwner(t)
	path := filepath.Join(o.ann.dir, "plan.txt")
	data := bytes.Repeat([]byte("plan"), 1<<20)
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	nothing := func(api.Event) {}
	pinned := must(o.client[o.ann].Pin(t.Context(), groups.PinRequest{What: path, Path: path, Sealed: &groups.SealRequest{Owner: owner}}, nothing))(t)
	got := must(o.client[o.ann].Get(t.Context(), jobs.GetRequest{What: "plan.txt", Target: filepath.Join(o.ann.dir, "copy.txt")}, nil, nothing))(t)
	if err := seal.Copy(io.Discard, bytes.NewReader(data), int64(len(data)), got.ID); err != nil || pinned.Sealed.ID != got.ID {
		t.Errorf("the IDs are %s and %s: %v", pinned.Sealed.ID, got.ID, err)
	}
	if copied, err := os.ReadFile(got.Path); !bytes.Equal(copied, data) {
		t.Errorf("the copy is wrong: %v", err)
	}
}

// dataOf returns the content ID of the only pack of taxes.
func (o *office) dataOf(t *testing.T) string {
	t.Helper()
	for _, p := range listed(t, "pins", o.client[o.ann].Pins(t.Context(), nil)) {
		for _, e := range listed(t, "entries", o.client[o.ann].Entries(t.Context(), EntriesRequest{What: p.ID.String()})) {
			if e.Path != "keys" {
				return e.ID.String()
			}
		}
	}
	t.Fatal("taxes is not pinned")
	return ""
}

func TestReadersOfSealedPin(t *testing.T) {
	testset.Long(t, "starts a group on the real clock")
	t.Parallel()
	o := startOffice(t)
	dir, files := writeTaxes(t, o.ann.dir)
	_, owner := newOwner(t)
	nothing := func(api.Event) {}
	var removed []peer.ID
	pin := func(replace bool, readers ...peer.ID) error {
		done, err := o.client[o.ann].Pin(t.Context(), groups.PinRequest{What: dir, Path: dir, Replace: replace, Sealed: &groups.SealRequest{Readers: readers, Owner: owner}}, nothing)
		if err == nil {
			removed = done.Sealed.Removed
		}
		return err
	}
	reads := func(p *running) bool {
		t.Helper()
		got, err := o.client[p].Get(t.Context(), jobs.GetRequest{What: "@office/taxes", Dir: t.TempDir()}, nil, nothing)
		if err == nil {
			checkFiles(t, got.Path, files)
		} else if fault.Of(err).Code != fault.NotFound {
			t.Errorf("get: %v", err)
		}
		return err == nil
	}
	bob, eve := o.bob.node.ID(), o.eve.node.ID()
	must(0, pin(false, bob))(t)
	first := o.dataOf(t)
	must(0, pin(false, bob, eve))(t)
	if o.dataOf(t) != first || !reads(o.bob) || !reads(o.eve) {
		t.Error("a new reader can't read, or the data was encrypted again")
	}
	must(0, pin(false, eve))(t)
	if o.dataOf(t) == first || reads(o.bob) || !reads(o.eve) {
		t.Error("a removed reader can read, or the data was not encrypted again")
	}
	if !slices.Equal(removed, []peer.ID{bob}) {
		t.Errorf("the removed readers are reported as %v", removed)
	}

	files["more"] = []byte("more")
	path := filepath.Join(dir, "more")
	if err := errors.Join(os.WriteFile(path, files["more"], 0o600), os.Chtimes(path, time.Time{}, time.Unix(1700000000, 0))); err != nil {
		t.Fatal(err)
	}
	if err := pin(false); fault.Of(err).Kind != "pin_conflict" || !strings.Contains(err.Error(), ", made on "+time.Now().Format("2006-01-")) {
		t.Errorf("a new version without Replace: %v", err)
	}
	must(0, pin(true))(t)
	if reads(o.bob) || !reads(o.eve) {
		t.Error("a new version has other readers")
	}
	answer, body, err := o.eve.get(t, "GET", "/name/@office/taxes?path=more")
	if err != nil || answer.StatusCode != 200 || string(body) != "more" {
		t.Errorf("/name/@office/taxes?path=more: %v, %v, %q", answer.Status, err, body)
	}
	answer, body, err = o.eve.get(t, "GET", "/dav/group/office/taxes/2025/return.pdf")
	if err != nil || answer.StatusCode != 200 || string(body) != "return" {
		t.Errorf("taxes in the drive: %v, %v, %q", answer.Status, err, body)
	}
}

// stage begins a sealed pin of dir, and interrupts it.
func (o *office) stage(t *testing.T, dir string) sealed.Staged {
	t.Helper()
	s := must(o.ann.sealed.Stage(t.Context(), sealed.StageOptions{Group: "office", Path: dir}))(t)
	s.Release()
	return s
}

// An interrupted pin leaves sealed files, which the next one uses. Collect removes them if they are not
// needed.
func TestInterruptedSealedPin(t *testing.T) {
	testset.Long(t, "starts a group on the real clock")
	t.Parallel()
	o := startOffice(t)
	dir, _ := writeTaxes(t, o.ann.dir)
	must(0, os.Symlink("missing", filepath.Join(dir, "link")))(t)
	_, owner := newOwner(t)
	must(0, o.ann.sealed.SetOwner(*owner))(t)
	first, again := o.stage(t, dir), o.stage(t, dir)
	if first.LeftOut != 1 || again.LeftOut != 1 {
		t.Errorf("%d, then %d files are reported as left out", first.LeftOut, again.LeftOut)
	}
	if again.Dir != first.Dir || again.Head.Packs != first.Head.Packs {
		t.Errorf("the second attempt does not continue: %+v, then %+v", first, again)
	}
	data := stagedPacks(t, o.ann)[0]
	size := must(os.Stat(data))(t).Size()
	must(0, errors.Join(os.Truncate(data, size/2), os.Truncate(data, size)))(t) // as after a power failure
	if repaired := o.stage(t, dir); repaired.Head.Packs == first.Head.Packs {
		t.Error("damaged data is pinned")
	}

	busy := must(o.ann.sealed.Stage(t.Context(), sealed.StageOptions{Group: "office", Path: dir}))(t)
	other, _ := writeTaxes(t, t.TempDir())
	if _, err := o.ann.sealed.Stage(t.Context(), sealed.StageOptions{Group: "office", Path: other}); !errors.Is(err, sealed.ErrBusy) {
		t.Errorf("two directories are sealed into the same files: %v", err)
	}
	must(o.client[o.ann].ChangeGroup(t.Context(), "create", groups.GroupRequest{Group: "home"}))(t)
	must(o.ann.sealed.Stage(t.Context(), sealed.StageOptions{Group: "home", Path: dir}))(t).Release() // has its own files
	must(o.client[o.ann].Collect(t.Context(), CollectRequest{}))(t)
	if len(staged(t, o.ann)) != 1 {
		t.Error("gc has removed files that are being sealed")
	}
	busy.Release()
	freed := must(o.client[o.ann].Collect(t.Context(), CollectRequest{}))(t)
	if len(staged(t, o.ann)) != 0 || freed.Bytes < 1<<20 {
		t.Errorf("gc has freed %d bytes, and left %v", freed.Bytes, staged(t, o.ann))
	}
}

func wantRefused(t *testing.T, what string, err error) {
	t.Helper()
	if e := fault.Of(err); e == nil || e.Code != fault.Refused {
		t.Errorf("%s: %v", what, err)
	}
}

// writePlan creates the file plan.txt, and returns a function that pins it.
func (o *office) writePlan(t *testing.T, p *running, owner *sealed.Owner) (path string, pin func(replace bool, readers []peer.ID, seen func(api.Event)) (*groups.Pinned, error)) {
	t.Helper()
	path = filepath.Join(p.dir, "plan.txt")
	must(0, os.WriteFile(path, bytes.Repeat([]byte("plan"), 1<<20), 0o600))(t)
	return path, func(replace bool, readers []peer.ID, seen func(api.Event)) (*groups.Pinned, error) {
		req := groups.PinRequest{What: path, Path: path, Replace: replace, Sealed: &groups.SealRequest{Readers: readers, Owner: owner}}
		return o.client[p].Pin(t.Context(), req, seen)
	}
}

// bind pins a content as eve, even if no peer has it.
func (o *office) bind(t *testing.T, name share.Name, id content.ID) {
	t.Helper()
	cl := o.eve.coord.Client(o.eve.coord.Known()[0].ID)
	size := int64(100)
	if pins, _, err := cl.PinsOf(t.Context(), []content.ID{id}, coord.ReadOptions{}, false); err == nil && len(pins) == 1 {
		size = pins[0].Size
	}
	must(cl.Pin(t.Context(), coord.PinOptions{Name: name, ID: id, Kind: coord.KindDir, Size: size, Expect: coord.ExpectAny}))(t)
	o.awaitPin(t, string(name), id)
}

// awaitPin waits until ann's member knows of a pin, because some of its answers come from its own state.
func (o *office) awaitPin(t *testing.T, name string, id content.ID) {
	t.Helper()
	cl := o.ann.coord.Client(o.ann.coord.Known()[0].ID)
	awaitThat(t, "ann knows the pin", func() bool {
		h := cl.History(name)
		return len(h) > 0 && h[0].ID == id
	})
}

// forge pins a file as eve under a name in the group. The argument inside is the name in the sealed head. It is sealed for ann and for the recovery key, but not
// by the owner.
func (o *office) forge(t *testing.T, pin, inside share.Name, r seal.Recovery) {
	t.Helper()
	dir := o.writeForged(t, pin, inside, r)
	pinned := must(o.client[o.eve].Pin(t.Context(), groups.PinRequest{What: dir, Path: dir, Replace: true}, func(api.Event) {}))(t)
	o.awaitPin(t, string(pin), pinned.ID)
	o.ann.sealed.Forget()
}

func (o *office) writeForged(t *testing.T, pin, inside share.Name, r seal.Recovery) (dir string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), string(pin))
	must(0, os.Mkdir(dir, 0o700))(t)
	var keys, data bytes.Buffer
	h := must(seal.WriteFile(&data, 6, strings.NewReader("forged")))(t)
	h.Name = inside
	h.Made = time.Now()
	h.Readers = []peer.ID{o.eve.node.ID()}
	ann := must(seal.RecipientOf(o.ann.node.ID()))(t)
	must(0, h.Seal(&keys, seal.Key{1}, []seal.Recipient{ann, r.Recipient()}))(t)
	must(0, os.WriteFile(filepath.Join(dir, "keys"), keys.Bytes(), 0o600))(t)
	must(0, os.WriteFile(filepath.Join(dir, "data"), data.Bytes(), 0o600))(t)
	return dir
}

// Eve may write to the group, so she can pin something under any name. She can't make others believe that the
// owner has sealed it.
func TestOthersCannotForgeSealedPins(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	o := startOffice(t)
	r, owner := newOwner(t)
	_, pin := o.writePlan(t, o.ann, owner)
	nothing := func(api.Event) {}
	name := seal.PinName(r.NameKey(), share.KindFile, "plan.txt")
	restore := func() *sealed.Index {
		return sealed.New(sealed.Config{Node: o.ann.node, Library: o.ann.lib, Coord: o.ann.coord, Dir: t.TempDir(), Recovery: &r})
	}

	get := func() error {
		_, err := o.client[o.ann].Get(t.Context(), jobs.GetRequest{What: "@office/plan.txt", Dir: t.TempDir()}, nil, nothing)
		return err
	}
	for _, inside := range []share.Name{"other.txt", "plan.txt"} {
		o.forge(t, name, inside, r)
		_, err := pin(true, nil, nothing)
		wantRefused(t, "seal for the readers of a forged version", err)
	}
	pinned := must(pin(true, []peer.ID{}, nothing))(t)
	if !slices.Equal(pinned.Sealed.Readers, []peer.ID{o.ann.node.ID()}) {
		t.Errorf("the readers are %v", pinned.Sealed.Readers)
	}

	o.eve.add(t, "plan.txt", []byte("forged"))
	must(o.client[o.eve].Pin(t.Context(), groups.PinRequest{What: "plan.txt"}, nothing))(t)
	if got := must(o.client[o.ann].Get(t.Context(), jobs.GetRequest{What: "@office/plan.txt", Dir: t.TempDir()}, nil, nothing))(t); got.ID != pinned.Sealed.ID {
		t.Error("an ordinary pin hides the sealed file of its owner")
	}
	if answer, body, err := o.ann.get(t, "GET", "/dav/group/office/plan.txt"); err != nil || answer.StatusCode != 200 || string(body) == "forged" {
		t.Errorf("an ordinary pin hides the sealed file of its owner in the drive: %v, %v", answer.Status, err)
	}

	second := share.Name("sealed-" + strings.Repeat("a", 26))
	o.bind(t, second, pinned.ID)
	x := restore()
	if _, err := x.Open(t.Context(), share.Indexed{Name: second, ID: pinned.ID}); !errors.Is(err, seal.ErrBadHead) {
		t.Errorf("a second name is accepted: %v", err)
	}
	if all := must(x.All(t.Context(), "office"))(t); len(all) != 1 || all[0].Sealed.Pin != name {
		t.Errorf("with a second name, a restore finds %+v", all)
	}

	o.forge(t, name+".before-loss", "plan.txt", r)
	if all := must(restore().All(t.Context(), "office"))(t); len(all) != 1 {
		t.Errorf("with a forged version before a loss, a restore finds %+v", all)
	}
	_, err := o.client[o.ann].Get(t.Context(), jobs.GetRequest{What: "@office/plan.txt.before-loss", Dir: t.TempDir()}, nil, nothing)
	wantRefused(t, "get a forged version before a loss", err)

	o.forge(t, name, "plan.txt", r)
	all, err := restore().All(t.Context(), "office")
	isOnlyKept := len(all) == 1 && all[0].ID == pinned.Sealed.ID && strings.HasPrefix(string(all[0].Name), "plan.txt.kept-")
	if !isOnlyKept || !errors.Is(err, share.ErrRefused) {
		t.Errorf("a restore finds %+v, %v; want only the owner's kept version, and a refusal", all, err)
	}
	wantRefused(t, "get a forged file", get())
	o.forge(t, name, "other.txt", r)
	wantRefused(t, "get a forged file with another name", get())
}

// A former reader can pin the version that it could read again, but is no reader of the next one.
func TestFormerReaderStaysRemoved(t *testing.T) {
	testset.Long(t, "starts a group on the real clock")
	t.Parallel()
	o := startOffice(t)
	_, owner := newOwner(t)
	nothing := func(api.Event) {}
	_, pin := o.writePlan(t, o.ann, owner)
	first := must(pin(false, []peer.ID{o.eve.node.ID()}, nothing))(t)
	must(pin(false, []peer.ID{}, nothing))(t)
	o.bind(t, share.Name(first.Name), first.ID)
	_, err := pin(true, nil, nothing)
	wantRefused(t, "seal for the readers of an old version", err)
	_, err = o.client[o.ann].Get(t.Context(), jobs.GetRequest{What: "@office/plan.txt", Dir: t.TempDir()}, nil, nothing)
	wantRefused(t, "get an old version that another member has pinned again", err)
}

func TestSealedFileEditedWhileCopied(t *testing.T) {
	testset.Long(t, "starts a group on the real clock")
	t.Parallel()
	o := startOffice(t)
	_, owner := newOwner(t)
	path, pin := o.writePlan(t, o.ann, owner)
	edited := false
	pinned := must(pin(false, nil, func(e api.Event) {
		if _, ok := e.(*groups.Copied); ok && !edited {
			edited = true
			must(0, os.WriteFile(path, []byte("new plan"), 0o600))(t)
		}
	}))(t)
	if !edited || pinned.Edited != path || pinned.MayGo {
		t.Errorf("after an edit: %+v", pinned)
	}
}

// A member that uses its own files as replicas must not count the sealed files, because they are removed.
func TestSealedFilesAreNotAdopted(t *testing.T) {
	testset.Long(t, "starts a group on the real clock")
	t.Parallel()
	o := startOffice(t)
	_, owner := newOwner(t)
	_, pin := o.writePlan(t, o.ann, owner)
	adopt := true
	must(o.client[o.ann].ChangeGroup(t.Context(), "set", groups.GroupRequest{Group: "office", Member: &groups.MemberRequest{Adopt: &adopt}}))(t)
	pinned := must(pin(false, nil, func(api.Event) {}))(t)
	if pinned.InPlace || !pinned.MayGo {
		t.Errorf("pinned %+v", pinned)
	}
	if _, err := o.ann.lib.Add(t.Context(), filepath.Join(o.ann.home, "sealed", "owner.json"), share.AddOptions{}); !errors.Is(err, share.ErrNotShareable) {
		t.Errorf("the name key can be shared: %v", err)
	}
}

func TestUnreachableSealedPinHidesNoOthers(t *testing.T) {
	testset.Long(t, "starts a group on the real clock")
	t.Parallel()
	o := startOffice(t)
	r, owner := newOwner(t)
	nothing := func(api.Event) {}
	_, pin := o.writePlan(t, o.ann, owner)
	must(pin(false, []peer.ID{o.bob.node.ID()}, nothing))(t)
	lost := "sealed-" + strings.Repeat("a", 26)
	o.bind(t, share.Name(lost), content.Root([]byte("lost")))
	awaitThat(t, "bob has the new pin", func() bool {
		_, _, err := o.bob.coord.Client(o.bob.coord.Known()[0].ID).Resolve(t.Context(), lost, coord.ReadOptions{Stale: true})
		return err == nil
	})
	o.bob.sealed.Forget()
	x := sealed.New(sealed.Config{Node: o.ann.node, Library: o.ann.lib, Coord: o.ann.coord, Dir: t.TempDir(), Recovery: &r})
	if found, err := x.Resolve(t.Context(), "office", "plan.txt"); err != nil || len(found) != 1 {
		t.Errorf("a restore finds %v, %v", found, err)
	}
	must(o.client[o.bob].Get(t.Context(), jobs.GetRequest{What: "@office/plan.txt", Dir: t.TempDir()}, nil, nothing))(t)
	if found, err := o.bob.sealed.Resolve(t.Context(), "", "other.txt"); err != nil || len(found) > 0 {
		t.Errorf("a name that is in no group: %v, %v", found, err)
	}
	// The leader's answer would be "the group has no such name".
	if _, err := o.bob.sealed.Resolve(t.Context(), "office", "other.txt"); !errors.Is(err, share.ErrNotFound) || strings.Contains(err.Error(), "no such name") {
		t.Errorf("the leader was asked for a name that may be that of a sealed file: %v", err)
	}
}

func TestOneOfSeveralNewOwnersIsStored(t *testing.T) {
	x := sealed.New(sealed.Config{Dir: t.TempDir()})
	var stored atomic.Int32
	var all sync.WaitGroup
	for range 8 {
		_, owner := newOwner(t)
		all.Go(func() {
			if err := x.SetOwner(*owner); err == nil {
				stored.Add(1)
			} else if !errors.Is(err, sealed.ErrOtherOwner) {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if n := stored.Load(); n != 1 {
		t.Errorf("%d owners were told that their recovery key is used", n)
	}
}

// After a change of the recovery phrase, members could read a file that was sealed before.
func TestSealedNameIsRefusedAfterNewRecoveryPhrase(t *testing.T) {
	t.Parallel()
	p := startPeer(t, node.Config{NoMulticast: true}, true)
	c := connect(t, p.home)
	must(c.ChangeGroup(t.Context(), "create", groups.GroupRequest{Group: "office"}))(t)
	path := filepath.Join(p.dir, "diary")
	must(0, os.WriteFile(path, []byte("secret"), 0o600))(t)
	_, owner := newOwner(t)
	req := groups.PinRequest{What: path, Path: path, Replicas: 1, Sealed: &groups.SealRequest{Owner: owner}}
	must(c.Pin(t.Context(), req, func(api.Event) {}))(t)
	must(0, os.Remove(filepath.Join(p.home, "sealed", "owner.json")))(t)
	req.Sealed = nil
	_, err := c.Pin(t.Context(), req, func(api.Event) {})
	wantRefused(t, "pin a sealed file so that members can read it", err)
}
