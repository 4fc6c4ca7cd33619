package seal

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// tree is a directory for tests: path → plain bytes.
type tree map[names.Path]string

func (d tree) open(p names.Path) (io.ReadCloser, error) {
	return io.NopCloser(strings.NewReader(d[p])), nil
}

func entry(path names.Path, size int64) names.Entry {
	return names.Entry{Path: path, Kind: names.KindFile, Size: size}
}

func TestSealedDirectoryOpens(t *testing.T) {
	d := tree{"a.txt": "marker", "b/empty": "", "b/large": string(sharetest.Bytes(3*SegmentLen, "large"))}
	entries := []names.Entry{entry("a.txt", 6), entry("b/empty", 0), entry("b/large", 3*SegmentLen), {Path: "c", Kind: names.KindDir}}
	entries[0].Executable = true
	attrs := `{"path":"a.txt","mtime":1767323045678000000,"mode":493}` + "\n"
	var data bytes.Buffer
	h, err := WriteDir(&data, entries, []byte(attrs), d.open)
	if err != nil {
		t.Fatal(err)
	}
	if want := content.Root(encodeListing(entries)); h.ID != want {
		t.Errorf("the ID is %s; that of the listing is %s", h.ID, want)
	}
	h.Name = "taxes"
	h.Made = testHead().Made
	r := NewRecovery()
	h, err = OpenHead(bytes.NewReader(sealHead(t, h, r.Recipient())), r.Identity())
	if err != nil {
		t.Fatal(err)
	}
	plain, err := h.Open(bytes.NewReader(data.Bytes()), int64(data.Len()))
	if err != nil {
		t.Fatal(err)
	}
	var got []names.Entry
	for f, err := range h.Files(plain) {
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, f.Entry)
		if f.Kind == names.KindDir {
			continue
		}
		var file bytes.Buffer
		if err := Copy(&file, io.NewSectionReader(plain, f.Offset, f.Size), f.Size, f.ID); err != nil || file.String() != d[f.Path] {
			t.Errorf("%s: %d other bytes, %v", f.Path, file.Len(), err)
		}
	}
	if diff := cmp.Diff(entries, got); diff != "" {
		t.Error(diff)
	}
	gotAttrs, err := io.ReadAll(io.NewSectionReader(plain, h.Attrs[0], h.Attrs[1]))
	if err != nil || string(gotAttrs) != attrs {
		t.Errorf("attributes %q, %v", gotAttrs, err)
	}
	if _, err := h.Open(bytes.NewReader(data.Bytes()), int64(data.Len())-sealedLen); !errors.Is(err, ErrDamaged) {
		t.Errorf("data without a segment: %v", err)
	}
}

func TestSealedFileOpens(t *testing.T) {
	for _, size := range testSizes {
		want := sharetest.Bytes(size, "plain")
		var data, got bytes.Buffer
		h, err := WriteFile(&data, int64(size), bytes.NewReader(want))
		if err != nil {
			t.Fatal(err)
		}
		plain, err := h.Open(bytes.NewReader(data.Bytes()), int64(data.Len()))
		if err != nil {
			t.Fatal(err)
		}
		if err := Copy(&got, io.NewSectionReader(plain, 0, h.Size), h.Size, h.ID); err != nil || !bytes.Equal(got.Bytes(), want) {
			t.Errorf("%d bytes: opened to %d other bytes, %v", size, got.Len(), err)
		}
		if err := Copy(io.Discard, io.NewSectionReader(plain, 0, h.Size), h.Size, content.Root([]byte("other"))); !errors.Is(err, ErrDamaged) {
			t.Errorf("%d bytes with another ID: %v", size, err)
		}
	}
}

