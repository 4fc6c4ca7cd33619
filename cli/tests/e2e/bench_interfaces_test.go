package e2e

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"golang.org/x/net/webdav"
)

// interfacesTrip is the round trip of the rows interfaces-far-….
const interfacesTrip = 40 * time.Millisecond

// dataSet is a folder that goes through each interface.
type dataSet struct {
	name  string
	write func(x *trial, dir string)
}

var (
	oneSmallFile = dataSet{"one small file", func(x *trial, dir string) {
		lab.WriteRandom(x, filepath.Join(dir, "note"), 3*lab.KiB, "note")
	}}
	oneLargeFile = dataSet{"1 GiB", func(x *trial, dir string) {
		lab.WriteRandom(x, filepath.Join(dir, "film"), x.scaled(1024*lab.MiB, lab.MiB), "film")
	}}
	deepTree = dataSet{"deep tree", func(x *trial, dir string) {
		for branch := range x.scaled(15, 2) {
			for level := range x.scaled(70, 5) {
				at := fmt.Sprint(branch, strings.Repeat("/in", int(level)), "/leaf")
				lab.WriteRandom(x, filepath.Join(dir, at), 700+level*31, at)
			}
		}
	}}
)

// smallFileSet has files of 0.5 to 8 KiB, in folders of 130.
func smallFileSet(count int64) dataSet {
	return dataSet{fmt.Sprint(count, " files"), func(x *trial, dir string) {
		for i := range x.scaled(count, count/100) {
			at := fmt.Sprintf("box%d/item%d", i/130, i)
			lab.WriteRandom(x, filepath.Join(dir, at), 512+i*6007%7680, at)
		}
	}}
}

// The roles below get their one argument in this variable, and work in their current directory.
const interfaceTaskVariable = "E2E_INTERFACE_TASK"

// runLibraryRole returns a role that passes a link to a new peer of the library.
func runLibraryRole(save func(ctx context.Context, p *share.Peer, link string) error) func() error {
	return func() error {
		ctx := context.Background()
		p, err := share.Start(ctx, node.Config{}, share.Config{})
		if err != nil {
			return err
		}
		defer p.Close()
		return save(ctx, p, os.Getenv(interfaceTaskVariable))
	}
}

func downloadByLibrary(ctx context.Context, p *share.Peer, link string) error {
	dir, err := os.Getwd()
	if err == nil {
		_, err = p.Download(ctx, link, share.GetOptions{Dir: dir})
	}
	return err
}

func copyFileSystem(ctx context.Context, p *share.Peer, link string) error {
	what, err := share.ParseWhat(link)
	if err != nil {
		return err
	}
	files, err := p.FS(ctx, what, share.OpenOptions{})
	if err != nil {
		return err
	}
	return os.CopyFS(string(what.Name), files)
}

const plainDAVAddress = "127.0.0.1:4712"

// servePlainDAV serves a local folder, as the measure of what a client of the drive needs by itself.
func servePlainDAV() error {
	l, err := net.Listen("tcp", plainDAVAddress)
	if err != nil {
		return err
	}

	fmt.Println(`{"event":"ready"}`)
	return http.Serve(l, &webdav.Handler{FileSystem: webdav.Dir(os.Getenv(interfaceTaskVariable)), LockSystem: webdav.NewMemLS()})
}
