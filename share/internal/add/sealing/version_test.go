package sealing

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/add/backup"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/system/packs"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// pin is a folder, the device that seals it, and the files that one member has copied from there.
type pin struct {
	t      *testing.T
	folder string
	dir    string
	stages *Stages

	member   map[content.ID][]byte
	isOnline bool
	hasAll   bool

	id      content.ID
	version *Version
	result  Result
	read    int64 // bytes of the user's files that the last version has read
	onBegin func()
}

func newPin(t *testing.T) *pin {
	home := t.TempDir()
	p := &pin{t: t, folder: t.TempDir(), dir: filepath.Join(home, "sealed", "group", "sealed-docs"), member: map[content.ID][]byte{}, isOnline: true}
	if err := os.Mkdir(filepath.Join(home, "sealed"), 0o700); err != nil {
		t.Fatal(err)
	}
	p.stages = &Stages{Config: Config{Dir: filepath.Join(home, "sealed"), Backups: &backup.Backups{Home: home, Mounts: disk.NewMounts(home)}, FindLacking: p.findLacking}}
	return p
}

func (p *pin) findLacking(_ context.Context, _ peer.ID, files []names.Entry) []names.Entry {
	return slices.DeleteFunc(slices.Clone(files), func(e names.Entry) bool { return p.member[e.ID] != nil })
}

func (p *pin) restart() {
	p.stages = &Stages{Config: p.stages.Config}
	p.version.stages = p.stages
}

func (p *pin) write(name string, data []byte) {
	sharetest.WriteBelow(p.t, filepath.Join(p.folder, name), data)
}

func (p *pin) members() Members {
	if !p.isOnline {
		return Members{}
	}
	return Members{HaveAll: p.hasAll, Online: []peer.ID{"member"}, AnyNeeds: true}
}

// seal pins the next version, which the member has not copied yet.
func (p *pin) seal() {
	p.t.Helper()
	sharetest.NewDiskClock(p.t).Await(2 * disk.ClockTick)
	v := p.stages.Begin(p.dir, p.id)
	defer v.Close()

	p.read = 0
	progress := func(at report.Progress) {
		p.read = max(p.read, at.Done)
		if at.Done == 0 && p.onBegin != nil {
			p.onBegin()
		}
	}
	result, err := v.Seal(p.t.Context(), Request{Path: p.folder, Progress: progress}, p.members())
	if err == nil {
		err = v.Commit(result.Head.Table)
	}
	if err != nil {
		p.t.Fatal(err)
	}

	p.id, _ = p.stages.Describe(p.dir)
	p.version = v
	p.result = result
	p.hasAll = false
}

func (p *pin) listPacks() []packs.Pack { return p.version.record.Ledger.Packs }

// copy returns the bytes that the member has got, and the number of packs that it still lacks.
func (p *pin) copy() (copied int64, lacking int) {
	for _, pack := range p.listPacks() {
		if p.member[pack.ID] != nil {
			continue
		}
		data := p.serve(pack)
		if content.Root(data) != pack.ID {
			lacking++
			continue
		}
		p.member[pack.ID] = data
		copied += pack.Size
	}

	p.hasAll = lacking == 0
	if p.hasAll {
		if err := p.stages.End(p.dir, p.id); err != nil {
			p.t.Fatal(err)
		}
	}
	return copied, lacking
}

func (p *pin) serve(pack packs.Pack) (data []byte) {
	made := p.stages.OpenMade(pack.ID)
	if made == nil {
		data, _ = os.ReadFile(filepath.Join(p.dir, string(pack.Name.Path())))
		return data
	}

	buf := new([content.GroupSize]byte)
	for i := int64(0); i < content.GroupCount(pack.Size) && made.ReadGroup(i, buf) == nil; i++ {
		data = append(data, buf[:content.GroupLen(pack.Size, i)]...)
	}
	return data
}

