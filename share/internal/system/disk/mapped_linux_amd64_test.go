package disk

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
	"lukechampine.com/blake3"
)

const runBytes = hashRun * content.GroupSize

// createCachedFile returns a file that is in the page cache, because it was just written.
func createCachedFile(t *testing.T, data []byte) *os.File {
	t.Helper()
	f, err := os.Create(filepath.Join(t.TempDir(), "film"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	if _, err := f.Write(data); err != nil {
		t.Fatal(err)
	}
	return f
}

func TestMappedFilesHaveTheRightID(t *testing.T) {
	data := sharetest.Bytes(2*runBytes+content.GroupSize+1, "mapped")
	f := createCachedFile(t, data)
	for _, size := range []int{runBytes, runBytes + 1, 2 * runBytes, 2*runBytes + 1, len(data)} {
		if id, _, err := Hash(t.Context(), f, int64(size), true, func(int) {}); err != nil || id != blake3.Sum256(data[:size]) {
			t.Errorf("%d bytes: %s, %v", size, id, err)
		}
	}
}

func TestOnlyCachedGroupsAreHashedInPlace(t *testing.T) {
	data := sharetest.Bytes(2*runBytes, "mapped")
	f := createCachedFile(t, data)
	if err := f.Truncate(3 * runBytes); err != nil { // a hole is not in the cache
		t.Fatal(err)
	}
	m := mapGroups(f, content.Span{First: hashRun, Count: 2 * hashRun})
	o := content.NewOutboard(3 * runBytes)
	defer m.close()
	if !m.hashGroups(content.Span{First: hashRun, Count: hashRun}, o) || o.CV(hashRun) != content.GroupCV(data[runBytes:][:content.GroupSize], hashRun) {
		t.Error("cached groups were not hashed, or at the wrong place")
	}
	if m.hashGroups(content.Span{First: 2 * hashRun, Count: hashRun}, o) {
		t.Error("groups were hashed that had to come from the disk")
	}
}

func TestTruncatingAMappedFileIsNoCrash(t *testing.T) {
	const size = 2*runBytes + 1
	f := createCachedFile(t, sharetest.Bytes(size, "mapped"))
	m := mapGroups(f, content.Span{Count: hashRun})
	defer m.close()
	_, _, err := Hash(t.Context(), f, size, false, func(int) { f.Truncate(content.GroupSize) })
	if !errors.Is(err, report.ErrModified) {
		t.Errorf("Hash: %v, want ErrModified", err)
	}
	if hashMapped(m.data, 0, content.NewOutboard(size)) {
		t.Error("memory behind the end of the file was hashed")
	}
}

func TestMappedFileThatLacksItsLastByte(t *testing.T) {
	f := createCachedFile(t, sharetest.Bytes(2*runBytes-1, "mapped"))
	if _, _, err := Hash(t.Context(), f, 2*runBytes, true, func(int) {}); !errors.Is(err, report.ErrModified) {
		t.Errorf("Hash: %v, want ErrModified", err)
	}
}
