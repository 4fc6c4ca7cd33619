package coord_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"time"

	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// Create a group with one peer, and pin a file. Other peers can join with an invitation, and then store
// replicas.
func Example() {
	dir, err := os.MkdirTemp("", "example-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	peer, groups, err := coord.Start(ctx, node.Config{Dir: filepath.Join(dir, "home"),
		// Only needed in this example, so that no other machine can connect.
		Listen: []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/0")}, NoMulticast: true,
	}, share.Config{}, coord.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer peer.Close()

	office, _, err := groups.Create(ctx, "office", coord.MemberOptions{Capacity: 1 << 30})
	if err != nil {
		log.Fatal(err)
	}

	path := filepath.Join(dir, "report.txt")
	if err := os.WriteFile(path, []byte("all is well\n"), 0o644); err != nil {
		log.Fatal(err)
	}
	pinned, err := groups.Client(office.ID()).PinPath(ctx, path, coord.PinPathOptions{Replicas: 1, Wait: true}) // the default is 3
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(pinned.Name+":", pinned.Verdict.Message)
	// Output:
	// report.txt: 1 of 1 are verified, but none on another device: keep your file
}
