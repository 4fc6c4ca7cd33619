package control

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
)

func TestLargeSealedFileIsDownloadedAhead(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	ctx := t.Context()
	nas := connect(t, startPeer(t, node.Config{NoMulticast: true}, true).home)
	must(nas.ChangeGroup(ctx, "create", groups.GroupRequest{Group: "home"}))(t)
	token := must(nas.ChangeGroup(ctx, "invite", groups.GroupRequest{Group: "home"}))(t).Token
	ann := startPeer(t, node.Config{NoMulticast: true}, true)
	client := connect(t, ann.home)
	must(client.ChangeGroup(ctx, "join", groups.GroupRequest{Token: token, NoStore: true}))(t)

	path := filepath.Join(ann.dir, "film")
	film := incompressible(56 << 20)
	if err := os.WriteFile(path, film, 0o600); err != nil {
		t.Fatal(err)
	}
	_, owner := newOwner(t)
	request := groups.PinRequest{What: path, Path: path, Replicas: 1, Wait: true, Sealed: &groups.SealRequest{Owner: owner}}
	must(client.Pin(ctx, request, func(api.Event) {}))(t)
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}

	r := must(ann.lib.Open(ctx, must(share.ParseWhat("@home/film"))(t), share.OpenOptions{}))(t)
	defer r.Close()
	cached := func() int64 { return must(ann.lib.CacheUsage())(t).Used }
	var got bytes.Buffer

	must(io.CopyN(&got, r, 100<<10))(t)
	if used := cached(); used > 3<<20 {
		t.Errorf("a look at the head has downloaded %d bytes", used)
	}

	must(io.CopyN(&got, r, 8<<20))(t)
	awaitThat(t, "the rest is downloaded while nobody reads", func() bool { return cached() > 48<<20 })

	must(io.Copy(&got, r))(t)
	if !bytes.Equal(got.Bytes(), film) {
		t.Error("the file has other bytes")
	}
}
