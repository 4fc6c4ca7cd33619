package control

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/control/groups"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/testset"
)

// The end of a name can look like the beginning of an ID.
func TestUnpinRemovesWhatIsNamed(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	o := startOffice(t)
	client := o.client[o.ann]
	names := func() (all string) {
		for p, err := range client.Pins(t.Context(), nil) {
			if err != nil {
				t.Fatal(err)
			}
			all += p.Name + " "
		}
		return all
	}
	const likeCode = "4821-guitar-river-lamp"
	for _, name := range []string{"backup", "backup#20240115", likeCode} {
		o.ann.add(t, name, []byte(name))
		must(client.Pin(t.Context(), groups.PinRequest{What: name, Literal: true}, func(api.Event) {}))(t)
	}
	for what, want := range map[string]fault.Code{"backup#00000000": fault.NotFound, "@home/backup": fault.NotFound} {
		if _, err := client.Unpin(t.Context(), groups.PinRequest{What: what}); fault.Of(err) == nil || fault.Of(err).Code != want {
			t.Errorf("unpin %s: %v", what, err)
		}
	}
	must(client.Unpin(t.Context(), groups.PinRequest{What: "backup#20240115"}))(t)
	must(client.Unpin(t.Context(), groups.PinRequest{What: likeCode}))(t)
	_, owner := newOwner(t)
	_, pin := o.writePlan(t, o.ann, owner)
	sealed := must(pin(false, nil, func(api.Event) {}))(t)
	must(client.Unpin(t.Context(), groups.PinRequest{What: "plan.txt#" + sealed.Sealed.ID.Hex()[:8]}))(t)
	if left := names(); left != "backup " {
		t.Errorf("these pins are left: %s", left)
	}
}

// Two people pin the same file, and delete their own. One of them unpins it.
func TestUnpinNamesOthersAndCanBeUndone(t *testing.T) {
	testset.Long(t, "starts a group on the real clock")
	t.Parallel()
	o := startOffice(t)
	nothing := func(api.Event) {}
	var paths []string
	for _, p := range []*running{o.ann, o.bob} {
		path := filepath.Join(p.dir, "film")
		must(0, os.WriteFile(path, []byte("film"), 0o600))(t)
		must(o.client[p].Pin(t.Context(), groups.PinRequest{What: path, Path: path, Wait: true}, nothing))(t)
		paths = append(paths, path)
	}
	other := filepath.Join(t.TempDir(), "film")
	must(0, os.WriteFile(other, []byte("another"), 0o600))(t)
	_, err := o.client[o.eve].Pin(t.Context(), groups.PinRequest{What: other, Path: other}, nothing)
	if e := fault.Of(err); e == nil || !strings.Contains(e.Message, o.bob.node.ID().String()) || !strings.Contains(e.Hint, "rename") {
		t.Errorf("pin another file under the same name: %+v, want who pinned it, and how to keep both", e)
	}
	for _, path := range paths {
		must(0, os.Remove(path))(t)
	}
	for _, again := range []func(*groups.Unpinned) string{
		func(d *groups.Unpinned) string { return d.ID.String() },
		func(*groups.Unpinned) string { return "film" },
	} {
		done := must(o.client[o.ann].Unpin(t.Context(), groups.PinRequest{What: "film"}))(t)
		if !strings.Contains(done.Others, o.bob.node.ID().String()) || done.ID.IsZero() {
			t.Errorf("unpin = %+v, want that bob has pinned it, too", done)
		}
		pinned := must(o.client[o.ann].Pin(t.Context(), groups.PinRequest{What: again(done), Wait: true}, nothing))(t)
		if pinned.Name != "film" || pinned.Verified != 3 {
			t.Errorf("pinned again: %+v", pinned)
		}
	}
}

// A group of two can't make three copies. That is no error, unless the user has asked for three.
func TestPinWaitsForTwoCopiesInAGroupOfTwo(t *testing.T) {
	testset.Long(t, "starts a group on the real clock")
	t.Parallel()
	ann, bob := startPeer(t, node.Config{NoMulticast: true}, true), startPeer(t, node.Config{NoMulticast: true}, true)
	client := connect(t, ann.home)
	must(client.ChangeGroup(t.Context(), "create", groups.GroupRequest{Group: "office"}))(t)
	token := must(client.ChangeGroup(t.Context(), "invite", groups.GroupRequest{}))(t).Token
	must(connect(t, bob.home).ChangeGroup(t.Context(), "join", groups.GroupRequest{Token: token}))(t)
	path := filepath.Join(ann.dir, "film")
	must(0, os.WriteFile(path, []byte("film"), 0o600))(t)
	req := groups.PinRequest{What: path, Path: path, Wait: true}
	if done := must(client.Pin(t.Context(), req, func(api.Event) {}))(t); done.Verified != 2 || !done.MayGo || done.Remedy == "" {
		t.Errorf("pinned %+v, want two copies that are enough, and how to get a third", done)
	}
	req.Replicas = 3
	if _, err := client.Pin(t.Context(), req, func(api.Event) {}); fault.Of(err) == nil || fault.Of(err).Code != fault.NoSpace || !strings.Contains(fault.Of(err).Hint, "--replicas 2") {
		t.Errorf("pin with three copies: %v", err)
	}
}
