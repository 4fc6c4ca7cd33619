package saving

import (
	"bytes"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
	"golang.org/x/sys/unix"
)

// openLargeFilm returns a partial file on a disk that takes direct writes.
func openLargeFilm(t *testing.T, isUnseeded bool) *partialFile {
	t.Helper()
	sharetest.NeedDirectWrites(t)
	p := openFilm(t)
	p.isUnseeded = isUnseeded
	if _, err := p.Prepare(directFrom, nil); err != nil {
		t.Fatal(err)
	}
	if p.direct == nil {
		t.Fatal("the disk takes direct writes, but the file does not use them")
	}
	return p
}

func filmGroup(index int64) []byte { return bytes.Repeat([]byte{byte(index + 1)}, content.GroupSize) }

func writeFilmGroups(t *testing.T, p *partialFile, first, end int64) {
	t.Helper()
	for i := first; i < end; i++ {
		if err := p.Write(i, filmGroup(i)); err != nil {
			t.Fatal(err)
		}
	}
}

func isGroupCached(t *testing.T, p *partialFile, index int64) bool {
	t.Helper()
	if err := p.direct.AwaitWritten(); err != nil {
		t.Fatal(err)
	}

	var got unix.Cachestat_t
	group := unix.CachestatRange{Off: uint64(index * content.GroupSize), Len: content.GroupSize}
	if err := unix.Cachestat(uint(p.file.Fd()), &group, &got, 0); err != nil {
		t.Skip("the kernel does not report which pages are cached: ", err)
	}
	return got.Cache > 0
}

func TestOnlyAnUnseededFileBypassesTheCache(t *testing.T) {
	for _, isUnseeded := range []bool{true, false} {
		p := openLargeFilm(t, isUnseeded)
		writeFilmGroups(t, p, 0, 1)

		if isCached := isGroupCached(t, p, 0); isCached == isUnseeded {
			t.Errorf("unseeded: %v, cached: %v", isUnseeded, isCached)
		}
	}
}

func TestReaderGetsWhatWasJustWrittenAndBringsTheCacheBack(t *testing.T) {
	p := openLargeFilm(t, true)
	reader, err := p.Reopen()
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()

	writeFilmGroups(t, p, 0, 32)
	got := make([]byte, content.GroupSize)
	if _, err := reader.ReadAt(got, 31*content.GroupSize); err != nil || !bytes.Equal(got, filmGroup(31)) {
		t.Errorf("the newest chunk group is not in the file: %v", err)
	}

	writeFilmGroups(t, p, 200, 201) // beyond what the system reads ahead
	if !isGroupCached(t, p, 200) {
		t.Error("a file from which somebody reads bypasses the cache")
	}
}
