package gateway

import (
	"archive/zip"
	"bytes"
	"compress/flate"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

func TestArchiveOfAnotherPeersFolderKeepsAFilePrivate(t *testing.T) {
	ann := startPeer(t)
	dir := filepath.Join(ann.dir, "home")
	modes := map[string]fs.FileMode{"key": 0o600, "notes": 0o644}
	err := errors.Join(os.Mkdir(dir, 0o755), os.Chmod(dir, 0o755))
	for name, mode := range modes {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), []byte(name), mode), os.Chmod(filepath.Join(dir, name), mode))
	}
	s, addErr := ann.lib.Add(t.Context(), dir, share.AddOptions{})
	if err := errors.Join(err, addErr); err != nil {
		t.Fatal(err)
	}

	_, whole, err := startPeer(t, ann).get(t, "GET", "/b3/"+s.ID.Hex()+"?format=zip")
	archive, zipErr := zip.NewReader(bytes.NewReader(whole), int64(len(whole)))
	if err := errors.Join(err, zipErr); err != nil || len(archive.File) != len(modes) {
		t.Fatalf("the archive has %d bytes: %v", len(whole), err)
	}
	for _, f := range archive.File {
		if f.Mode().Perm() != modes[f.Name] {
			t.Errorf("%s has the mode %s", f.Name, f.Mode())
		}
	}
}

