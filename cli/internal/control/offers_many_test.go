package control

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

func TestOfferOfManyLongPaths(t *testing.T) {
	testset.Long(t, "offers 1,700 files")
	ann := startRunning(t)
	long := strings.Repeat("long ", 40) + "name"
	dir := filepath.Join(ann.dir, long, long)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}

	var paths []string
	for i := range 1700 {
		path := filepath.Join(dir, fmt.Sprint(long, i))
		if err := os.WriteFile(path, nil, 0o644); err != nil {
			t.Fatal(err)
		}
		paths = append(paths, path)
	}

	offered, err := connect(t, ann.home).SendDetached(t.Context(), offers.SendRequest{Paths: paths}, func(api.Event) {})
	if err != nil {
		t.Fatal(err)
	}
	if offered.Count != len(paths) {
		t.Errorf("the offer has %d files, want %d", offered.Count, len(paths))
	}
}

func TestManyOffersHaveLinks(t *testing.T) {
	testset.Long(t, "makes 40 offers")
	client := connect(t, startRunning(t).home)
	for i := range 40 {
		offered, err := client.SendDetached(t.Context(), offers.SendRequest{Text: "hello", Link: true, Address: "127.0.0.1"}, func(api.Event) {})
		if err != nil || offered.Link == "" {
			t.Fatalf("offer %d = %+v, %v, want one with a link", i+1, offered, err)
		}
	}
}
