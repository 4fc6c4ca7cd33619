package control

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// startGroupOfOne returns a member of the group "office", which has pinned the file at path with the text "original".
func startGroupOfOne(t *testing.T) (c *Client, path string) {
	t.Helper()
	p := startPeer(t, node.Config{NoMulticast: true}, true)
	c = connect(t, p.home)
	must(c.ChangeGroup(t.Context(), "create", groups.GroupRequest{Group: "office"}))(t)

	path = filepath.Join(p.dir, "plan.txt")
	must(0, os.WriteFile(path, []byte("original"), 0o600))(t)
	must(c.Pin(t.Context(), groups.PinRequest{What: path, Path: path, Replicas: 1, Wait: true}, func(api.Event) {}))(t)
	return c, path
}

func TestUnpinByKeyLeavesTheNamesake(t *testing.T) {
	t.Parallel()
	c, path := startGroupOfOne(t)
	_, owner := newOwner(t)
	encrypted := must(c.Pin(t.Context(), groups.PinRequest{What: path, Path: path, Sealed: &groups.SealRequest{Owner: owner}}, func(api.Event) {}))(t)

	must(c.Unpin(t.Context(), groups.PinRequest{What: "plan.txt", Literal: true, Pin: "plan.txt"}))(t)
	var left []string
	for line, err := range c.Pins(t.Context(), nil) {
		left = append(left, must(line, err)(t).Name)
	}
	if len(left) != 1 || left[0] != encrypted.Name {
		t.Errorf("the pins are %q, want only %s", left, encrypted.Name)
	}
}

func TestDownloadIntoANewDirMeetsNoEarlierOne(t *testing.T) {
	t.Parallel()
	c, _ := startGroupOfOne(t)
	dir := filepath.Join(t.TempDir(), "22.00.05")

	for _, want := range []string{dir, dir + " (2)", dir + " (3)"} {
		done := must(c.Get(t.Context(), jobs.GetRequest{What: "@office/plan.txt", Dir: dir, NewDir: true}, nil, func(api.Event) {}))(t)
		if text := must(os.ReadFile(done.Path))(t); filepath.Dir(done.Path) != want || string(text) != "original" {
			t.Errorf("%s has %q, want the original in %s", done.Path, text, want)
		}
		must(0, os.WriteFile(done.Path, []byte("spoiled"), 0o600))(t)
	}
}

func TestRefusedGroupNamesHaveKeys(t *testing.T) {
	t.Parallel()
	c, _ := startGroupOfOne(t)
	for name, want := range map[string]string{"": "group.bad_name", "a/b": "group.bad_name", "office": "group.name_taken"} {
		_, err := c.ChangeGroup(t.Context(), "create", groups.GroupRequest{Group: name})
		if e := fault.Of(err); e == nil || e.Key != want {
			t.Errorf("create %q: %+v, want the key %s", name, e, want)
		}
	}
}

func TestPathBesideANamesakeGetsItsOwnPin(t *testing.T) {
	t.Parallel()
	c, first := startGroupOfOne(t)
	second := filepath.Join(t.TempDir(), "plan.txt")
	must(0, os.WriteFile(second, []byte("another"), 0o600))(t)

	var names []share.Name
	for _, path := range []string{second, first, second} {
		done := must(c.Pin(t.Context(), groups.PinRequest{What: path, Path: path, OwnName: true}, func(api.Event) {}))(t)
		names = append(names, share.Name(done.Name))
	}
	if names[0] == "plan.txt" || names[1] != "plan.txt" || names[2] != names[0] {
		t.Errorf("the pins have the names %q, want one for each path", names)
	}
}