// mustCopy returns the bytes that the member has got. It checks that the member then has the folder.
func (p *pin) mustCopy() int64 {
	p.t.Helper()
	copied, lacking := p.copy()
	if lacking > 0 {
		p.t.Fatalf("the member lacks %d packs", lacking)
	}
	if !maps.EqualFunc(p.restore(), p.readFolder(), bytes.Equal) {
		p.t.Fatal("the version differs from the folder")
	}
	return copied
}

func (p *pin) restore() map[string][]byte {
	p.t.Helper()
	tree, err := packs.Open(p.result.Head, func(name packs.Name, offset int64, b []byte) error {
		i := slices.IndexFunc(p.listPacks(), func(pack packs.Pack) bool { return pack.Name == name })
		_, err := bytes.NewReader(p.member[p.listPacks()[i].ID]).ReadAt(b, offset)
		return err
	})
	if err != nil {
		p.t.Fatal(err)
	}

	files := map[string][]byte{}
	for e, err := range tree.Entries() {
		if err == nil {
			files[string(e.Path)], err = io.ReadAll(tree.OpenFile(e.Link))
		}
		if err != nil {
			p.t.Fatal(err)
		}
	}
	return files
}

func (p *pin) readFolder() map[string][]byte {
	files := map[string][]byte{}
	entries, _ := os.ReadDir(p.folder)
	for _, e := range entries {
		files[e.Name()], _ = os.ReadFile(filepath.Join(p.folder, e.Name()))
	}
	return files
}

func (p *pin) writeMany(prefix string, count, size int) {
	for i := range count {
		name := fmt.Sprint(prefix, i)
		p.write(name, sharetest.Bytes(size, name))
	}
}

func (p *pin) measureStaged() (size int64) {
	entries, _ := os.ReadDir(p.dir)
	for _, e := range entries {
		info, _ := e.Info()
		size += info.Size()
	}
	return size
}

func TestOnlyChangedFilesAreRead(t *testing.T) {
	sharetest.NeedChangeTimes(t)
	p := newPin(t)
	p.writeMany("photo", 20, 10_000)
	p.seal()
	p.mustCopy()

	p.restart()
	p.seal()
	if copied := p.mustCopy(); p.read > 0 || copied > 0 {
		t.Errorf("an unchanged folder: %d bytes are read, and %d copied", p.read, copied)
	}

	path := filepath.Join(p.folder, "photo7")
	before, _ := os.Stat(path)
	p.write("photo7", sharetest.Bytes(10_000, "edited"))
	os.Chtimes(path, before.ModTime(), before.ModTime())
	p.seal()
	if copied := p.mustCopy(); p.read != 10_000 || copied > 20_000 {
		t.Errorf("an edit that keeps size and time: %d bytes are read, and %d copied", p.read, copied)
	}
}

func TestDamagedRecordCostsOnlyWork(t *testing.T) {
	p := newPin(t)
	p.writeMany("photo", 3, 1000)
	p.seal()
	p.mustCopy()

	known := pathBeside(p.dir, knownPrefix)
	data, _ := os.ReadFile(known)
	sharetest.WriteBelow(t, known, sharetest.Flipped(data, len(data)-50))
	p.seal()
	if p.mustCopy(); p.read != 3000 {
		t.Errorf("%d bytes were read", p.read)
	}

	p.stages.Forget(func(dir string) bool { return dir == p.dir })
	if !disk.IsGone(known) {
		t.Error("the record of an unpinned name stays")
	}
}

