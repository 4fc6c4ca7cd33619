package packs

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/seal"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

type folder map[names.Path][]byte

// history seals the versions of one pin, and has the packs of all of them.
type history struct {
	t      testing.TB
	ledger Ledger
	packs  map[Name][]byte
	sent   int // bytes of the new packs of the last version

	stagesAll bool
}

var testSecrets = Secrets{seal.Key{1}, seal.Key{2}, seal.Key{3}, seal.Key{4}}

func newHistory(t testing.TB) *history {
	return &history{t: t, ledger: Ledger{Secrets: testSecrets}, packs: map[Name][]byte{}, stagesAll: true}
}

// version has only its own packs.
type version struct {
	head  seal.Head
	packs map[Name][]byte
	files folder
	attrs []disk.Attrs
	reads int
}

func (h *history) stage(p Pack, data []byte, isRequired bool) (bool, error) {
	if content.Root(data) != p.ID || int64(len(data)) != p.Size {
		h.t.Errorf("pack %s is described wrongly", p.Name.Path())
	}
	h.packs[p.Name] = slices.Clone(data)
	h.sent += len(data)
	return h.stagesAll || isRequired, nil
}

// seal makes a version without the packs with these indexes. dirs has further attributes.
func (h *history) seal(files folder, abandoned []int, dirs ...disk.Attrs) *version {
	h.t.Helper()
	h.sent = 0
	w := NewWriter(&h.ledger, len(h.packs) == 0, h.stage)
	defer w.Close()

	v := &version{head: seal.Head{Kind: names.KindDir}, packs: map[Name][]byte{}, files: maps.Clone(files), attrs: dirs}
	var entries []names.Entry
	h.ledger.Files = nil
	for _, p := range slices.Sorted(maps.Keys(files)) {
		size := int64(len(files[p]))
		id, parts, err := w.AddFile(bytes.NewReader(files[p]), size, true)
		if err != nil || id != content.Root(files[p]) {
			h.t.Fatalf("AddFile(%s) = %v, %v", p, id, err)
		}
		h.ledger.Files = append(h.ledger.Files, File{Path: p, ID: id, Parts: parts, IsOnDisk: true})
		entries = append(entries, names.Entry{Path: p, Kind: names.KindFile, ID: id, Size: size})
		v.attrs = append(v.attrs, disk.Attrs{Path: p, Mtime: 1e18, Mode: 0o644})
		v.head.Size += size
	}
	slices.SortFunc(v.attrs, func(a, b disk.Attrs) int { return bytes.Compare([]byte(a.Path), []byte(b.Path)) })

	err := w.Flush()
	for _, i := range abandoned {
		w.Abandon(i)
	}
	for _, f := range h.ledger.Files {
		err = errors.Join(err, w.MoveParts(h.t.Context(), f, bytes.NewReader(files[f.Path])))
	}
	top, finishErr := w.Finish(names.KindDir, entries, v.attrs)
	if err := errors.Join(err, finishErr); err != nil {
		h.t.Fatal(err)
	}

	v.head.Table = top.Append(nil)
	for _, p := range h.ledger.Packs {
		v.packs[p.Name] = h.packs[p.Name]
	}
	return v
}

func (v *version) read(pack Name, offset int64, b []byte) error {
	v.reads++
	_, err := bytes.NewReader(v.packs[pack]).ReadAt(b, offset)
	return err
}

func (v *version) open(t testing.TB) *Tree {
	t.Helper()
	tree, err := Open(v.head, v.read)
	if err != nil {
		t.Fatal(err)
	}
	return tree
}

