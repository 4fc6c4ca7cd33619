package search

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// scanOf returns a scan of one directory with files at these paths.
func scanOf(t testing.TB, paths []string) Scan {
	t.Helper()
	var listing []byte
	for _, p := range slices.Sorted(slices.Values(paths)) {
		listing = names.AppendEntry(listing, names.Entry{Path: names.Path(p), Kind: names.KindFile, ID: content.Root([]byte(p)), Size: 5})
	}
	dir := catalog.Record{Key: 1, Share: report.Share{Name: "Media", Kind: names.KindDir, ID: content.Root([]byte("listing"))}}
	s := Scan{Listings: t.TempDir(), Shares: func(yield func(catalog.Record, error) bool) { yield(dir, nil) },
		MayOpen: func(catalog.Record) bool { return true }, MayGet: func(catalog.Record, names.Entry) bool { return true }}
	if err := os.WriteFile(filepath.Join(s.Listings, dir.ID.Hex()), listing, 0o600); err != nil {
		t.Fatal(err)
	}
	return s
}

func runScan(ctx context.Context, t testing.TB, s Scan, query string) (paths []names.Path, scanned Scanned) {
	t.Helper()
	var err error
	s.Query, err = names.ParseQuery(query)
	if err != nil {
		t.Fatal(err)
	}
	scanned, err = s.Run(ctx)
	if err != nil {
		t.Fatal(err)
	}
	for _, dir := range scanned.Dirs {
		for _, e := range dir.Entries {
			paths = append(paths, e.Path)
		}
	}
	return paths, scanned
}

func TestScanFindsFilesAndEachSubdirectoryOnce(t *testing.T) {
	s := scanOf(t, []string{"Holiday/a.jpg", "Holiday/b/c.jpg", "Holiday.txt", `Films/a "holiday".mp4`, "other.txt"})
	for query, want := range map[string][]names.Path{
		"holiday":         {`Films/a "holiday".mp4`, "Holiday.txt", "Holiday"},
		"holiday size:<9": {`Films/a "holiday".mp4`, "Holiday.txt"},
		"holiday size:>9": nil,
		"kind":            nil,
		"films holiday":   {`Films/a "holiday".mp4`},
		"media other":     {"other.txt"},
		"media":           nil,
		"films other":     nil,
		"holiday ext:jpg": {"Holiday/a.jpg", "Holiday/b/c.jpg"},
	} {
		got, scanned := runScan(t.Context(), t, s, query)
		if !slices.Equal(got, want) || scanned.HasMore || scanned.IsUnfinished {
			t.Errorf("%s finds %q in %+v, want %q", query, got, scanned, want)
		}
	}
}

func TestScanSaysWhereItStopped(t *testing.T) {
	var paths []string
	for i := range wire.EntriesMax + 1 {
		paths = append(paths, fmt.Sprint("short ", i), fmt.Sprint("long ", i, strings.Repeat("&", 240)))
	}
	s := scanOf(t, paths)
	if got, scanned := runScan(t.Context(), t, s, "short"); len(got) != wire.EntriesMax || !scanned.HasMore {
		t.Errorf("%d short names, and more: %v", len(got), scanned.HasMore)
	}
	_, scanned := runScan(t.Context(), t, s, "long")
	var line strings.Builder
	err := wire.WriteLine(&line, wire.DirOf(content.Root(nil), "Media", false, scanned.Dirs[0].Entries))
	if err != nil || line.Len() > wire.MetaLineMax || !scanned.HasMore {
		t.Errorf("the long names take %d bytes, %v, and more: %v", line.Len(), err, scanned.HasMore)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, scanned := runScan(ended, t, s, "short"); !scanned.IsUnfinished {
		t.Error("a scan without time counts as finished")
	}
	s.Listings = t.TempDir()
	if _, scanned := runScan(t.Context(), t, s, "short"); !scanned.IsUnfinished {
		t.Error("a scan without its listing counts as finished")
	}
}

// BenchmarkScan searches 100,000 files for the last one.
func BenchmarkScan(b *testing.B) {
	for name, format := range map[string]string{"ASCII": "Photos/Holiday %03d/IMG_%06d.jpg", "accents": "Fotoğraflar/Tatil %03d/İlhanlı Café %06d.jpg"} {
		var paths []string
		for i := range 100_000 {
			paths = append(paths, fmt.Sprintf(format, i/200, i))
		}
		s := scanOf(b, paths)
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if got, _ := runScan(b.Context(), b, s, "099999"); len(got) != 1 {
					b.Fatalf("found %q", got)
				}
			}
		})
	}
}
