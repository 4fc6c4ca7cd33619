package listing

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
)

// countingReader counts the bytes that were read.
type countingReader struct {
	*bytes.Reader
	read int
}

func (r *countingReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	r.read += n
	return n, err
}

func encode(paths []string) (list []byte) {
	for _, p := range paths {
		e := names.Entry{Path: names.Path(p), Kind: names.KindFile, ID: content.Root([]byte(p)), Size: int64(len(p))}
		if strings.HasSuffix(p, ".empty") {
			e = names.Entry{Path: e.Path, Kind: names.KindDir}
		}
		list = names.AppendEntry(list, e)
	}
	return list
}

func TestFindReadsASmallPartOfTheListing(t *testing.T) {
	var paths []string
	for i := range 50_000 {
		paths = append(paths, fmt.Sprintf("d%03d/file %06d", i/100, i))
		if i%1000 == 0 {
			paths = append(paths, fmt.Sprintf("d%03d.txt", i/100), fmt.Sprintf("d%03d/%s.empty", i/100, strings.Repeat("long", 60)))
		}
	}
	slices.Sort(paths)
	list := encode(paths)
	for i := 0; i < len(paths); i += 97 {
		r := &countingReader{Reader: bytes.NewReader(list)}
		e, found, err := Find(r, int64(len(list)), names.Path(paths[i]))
		if err != nil || !found || string(e.Path) != paths[i] {
			t.Fatalf("Find(%s) = %+v, %v, %v", paths[i], e, found, err)
		}
		if r.read > len(list)/10 {
			t.Fatalf("Find(%s) has read %d of %d bytes", paths[i], r.read, len(list))
		}
	}
	for p, want := range map[string]string{
		"d000": "d000/file 000000", "d499": "d499/file 049900", "d010": "d010/file 001000",
		"d": "", "a": "", "e": "", "d000/file": "", "d499/file 049999/x": "", "d010.tx": "",
	} {
		e, found, err := Find(bytes.NewReader(list), int64(len(list)), names.Path(p))
		if err != nil || found != (want != "") || (found && string(e.Path) != want && !strings.HasSuffix(string(e.Path), ".empty")) {
			t.Errorf("Find(%s) = %+v, %v, %v, want %q", p, e, found, err, want)
		}
	}
	if _, found, err := Find(bytes.NewReader(nil), 0, "a"); found || err != nil {
		t.Errorf("Find in an empty listing = %v, %v", found, err)
	}
}

func TestFindRefusesBadListings(t *testing.T) {
	var paths []string
	for i := range 5000 {
		paths = append(paths, fmt.Sprintf("%06d", i))
	}
	sorted := encode(paths)
	slices.Reverse(paths)
	for name, list := range map[string][]byte{
		"out of order":  encode(paths),
		"no lines":      bytes.Repeat([]byte("x"), 1<<20),
		"no entries":    bytes.Repeat([]byte("{}\n"), 1<<18),
		"cut off":       sorted[:len(sorted)-1],
		"only newlines": bytes.Repeat([]byte("\n"), 1<<18),
	} {
		if _, _, err := Find(bytes.NewReader(list), int64(len(list)), "999999"); !errors.Is(err, names.ErrBadListing) {
			t.Errorf("%s: %v, want ErrBadListing", name, err)
		}
	}
	if _, _, err := Find(bytes.NewReader(sorted), int64(len(sorted))+1<<20, "999999"); err == nil || errors.Is(err, io.EOF) {
		t.Errorf("a listing shorter than its size: %v", err)
	}
}

func TestChildrenReadsASmallPartOfTheListing(t *testing.T) {
	var paths []string
	for i := range testset.Count(10_000, 40_000, 40_000) {
		paths = append(paths, fmt.Sprintf("top/big/%06d", i), fmt.Sprintf("z%02d/%06d", i/5000, i))
		if i%1000 == 0 {
			paths = append(paths, fmt.Sprintf("top/%06d.txt", i), fmt.Sprintf("top/small %d/a", i), fmt.Sprintf("top/small %d.empty", i))
		}
	}
	paths = append(paths, "top.txt", "top/big.txt", "top/big0", "topmost")
	slices.Sort(paths)
	list := encode(paths)
	for _, dir := range []string{"", "top", "top/big", "top/small 3000", "top/small 3000.empty", "none", "z07"} {
		within := strings.TrimPrefix(dir+"/", "/")
		var all, children []string // the right answers
		for _, p := range paths {
			rest, inside := strings.CutPrefix(p, within)
			if !inside && p != dir {
				continue
			}
			all = append(all, p)
			name, _, _ := strings.Cut(rest, "/")
			if len(children) == 0 || children[len(children)-1] != name {
				children = append(children, name)
			}
		}
		read := func(from func(io.ReadSeeker, int64, names.Path) iter.Seq2[names.Entry, error]) (got []string, n int) {
			r := &countingReader{Reader: bytes.NewReader(list)}
			for e, err := range from(r, int64(len(list)), names.Path(dir)) {
				if err != nil {
					t.Fatalf("%q: %v", dir, err)
				}
				got = append(got, string(e.Path))
			}
			return got, r.read
		}
		if got, _ := read(Within); !slices.Equal(got, all) {
			t.Errorf("Within(%q) yields %d entries, want %d", dir, len(got), len(all))
		}
		got, n := read(Children)
		var direct []string
		for _, p := range got {
			name, _, _ := strings.Cut(strings.TrimPrefix(p, within), "/")
			if len(direct) == 0 || direct[len(direct)-1] != name {
				direct = append(direct, name)
			}
		}
		if !slices.Equal(direct, children) {
			t.Errorf("Children(%q) = %q, want %q", dir, direct, children)
		}
		if dir != "top/big" && n > len(list)/4 {
			t.Errorf("Children(%q) has read %d of %d bytes", dir, n, len(list))
		}
	}
}