func readAll(t testing.TB, r io.Reader) []byte {
	t.Helper()
	data, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func (v *version) mustBeWhole(t *testing.T) {
	t.Helper()
	tree := v.open(t)

	var listing, attrs []byte
	left := maps.Clone(v.files)
	for e, err := range tree.Entries() {
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(readAll(t, tree.OpenFile(e.Link)), v.files[e.Path]) {
			t.Errorf("%s has other bytes", e.Path)
		}
		if found, a, ok, err := tree.FindFile(e.Path); !ok || found.ID != e.ID || a.Path != e.Path {
			t.Errorf("FindFile(%s) = %v, %v, %v, %v", e.Path, found.Entry, a, ok, err)
		}
		delete(left, e.Path)
		listing = names.AppendEntry(listing, e.Entry)
	}
	for _, a := range v.attrs {
		attrs = disk.AppendAttrs(attrs, a)
	}

	if len(left) > 0 {
		t.Errorf("%d files are missing", len(left))
	}
	if !bytes.Equal(readAll(t, tree.Listing()), listing) || !bytes.Equal(readAll(t, tree.Attrs()), attrs) {
		t.Error("the listing or the attributes differ from those that were sealed")
	}
}

func manyFiles(count int) folder {
	files := folder{}
	for i := range count {
		files[names.Path(fmt.Sprintf("d%d/f%d", i%7, i))] = sharetest.Bytes(i%900, fmt.Sprint(i))
	}
	return files
}

func TestEachVersionIsWholeByItself(t *testing.T) {
	testset.Slow(t)
	for seed := range uint64(testset.Count(2, 6, 200)) {
		r := rand.New(rand.NewPCG(seed, 0))
		h := newHistory(t)
		files := folder{}
		versions := []*version{h.seal(files, nil)}

		for range 8 {
			maps.Copy(files, manyFiles(r.IntN(200)))
			files[names.Path(fmt.Sprint("large", r.IntN(3)))] = make([]byte, r.IntN(3<<20))
			for _, p := range slices.Sorted(maps.Keys(files)) {
				switch at := r.IntN(len(files[p]) + 1); r.IntN(6) {
				case 0:
					delete(files, p)
				case 1:
					files[p] = slices.Concat(files[p][:at], sharetest.Table(r.IntN(at+9), fmt.Sprint(r.Int())), files[p][at:])
				}
			}
			versions = append(versions, h.seal(files, r.Perm(len(h.ledger.Packs))[:r.IntN(2)]))

			if r.IntN(2) == 0 { // as on a device that has lost its ledger
				ledger, err := ReadLedger(versions[len(versions)-1].open(t), h.ledger.Entries())
				ledger.Secrets = testSecrets
				h.ledger = ledger
				if h.seal(files, nil); err != nil || h.sent > 0 {
					t.Fatalf("seed %d: the ledger of the table needs %d new bytes: %v", seed, h.sent, err)
				}
			}
		}

		for _, v := range versions {
			v.mustBeWhole(t)
		}
	}
}

func TestVersionCostsWhatHasChanged(t *testing.T) {
	testset.Slow(t)
	h := newHistory(t)
	files := manyFiles(3000)
	files["film"] = sharetest.Bytes(30<<20, "film")
	first := h.seal(files, nil)

	if again := h.seal(files, nil); h.sent > 0 || !bytes.Equal(again.head.Table, first.head.Table) {
		t.Errorf("an unchanged folder costs %d bytes, or has another table", h.sent)
	}

	files["d3/f3"] = []byte("edited")
	files["d3/renamed"] = files["d4/f4"]
	if h.seal(files, nil); h.sent > 32<<10 {
		t.Errorf("two small changes cost %d bytes", h.sent)
	}

	files["film"] = slices.Insert(files["film"], 5<<20, []byte("inserted")...)
	v := h.seal(files, nil)
	if h.sent > 2*partMax {
		t.Errorf("an insertion costs %d bytes", h.sent)
	}

	v.reads = 0
	if _, _, found, err := v.open(t).FindFile("d5/f5"); !found || v.reads > 4 {
		t.Errorf("finding a file takes %d parts: %v, %v", v.reads, found, err)
	}
	v.mustBeWhole(t)
}

func TestPacksHideTheirParts(t *testing.T) {
	testset.Slow(t)
	h := newHistory(t)
	files := folder{}
	for i := range 300 {
		files[names.Path(fmt.Sprintf("%03d", i))] = sharetest.Bytes(100<<10, fmt.Sprint(i))
	}
	h.seal(files, nil)

	var short int
	for i, usage := range h.ledger.MeasureUsage() {
		size := h.ledger.Packs[i].Size
		if size != PackSize {
			short++
		}
		if size > usage.Live*9/8 {
			t.Errorf("a pack of %d bytes has only %d of parts", size, usage.Live)
		}
		if data := h.packs[h.ledger.Packs[i].Name]; bytes.Contains(data, make([]byte, 16)) {
			t.Error("the padding of a pack can be told from its parts")
		}
	}
	if short != 1 {
		t.Errorf("%d packs have another size than a full one", short)
	}

	var inOrder int
	keys := map[seal.Key]bool{}
	for i, f := range h.ledger.Files[1:] {
		before, part := h.ledger.Parts[h.ledger.Files[i].Parts[0]], h.ledger.Parts[f.Parts[0]]
		if before.Pack == part.Pack && before.Offset+before.Length == part.Offset {
			inOrder++
		}
		keys[part.Key] = true
	}
	if inOrder > 20 || len(keys) != len(files)-1 {
		t.Errorf("%d files follow their neighbor, and there are %d keys", inOrder, len(keys))
	}

	h.seal(files, []int{0})
	moved := slices.DeleteFunc(slices.Clone(h.ledger.Parts), func(p Part) bool { return keys[p.Key] })
	if len(moved) < 70 {
		t.Errorf("only %d parts have new keys after their pack was abandoned", len(moved))
	}
}

func TestCutsDependOnBothSecrets(t *testing.T) {
	data := sharetest.Bytes(4<<20, "film")
	want := listCuts(testSecrets, data)

	for _, other := range []Secrets{{Gear: seal.Key{9}, Cut: testSecrets.Cut}, {Gear: testSecrets.Gear, Cut: seal.Key{9}}} {
		if got := listCuts(other, data); slices.ContainsFunc(got, func(n int) bool { return n != partMax && slices.Contains(want, n) }) {
			t.Errorf("other secrets give the lengths %v, some of which are among %v", got, want)
		}
	}
}

func listCuts(s Secrets, data []byte) (lengths []int) {
	for c := newCutter(s); len(data) > 0; data = data[lengths[len(lengths)-1]:] {
		lengths = append(lengths, c.findEnd(data))
	}
	return lengths
}

func TestFileWithAnotherSizeIsRefused(t *testing.T) {
	h := newHistory(t)
	w := NewWriter(&h.ledger, true, h.stage)
	defer w.Close()

	for _, size := range []int64{0, 3, 5} {
		if _, _, err := w.AddFile(bytes.NewReader([]byte("four")), size, true); !errors.Is(err, seal.ErrChanged) {
			t.Errorf("four bytes as %d: %v", size, err)
		}
	}
}

type nopCloser struct{ io.ReadSeeker }

func (nopCloser) Close() error { return nil }

func TestPackIsMadeAgainOnlyFromTheSameBytes(t *testing.T) {
	testset.Slow(t)
	h := newHistory(t)
	h.stagesAll = false
	files := manyFiles(500)
	files["film"] = sharetest.Bytes(18<<20, "film")
	files["text"] = sharetest.Table(5<<20, "text")
	h.seal(files, nil)

	countFailures := func() (failures int) {
		for _, r := range h.ledger.ListRecipes() {
			m := Maker{Recipe: r, Open: func(local string) (io.ReadSeekCloser, error) {
				return nopCloser{bytes.NewReader(files[names.Path(local)])}, nil
			}}
			for i, want := range slices.Collect(slices.Chunk(h.packs[r.Pack.Name], content.GroupSize)) {
				got := make([]byte, len(want))
				if err := m.MakeGroup(int64(i), got); errors.Is(err, seal.ErrChanged) {
					failures++
				} else if err != nil || !bytes.Equal(got, want) {
					t.Fatalf("chunk group %d differs: %v", i, err)
				}
			}
		}
		return failures
	}
	if n := countFailures(); n > 0 || len(h.ledger.ListRecipes()) != 2 {
		t.Fatalf("%d chunk groups of %d packs can't be made", n, len(h.ledger.ListRecipes()))
	}

	for at := 0; at < len(files["film"]); at += 3 << 20 {
		files["film"][at]++
	}
	if n := countFailures(); n == 0 || n > 30 {
		t.Errorf("after six edits, %d chunk groups can't be made", n)
	}

	w := NewWriter(&h.ledger, false, h.stage)
	defer w.Close()
	for i := range h.ledger.Packs {
		w.Abandon(i)
	}
	if err := w.MoveParts(t.Context(), *FindFile(h.ledger.Files, "film"), bytes.NewReader(files["film"])); !errors.Is(err, seal.ErrChanged) {
		t.Errorf("moving the parts of an edited file: %v", err)
	}
}

func TestFileOfAClosedDirectoryIsPrivateAlone(t *testing.T) {
	files := manyFiles(300)
	for dir, closed := range map[names.Path][]names.Path{"d1": {"d1/f99"}, disk.AttrsRoot: {"d1/f99", "d2/f100"}} {
		tree := newHistory(t).seal(files, nil, disk.DirAttrs(dir, 0o750)).open(t)

		for _, p := range []names.Path{"d1/f99", "d2/f100"} {
			_, a, _, err := tree.FindFile(p)
			if isPrivate := a.Mode == 0o600; err != nil || isPrivate != slices.Contains(closed, p) {
				t.Errorf("with %s closed, %s has the mode %o: %v", dir, p, a.Mode, err)
			}
		}
	}
}

// A reader knows the keys of the parts, and may be able to pin other packs beside the owner's file keys.
func TestReaderCannotReplaceAPart(t *testing.T) {
	v := newHistory(t).seal(folder{"will": []byte("all to Ann")}, nil)
	e, _, _, err := v.open(t).FindFile("will")
	if err != nil {
		t.Fatal(err)
	}

	forged := newCipher(e.Link.Key).Seal(nil, zeroNonce[:], newPlainBody([]byte("all to Eve")), nil)
	copy(v.packs[e.Link.Pack][e.Link.Offset:], forged)
	if got, err := io.ReadAll(v.open(t).OpenFile(e.Link)); !errors.Is(err, seal.ErrDamaged) {
		t.Errorf("read %q, %v", got, err)
	}
}

func TestNodeCannotRepeatSmallParts(t *testing.T) {
	link := func(size int64, first names.Path) Link { return Link{Length: 99, Size: size, First: first} }
	for why, children := range map[string][]Link{
		"a leaf twice":                                  {link(1, "a"), link(1, "a")},
		"a leaf after the next":                         {link(1, "a"), link(1, "x")},
		"leaves in the wrong order":                     {link(1, "a"), link(1, "c"), link(1, "b")},
		"tiny pieces of a file":                         {link(1, ""), link(1, "")},
		"a tiny last piece that is not the file's last": {link(partMin, ""), link(1, "")},
	} {
		parent := Link{Level: 1, First: children[0].First, isFollowed: true}
		if parent.First != "" {
			parent.next = "m"
		}
		var plain []byte
		for _, c := range children {
			plain = c.Append(plain)
			parent.Size += c.Size
		}
		if _, err := decodeNode(plain, parent); !errors.Is(err, seal.ErrDamaged) {
			t.Errorf("a node with %s: %v", why, err)
		}
	}
}

func FuzzDecodeLink(f *testing.F) {
	f.Add(newHistory(f).seal(manyFiles(3), nil).head.Table)
	f.Fuzz(func(t *testing.T, b []byte) {
		l, _, err := DecodeLink(b)
		if err != nil {
			return
		}
		if again, rest, err := DecodeLink(l.Append(nil)); again != l || len(rest) > 0 || err != nil {
			t.Errorf("the link changes when it is encoded again: %v", err)
		}
	})
}

func FuzzDecodeBulk(f *testing.F) {
	h := newHistory(f)
	h.seal(manyFiles(3), nil)
	h.ledger.Files[1].Local = "spelled differently"
	bulk := h.ledger.AppendBulk(nil)
	f.Add(bulk)

	again := Ledger{Packs: h.ledger.Packs}
	isSame := again.DecodeBulk(bulk) && reflect.DeepEqual(again.Files, h.ledger.Files) && slices.Equal(again.Parts, h.ledger.Parts)
	if !isSame || len(bulk) != h.ledger.MeasureBulk() {
		f.Error("a ledger changes when it is stored, or has another length than was measured")
	}

	f.Fuzz(func(t *testing.T, b []byte) {
		if l := (Ledger{Packs: h.ledger.Packs}); l.DecodeBulk(b) {
			l.ListRecipes()
		}
	})
}

func FuzzExpand(f *testing.F) {
	f.Add(compress(newPlainBody(make([]byte, partMax))))
	f.Add(compress(newPlainBody(make([]byte, partMax+1))))
	f.Add(compress(newPlainBody(sharetest.Table(2000, "text"))))
	f.Fuzz(func(t *testing.T, body []byte) {
		if plain, ok := expand(body); ok && len(plain) > max(partMax, len(body)) {
			t.Errorf("a body expands to %d bytes", len(plain))
		}
	})
}

// FuzzTree gives a tree other plain bytes for its top, as a hostile pinner could.
func FuzzTree(f *testing.F) {
	files := manyFiles(30)
	files["large"] = make([]byte, partMax+9)
	v := newHistory(f).seal(files, nil)
	tree := v.open(f)
	tree.walk(tree.top, func(l Link) error {
		plain, err := tree.readPart(l)
		f.Add(l.Append(nil), plain)
		return err
	})

	f.Fuzz(func(t *testing.T, top, plain []byte) {
		tree, err := Open(seal.Head{Kind: names.KindDir, Size: v.head.Size, Table: top}, v.read)
		if err != nil {
			return
		}
		tree.recent.Add(tree.top.ID, plain)

		io.Copy(io.Discard, tree.Listing())
		io.Copy(io.Discard, tree.Attrs())
		ReadLedger(tree, nil)
		var last names.Path
		for e, err := range tree.Entries() {
			if err != nil {
				return
			}
			if e.Path <= last {
				t.Fatalf("%q comes after %q", e.Path, last)
			}
			last = e.Path

			if found, _, ok, _ := tree.FindFile(e.Path); ok && found.Entry != e.Entry {
				t.Fatalf("the listing has %v, and the search finds %v", e.Entry, found.Entry)
			}
			io.CopyN(io.Discard, tree.OpenFile(e.Link), 2*partMax)
		}
	})
}

func BenchmarkCut(b *testing.B) {
	data := sharetest.Bytes(32<<20, "film")
	b.SetBytes(int64(len(data)))
	for b.Loop() {
		listCuts(testSecrets, data)
	}
}

func TestFindPartsYieldsEachPartForOneRange(t *testing.T) {
	const size = 6 << 20
	tree := newHistory(t).seal(folder{"film": sharetest.Bytes(size, "film")}, nil).open(t)
	file, _, _, _ := tree.FindFile("film")

	var at int64
	for from := int64(0); from < size; from += 300_000 {
		for part := range tree.FindParts(file.Link, from, from+300_000) {
			plain := readAll(t, io.NewSectionReader(tree.OpenFile(file.Link), at, part.Size))
			if at < from || at >= from+300_000 || content.Root(plain) != part.ID {
				t.Fatalf("the range from %d has a part that does not begin at %d", from, at)
			}
			at += part.Size
		}
	}
	if at != size {
		t.Errorf("the parts have %d bytes", at)
	}
}
