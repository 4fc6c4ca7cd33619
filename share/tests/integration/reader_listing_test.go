package integration

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestGetOfOneFileDownloadsAPartOfALargeListing needs a listing with more chunk groups than are always
// downloaded. Long paths make it large with few files.
func TestGetOfOneFileDownloadsAPartOfALargeListing(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	deep := strings.Repeat(strings.Repeat("d", 240)+"/", 12)
	for i := range 1700 {
		sharer.Write(t, fmt.Sprintf("tree/%s%04d", deep, i), fmt.Append(nil, i))
	}
	s := sharer.Add(t, filepath.Join(sharer.Folder, "tree"), share.AddOptions{})
	link := sharer.Lib.Link(s).String()
	size := int64(1700 * len(deep))

	got, err := getter.Get(t, link, share.GetOptions{Path: names.Path(deep + "1234"), Target: filepath.Join(getter.Folder, "one")})
	if err != nil || got.Size != 4 {
		t.Fatalf("one file: %+v, %v", got, err)
	}
	sharetest.MustHold(t, filepath.Join(getter.Folder, "one"), []byte("1234"))
	if got.BytesFetched > size { // half of the listing, and half of the attributes, which are as large
		t.Errorf("one file: %d bytes fetched, and the listing has %d", got.BytesFetched, size)
	}
	if _, err := getter.Get(t, link, share.GetOptions{Path: names.Path(deep + "no")}); !errors.Is(err, report.ErrNotFound) {
		t.Errorf("a missing file: %v, want ErrNotFound", err)
	}
	got, err = getter.Get(t, link, share.GetOptions{Path: names.Path(strings.TrimSuffix(deep, "/")), Target: filepath.Join(getter.Folder, "all")})
	if err != nil || got.Files != 1700 {
		t.Fatalf("a subdirectory: %+v, %v", got, err)
	}
	if got.BytesFetched > 2*size+1<<20 { // the attributes of the files are as large as the listing
		t.Errorf("a subdirectory: %d bytes fetched, and the listing has %d", got.BytesFetched, size)
	}

	reader, _ := librarytest.Start(t, node.Config{NoDHT: true})
	r := openReader(t, reader, link, share.OpenOptions{Path: names.Path(deep + "1234")})
	if data, err := io.ReadAll(r); err != nil || string(data) != "1234" {
		t.Errorf("opened: %q, %v", data, err)
	}
	if used := cacheUsed(t, reader); used > size*3/4 {
		t.Errorf("opening one file has filled the cache with %d bytes, and the listing has %d", used, size)
	}
}