func TestChangedFilesAreNotSealed(t *testing.T) {
	for _, size := range []int64{0, 5, 7, 1 << 20} {
		if _, err := WriteFile(io.Discard, size, strings.NewReader("marker")); !errors.Is(err, ErrChanged) {
			t.Errorf("a file of 6 bytes as one of %d: %v", size, err)
		}
		_, err := WriteDir(io.Discard, []names.Entry{entry("a", size)}, nil, tree{"a": "marker"}.open)
		if !errors.Is(err, ErrChanged) || !strings.Contains(err.Error(), "seal a:") {
			t.Errorf("in a directory: %v", err)
		}
	}
}

func TestBadListingsAreNotSealed(t *testing.T) {
	for why, entries := range map[string][]names.Entry{
		"out of order":    {entry("b", 0), entry("a", 0)},
		"an invalid path": {entry("../a", 0)},
		"a negative size": {entry("a", -1)},
	} {
		if _, err := WriteDir(io.Discard, entries, nil, tree{}.open); !errors.Is(err, names.ErrBadListing) {
			t.Errorf("%s: %v", why, err)
		}
	}
	large := []names.Entry{{Path: "a", Kind: names.KindFile, Size: content.SizeMax}, {Path: "b", Kind: names.KindFile, Size: 1}}
	if _, err := WriteDir(io.Discard, large, nil, tree{}.open); !errors.Is(err, content.ErrInvalidSize) {
		t.Errorf("more than 2^50 bytes: %v", err)
	}
}

// hostileDir returns a Head whose listing is the given text, and its plain bytes.
func hostileDir(files, listing string) (Head, *bytes.Reader) {
	size, length := int64(len(files)), int64(len(listing))
	h := Head{Kind: names.KindDir, Size: size, ID: content.Root([]byte(listing)), Index: [2]int64{size, length}, Attrs: [2]int64{size + length, 0}}
	return h, bytes.NewReader([]byte(files + listing))
}

func filesError(h Head, plain io.ReaderAt) error {
	for f, err := range h.Files(plain) {
		if err != nil {
			return err
		}
		if f.Offset < 0 || f.Size < 0 || f.Offset+f.Size > h.Size {
			return errors.New(string(f.Path) + " is outside of the files")
		}
	}
	return nil
}

func TestHostileIndexesAreRefused(t *testing.T) {
	line := func(e names.Entry) string { return string(names.AppendEntry(nil, e)) }
	for why, listing := range map[string]string{
		"a file beyond the end":     line(entry("a", 3)) + line(entry("b", 4)),
		"sizes that overflow":       line(entry("a", 3)) + line(entry("b", content.SizeMax)),
		"a path to another place":   line(entry("../../a", 1)),
		"a path twice":              line(entry("a", 1)) + line(entry("a", 1)),
		"a line that is cut short":  strings.TrimSpace(line(entry("a", 1))),
		"a line that is too long":   line(entry(names.Path(strings.Repeat("a", names.ListingLineMax)), 1)),
		"something else than lines": "\x00\x01",
	} {
		if err := filesError(hostileDir("marker", listing)); !errors.Is(err, names.ErrBadListing) {
			t.Errorf("%s: %v", why, err)
		}
	}
	h, plain := hostileDir("marker", line(entry("a", 6)))
	if err := filesError(h, plain); err != nil {
		t.Error(err)
	}
	h.ID = content.Root(nil)
	if err := filesError(h, plain); !errors.Is(err, ErrDamaged) {
		t.Errorf("with another ID: %v", err)
	}
}

func FuzzFiles(f *testing.F) {
	f.Add(uint16(6), string(encodeListing([]names.Entry{entry("a", 3), entry("b/c", 3), {Path: "d", Kind: names.KindDir}})))
	f.Add(uint16(6), string(encodeListing([]names.Entry{entry("a", 3), entry("b", 1<<50)})))
	f.Fuzz(checkFiles)
}

func checkFiles(t *testing.T, size uint16, listing string) {
	if err := filesError(hostileDir(strings.Repeat("x", int(size)), listing)); err != nil && !errors.Is(err, names.ErrBadListing) {
		t.Fatalf("%d, %q: %v", size, listing, err)
	}
}