func TestFileThatChangesBeforeItIsCopiedCostsItsPack(t *testing.T) {
	testset.Slow(t)
	p := newPin(t)
	p.stages.StagedMax = 3 * packs.PackSize
	p.writeMany("photo", 400, 120_000)
	p.seal()
	if size := p.measureStaged(); size > p.stages.StagedMax {
		t.Errorf("%d bytes are staged", size)
	}

	ledger := p.version.record.Ledger
	unstaged := slices.IndexFunc(ledger.Files, func(f packs.File) bool { return !ledger.Packs[ledger.Parts[f.Parts[0]].Pack].IsStaged })
	p.write(string(ledger.Files[unstaged].Path), []byte("edited"))
	p.restart()
	if _, lacking := p.copy(); lacking != 1 || !p.version.LacksPacks(t.Context(), p.members()) {
		t.Fatalf("the member lacks %d packs, or the version does not say so", lacking)
	}

	p.seal()
	if p.version.LacksPacks(t.Context(), p.members()) {
		t.Error("the next version lacks packs too")
	}
	if copied := p.mustCopy(); copied > packs.PackSize*9/8 {
		t.Errorf("the next version costs %d bytes", copied)
	}
}

func TestLostPackIsSealedAgainOnlyForAMemberThatIsOnline(t *testing.T) {
	p := newPin(t)
	p.writeMany("old", 20, 10_000)
	p.seal()
	p.mustCopy()
	old := p.listPacks()[0]
	p.write("new", sharetest.Bytes(50_000, "new"))
	p.seal()
	p.mustCopy()

	delete(p.member, old.ID)
	p.isOnline = false
	if p.seal(); p.measureStaged() > 4096 {
		t.Errorf("%d bytes are sealed for a member that may have them", p.measureStaged())
	}

	p.isOnline = true
	p.seal()
	if copied := p.mustCopy(); copied < 200_000 || copied > 240_000 {
		t.Errorf("the repair costs %d bytes, want those of the lost pack", copied)
	}
}

func TestOnlyANewVersionRewritesMostlyDeadPacks(t *testing.T) {
	p := newPin(t)
	isUsed := func(pack packs.Pack) bool {
		return slices.ContainsFunc(p.listPacks(), func(other packs.Pack) bool { return other.ID == pack.ID })
	}
	var made []packs.Pack
	for _, prefix := range []string{"a", "b"} {
		p.writeMany(prefix, 10, 20_000)
		p.seal()
		p.mustCopy()
		made = append(made, p.listPacks()[len(p.listPacks())-1])
	}

	for i := range 9 {
		os.Remove(filepath.Join(p.folder, fmt.Sprint("a", i)))
		os.Remove(filepath.Join(p.folder, fmt.Sprint("b", i)))
	}
	p.seal()
	if p.mustCopy(); !isUsed(made[0]) || isUsed(made[1]) {
		t.Errorf("the pack of the first version is used: %v; that of the second: %v", isUsed(made[0]), isUsed(made[1]))
	}

	for range 2 { // a small pack is mostly padding
		p.write("note", []byte(p.id.String()))
		p.seal()
		p.mustCopy()
	}
	p.seal()
	if copied := p.mustCopy(); copied > 0 {
		t.Errorf("an unchanged folder costs %d bytes", copied)
	}
}

func TestFileThatMovesDuringTheReadingStays(t *testing.T) {
	p := newPin(t)
	p.write("draft", []byte("letter"))
	p.onBegin = func() { os.Rename(filepath.Join(p.folder, "draft"), filepath.Join(p.folder, "final")) }

	p.seal()
	p.mustCopy()
}

// The progress is reported after the walk, so that is when this test changes a file.
func TestOnlyAFileThatKeepsChangingIsMarked(t *testing.T) {
	for _, x := range []struct{ edits, marked int }{{1, 0}, {100, 1}} {
		p := newPin(t)
		p.write("film", make([]byte, 1<<20))
		text := []byte("log")
		p.write("log", text)
		p.onBegin = func() {
			if len(text) < len("log")+x.edits {
				text = append(text, '.')
				p.write("log", text)
			}
		}

		p.seal()
		if _, lacking := p.copy(); lacking > 0 || len(p.restore()) != 2 || len(text) == len("log") {
			t.Fatalf("with %d edits, the version is not whole", x.edits)
		}
		if problems := p.result.Problems; problems.Count != int64(x.marked) {
			t.Errorf("with %d edits, it marks %v; want %d entries", x.edits, problems.First, x.marked)
		}
	}
}