// An archive must contain valid dates, must be readable as a stream, and must be resumable.
func TestArchiveIsReadAsAStreamAndGoesOn(t *testing.T) {
	p := startPeer(t)
	files := map[string][]byte{"ä/empty.txt": nil, "ä/run.sh": []byte("run"), "large.bin": seeded(storedMax+1, "a"), "old.jpg": seeded(storedMax, "b")}
	dir := filepath.Join(p.dir, "album")
	for name, data := range files {
		path := filepath.Join(dir, filepath.FromSlash(name))
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, data, 0o755)); err != nil {
			t.Fatal(err)
		}
	}
	taken := time.Date(2019, 5, 5, 12, 30, 2, 0, time.Local)
	scanned := time.Date(1965, 7, 13, 0, 0, 0, 0, time.Local)
	if err := errors.Join(os.Mkdir(filepath.Join(dir, "none"), 0o755), os.Chtimes(filepath.Join(dir, "large.bin"), taken, taken),
		os.Chtimes(filepath.Join(dir, "old.jpg"), scanned, scanned), os.Chmod(filepath.Join(dir, "large.bin"), 0o600)); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{".", "none", "old.jpg", "ä", "ä/empty.txt", "ä/run.sh"} { // whatever the umask is
		if err := os.Chmod(filepath.Join(dir, name), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	s, err := p.lib.Add(t.Context(), dir, share.AddOptions{})
	if err != nil {
		t.Fatal(err)
	}
	path := "/b3/" + s.ID.Hex() + "?format=zip"
	resp, whole, err := p.get(t, "GET", path)
	if err != nil || resp.Header.Get("Content-Length") != strconv.Itoa(len(whole)) {
		t.Fatalf("%s, %d bytes, %v", resp.Status, len(whole), err)
	}
	archive, err := zip.NewReader(bytes.NewReader(whole), int64(len(whole)))
	if err != nil || len(archive.File) != len(files)+1 {
		t.Fatalf("%d entries, %v", len(archive.File), err)
	}
	for _, f := range archive.File {
		date := fmt.Sprintf("%d-%02d-%02d", 1980+f.ModifiedDate>>9, f.ModifiedDate>>5&15, f.ModifiedDate&31)
		want := time.Now().Format(time.DateOnly)
		mode := fs.FileMode(0o755)
		switch f.Name {
		case "large.bin":
			want = "2019-05-05"
			mode = 0o600
		case "old.jpg":
			want = "1980-01-01"
		}
		if date != want || f.Mode().Perm() != mode || (f.Name != "none/" && f.Method != zip.Deflate) {
			t.Errorf("%s is of %s, %s, method %d; want %s, %s", f.Name, date, f.Mode(), f.Method, want, mode)
		}
	}
	if err := readStream(whole, files); err != nil {
		t.Error(err)
	}
	tag := resp.Header.Get("ETag")
	page, _, err := p.get(t, "GET", "/b3/"+s.ID.Hex())
	if cached := []string{resp.Header.Get("Cache-Control"), page.Header.Get("Cache-Control")}; err != nil || !slices.Equal(cached, []string{"no-cache", "no-cache"}) {
		t.Errorf("an archive and a page, which have dates, are cached as %q, %v", cached, err)
	}
	for _, c := range []struct {
		header, value string
		status        int
	}{
		{"If-None-Match", tag, 304}, {"If-None-Match", `"other", W/` + tag, 304}, {"If-None-Match", "*", 304}, {"If-None-Match", `"other"`, 200},
		{"If-Match", tag, 200}, {"If-Match", "*", 200}, {"If-Match", `"other"`, 412}, {"If-Match", "W/" + tag, 412},
	} {
		resp, body, err := p.get(t, "GET", path, c.header, c.value)
		if err != nil || resp.StatusCode != c.status || (c.status != 200 && len(body) > 0) || resp.Header.Get("ETag") != tag {
			t.Errorf("%s: %s: %s, %d bytes, %v, want %d", c.header, c.value, resp.Status, len(body), err, c.status)
		}
	}
	for _, c := range []struct {
		header []string
		from   int
	}{
		{[]string{"Range", "bytes=0-"}, 0}, {[]string{"Range", "bytes=1-"}, 1}, {[]string{"Range", "bytes=70000-", "If-Range", tag}, 70000},
		{[]string{"Range", fmt.Sprintf("bytes=%d-", len(whole)-1)}, len(whole) - 1},
		{[]string{"Range", "bytes=70000-", "If-Range", `"other"`}, 0}, {[]string{"Range", "bytes=5-9"}, 0}, {[]string{"Range", "bytes=-9"}, 0},
	} {
		resp, rest, err := p.get(t, "GET", path, c.header...)
		if err != nil || !bytes.Equal(rest, whole[c.from:]) || (resp.StatusCode == 206) != (c.from > 0) {
			t.Errorf("%v: %s, %d bytes, %v; want those from %d", c.header, resp.Status, len(rest), err, c.from)
		}
	}
}

// readStream reads an archive as Java does: if a file is not deflated, its size must be in the header.
func readStream(archive []byte, want map[string][]byte) error {
	in := bytes.NewReader(archive)
	for range len(want) + 1 {
		head := make([]byte, 30)
		if _, err := io.ReadFull(in, head); err != nil || string(head[:4]) != "PK\x03\x04" {
			return fmt.Errorf("no header at %d: %v", len(archive)-in.Len(), err)
		}
		flags := binary.LittleEndian.Uint16(head[6:])
		method := binary.LittleEndian.Uint16(head[8:])
		name := make([]byte, binary.LittleEndian.Uint16(head[26:]))
		io.ReadFull(in, name)
		in.Seek(int64(binary.LittleEndian.Uint16(head[28:])), io.SeekCurrent)
		if method == zip.Store && flags&8 == 0 {
			continue // the directory
		}
		if method != zip.Deflate {
			return fmt.Errorf("%s has no end that can be seen", name)
		}
		data, err := io.ReadAll(flate.NewReader(in)) // flate does not read beyond the end of the data, because in is an io.ByteReader
		foot := make([]byte, 16)
		if _, short := io.ReadFull(in, foot); err != nil || short != nil || !bytes.Equal(data, want[string(name)]) || binary.LittleEndian.Uint32(foot[4:]) != crc32.ChecksumIEEE(data) {
			return fmt.Errorf("%s: %d bytes, %v", name, len(data), err)
		}
	}
	return nil
}

// Files larger than 4 GiB and more than 65,535 entries need the 64-bit format.
func TestOutlineOfALargeArchive(t *testing.T) {
	h := crc32.NewIEEE()
	a := newArchiver(h)
	entry := share.Entry{Kind: share.KindFile, Size: 5 << 30, ID: content.Root(nil)}
	if err := a.addWithoutData(archiveEntry{name: "large", entry: entry}, h); err != nil {
		t.Fatal(err)
	}
	for i := range 1 << 16 {
		if err := a.addWithoutData(archiveEntry{name: strconv.Itoa(i), entry: share.Entry{Kind: share.KindDir}}, h); err != nil {
			t.Fatal(err)
		}
	}
	if err := a.close(); err != nil || a.size < 5<<30 {
		t.Errorf("%d bytes, %v", a.size, err)
	}
}

func TestDatesOfArchivesExist(t *testing.T) {
	for _, c := range []struct {
		at   time.Time
		want string
	}{
		{time.Time{}, "1980-1-1"}, {time.Date(1965, 1, 1, 0, 0, 0, 0, time.Local), "1980-1-1"}, {time.Date(2024, 2, 29, 1, 2, 3, 0, time.Local), "2024-2-29"},
		{time.Date(2107, 12, 31, 0, 0, 0, 0, time.Local), "2107-12-31"}, {time.Date(2300, 3, 1, 0, 0, 0, 0, time.Local), "2107-12-31"},
	} {
		if date, _ := dosTime(c.at); fmt.Sprintf("%d-%d-%d", 1980+int(date>>9), date>>5&15, date&31) != c.want {
			t.Errorf("dosTime(%s) = %#x, want %s", c.at, date, c.want)
		}
	}
}

// 7-Zip reports an error if the extra field of an entry contains values that also fit into the header.
func TestArchiveIsExactAbove4GiB(t *testing.T) {
	var out bytes.Buffer
	a := newArchiver(&out)
	file := func(name string, size int64) archiveEntry {
		return archiveEntry{name: name, entry: share.Entry{Kind: share.KindFile, Size: size}, time: time.Unix(1e9, 0)}
	}
	for _, p := range []archiveEntry{
		file("small", 5), file("film", 5<<30), file("long only as it is stored", 1<<32-100), file("behind", 5),
		{name: "directory behind", entry: share.Entry{Kind: share.KindDir}}, file("film behind", 5<<30),
	} {
		if err := a.addWithoutData(p, sha256.New()); err != nil {
			t.Fatal(err)
		}
	}
	start := out.Len()
	if err := a.close(); err != nil {
		t.Fatal(err)
	}
	central := out.Bytes()[start:]
	for _, want := range []struct {
		name string
		wide int // number of 64-bit fields
	}{{"small", 0}, {"film", 2}, {"long only as it is stored", 2}, {"behind", 1}, {"directory behind/", 1}, {"film behind", 3}} {
		if !bytes.HasPrefix(central, []byte("PK\x01\x02")) {
			t.Fatalf("no entry for %s", want.name)
		}
		full := 0
		for _, at := range []int{20, 24, 42} {
			if little.Uint32(central[at:]) == 1<<32-1 {
				full++
			}
		}
		n, e := int(little.Uint16(central[28:])), int(little.Uint16(central[30:]))
		name := string(central[46 : 46+n])
		extra := central[46+n : 46+n+e]
		central = central[46+n+e:]
		wide := 0
		for ; len(extra) > 0; extra = extra[4+little.Uint16(extra[2:]):] {
			if little.Uint16(extra) == 1 {
				wide = int(little.Uint16(extra[2:])) / 8
			}
		}
		if name != want.name || full != want.wide || wide != want.wide {
			t.Errorf("%s: %d fields are full, and %d stand in the extra field; want %d for %s", name, full, wide, want.wide, want.name)
		}
	}
}
