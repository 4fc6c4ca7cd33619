package share_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"testing/fstest"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// onlyHere keeps the examples on this machine. Leave it out in programs: node.Config{} connects to other
// peers on the local network.
func onlyHere() node.Config {
	return node.Config{Listen: []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/0")}, NoMulticast: true}
}

// One peer shares a file, and another downloads it by a link.
func Example() {
	dir, err := os.MkdirTemp("", "example-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	path := filepath.Join(dir, "greeting.txt")
	if err := os.WriteFile(path, []byte("hello from ann\n"), 0o644); err != nil {
		log.Fatal(err)
	}

	ctx := context.Background()
	ann, err := share.Start(ctx, onlyHere(), share.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer ann.Close()
	link, err := ann.Share(ctx, path, share.AddOptions{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("shared", link.Name, link.ID)

	bob, err := share.Start(ctx, onlyHere(), share.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer bob.Close()
	got, err := bob.Download(ctx, link.String(), share.GetOptions{Target: filepath.Join(dir, "copy.txt")})
	if err != nil {
		log.Fatal(err)
	}
	text, err := os.ReadFile(got.Path)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("got %d bytes: %s", got.Size, text)
	// Output:
	// shared greeting.txt b3:ccb34588c58e0bd76370542b44b943b9c82973774cb72be537d8968ec7a931bc
	// got 15 bytes: hello from ann
}

// send offers a file, and returns how the offer has ended.
func send(ctx context.Context, p *share.Peer, path string, show func(code string)) (share.OfferState, error) {
	sent, err := p.Send(ctx, share.SendOptions{Paths: []string{path}})
	if err != nil {
		return "", err
	}
	show(sent.Code)
	for {
		changed := p.OffersChanged()
		for _, offer := range p.Offers() {
			if offer.ID == sent.ID && !offer.State.Open() {
				return offer.State, nil
			}
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return "", ctx.Err()
		}
	}
}

// One peer sends a file, and another receives it with the code.
func ExampleLibrary_Send() {
	dir, err := os.MkdirTemp("", "example-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	path := filepath.Join(dir, "greeting.txt")
	if err := os.WriteFile(path, []byte("hello from ann\n"), 0o644); err != nil {
		log.Fatal(err)
	}

	ctx := context.Background()
	ann, err := share.Start(ctx, onlyHere(), share.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer ann.Close()
	bob, err := share.Start(ctx, onlyHere(), share.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer bob.Close()

	state, err := send(ctx, ann, path, func(code string) {
		annsAddress := ann.Node.AddrInfo() // needed only because of onlyHere
		got, err := bob.Download(ctx, code, share.GetOptions{Target: filepath.Join(dir, "copy.txt"), Peers: []peer.AddrInfo{annsAddress}})
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println("got", got.Size, "bytes")
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(state)
	// Output:
	// got 15 bytes
	// delivered
}

// A download in ten lines.
func ExampleStart() {
	download := func(link string) error {
		ctx := context.Background()
		p, err := share.Start(ctx, onlyHere(), share.Config{})
		if err != nil {
			return err
		}
		defer p.Close()
		_, err = p.Download(ctx, link, share.GetOptions{})
		return err
	}
	err := download("talk.mp4") // nobody shares it on this machine
	fmt.Println(errors.Is(err, share.ErrNotFound))
	// Output:
	// true
}

// Reads a directory of another peer like one on the disk. Only the files that are read are downloaded.
func ExampleLibrary_FS() {
	dir, err := os.MkdirTemp("", "example-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	files := fstest.MapFS{"index.html": {Data: []byte("<p>hello")}, "about/us.txt": {Data: []byte("We are two peers.\n")}}
	if err := os.CopyFS(filepath.Join(dir, "site"), files); err != nil {
		log.Fatal(err)
	}

	ctx := context.Background()
	ann, err := share.Start(ctx, onlyHere(), share.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer ann.Close()
	link, err := ann.Share(ctx, filepath.Join(dir, "site"), share.AddOptions{})
	if err != nil {
		log.Fatal(err)
	}

	bob, err := share.Start(ctx, onlyHere(), share.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer bob.Close()
	what, err := share.ParseWhat(link.String())
	if err != nil {
		log.Fatal(err)
	}
	site, err := bob.FS(ctx, what, share.OpenOptions{}) // http.FileServerFS(site) serves it
	if err != nil {
		log.Fatal(err)
	}
	text, err := fs.ReadFile(site, "about/us.txt")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%s", text)
	// Output:
	// We are two peers.
}
