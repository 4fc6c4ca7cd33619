package control

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/sealed"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// lose pins a file as ann for bob, in a version that no member has a replica of.
func (o *office) lose(t *testing.T, path string) (lost content.ID) {
	t.Helper()
	s := must(o.ann.sealed.Stage(t.Context(), sealed.StageOptions{Group: "office", Path: path, Readers: []peer.ID{o.bob.node.ID()}}))(t)
	defer s.Release()
	lost = must(o.ann.lib.Add(t.Context(), s.Dir, share.AddOptions{Scope: share.Scope{Unlisted: true}}))(t).ID
	must(0, o.ann.sealed.Unstage(t.Context(), s.Dir))(t)
	o.bind(t, s.Pin, lost)
	must(0, o.ann.sealed.Bound(s, lost))(t)
	return lost
}

func TestLostSealedPinIsPinnedAgain(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	o := startOffice(t)
	_, owner := newOwner(t)
	must(0, o.ann.sealed.SetOwner(*owner))(t)
	path, pin := o.writePlan(t, o.ann, owner)
	lost := o.lose(t, path)
	pinned := must(pin(false, nil, func(api.Event) {}))(t)
	if pinned.ID == lost || !pinned.MayGo || !slices.Contains(pinned.Sealed.Readers, o.bob.node.ID()) {
		t.Errorf("pinned %+v, %+v", pinned, pinned.Sealed)
	}
}

// The members can't complete the version of an interrupted pin if its files have changed.
func TestUnfinishedSealedPinContinuesWithChangedFiles(t *testing.T) {
	testset.Long(t, "starts a group on the real clock")
	t.Parallel()
	o := startOffice(t)
	_, owner := newOwner(t)
	must(0, o.ann.sealed.SetOwner(*owner))(t)
	path, pin := o.writePlan(t, o.ann, owner)

	s := o.stage(t, path)
	id := must(o.ann.lib.Add(t.Context(), s.Dir, share.AddOptions{Scope: share.Scope{Unlisted: true}}))(t).ID
	must(o.ann.lib.Remove(t.Context(), s.Dir))(t)
	o.bind(t, s.Pin, id)
	must(0, o.ann.sealed.Bound(s, id))(t)

	must(0, os.WriteFile(path, []byte("new plan"), 0o600))(t)
	if pinned := must(pin(false, nil, func(api.Event) {}))(t); pinned.Sealed.Size != 8 || !pinned.MayGo {
		t.Errorf("pinned %+v, %+v", pinned, pinned.Sealed)
	}
}

func TestRefusedSealedVersionCostsTheNextOneNothing(t *testing.T) {
	testset.Long(t, "starts a group on the real clock")
	t.Parallel()
	o := startOffice(t)
	_, owner := newOwner(t)
	dir, _ := writeTaxes(t, o.ann.dir)
	pin := func() (*groups.Pinned, error) {
		req := groups.PinRequest{What: dir, Path: dir, Replace: true, Sealed: &groups.SealRequest{Owner: owner}}
		return o.client[o.ann].Pin(t.Context(), req, func(api.Event) {})
	}
	first := must(pin())(t)

	must(0, errors.Join(os.Rename(dir, dir+".away"), os.Mkdir(dir, 0o755)))(t)
	_, err := pin()
	wantRefused(t, "an empty folder in place of a full one", err)

	must(0, errors.Join(os.Remove(dir), os.Rename(dir+".away", dir)))(t)
	if again := must(pin())(t); again.ID != first.ID {
		t.Error("the same files were encrypted again")
	}
}

// A device was interrupted, and another one has pinned newer versions since.
func TestSealedLeftoverIsNewVersion(t *testing.T) {
	testset.Long(t, "starts a group on the real clock")
	t.Parallel()
	o := startOffice(t)
	_, owner := newOwner(t)
	nothing := func(api.Event) {}
	must(0, o.ann.sealed.SetOwner(*owner))(t)
	path, pin := o.writePlan(t, o.ann, owner)
	must(o.ann.sealed.Stage(t.Context(), sealed.StageOptions{Group: "office", Path: path, Readers: []peer.ID{o.bob.node.ID()}}))(t).Release()
	pathThere, pinThere := o.writePlan(t, o.bob, owner)
	for _, text := range []string{"1", "2"} {
		must(0, os.WriteFile(pathThere, []byte(text), 0o600))(t)
		must(pinThere(true, []peer.ID{o.ann.node.ID()}, nothing))(t)
	}
	pinned := must(pin(true, nil, nothing))(t)
	if got := must(o.client[o.bob].Get(t.Context(), jobs.GetRequest{What: "@office/plan.txt", Dir: t.TempDir()}, nil, nothing))(t); got.ID != pinned.Sealed.ID {
		t.Errorf("got %+v, want %+v", got, pinned.Sealed)
	}
}

// The HTML page of a directory has links with its content ID. They work on a peer that has just started.
func TestSealedFileIsFoundByID(t *testing.T) {
	testset.Long(t, "starts a group on the real clock")
	t.Parallel()
	o := startOffice(t)
	_, owner := newOwner(t)
	nothing := func(api.Event) {}
	_, pin := o.writePlan(t, o.ann, owner)
	id := must(pin(false, []peer.ID{o.bob.node.ID()}, nothing))(t).Sealed.ID
	if answer, body, err := o.bob.get(t, "GET", "/b3/"+id.Hex(), "Authorization", "Bearer "+o.bob.server.Listeners.token); err != nil || answer.StatusCode != 200 || int64(len(body)) != 4<<20 {
		t.Errorf("/b3/%s: %v, %v, %d bytes", id.Hex(), answer.Status, err, len(body))
	}
	if got := must(o.client[o.bob].Get(t.Context(), jobs.GetRequest{What: id.String(), Dir: t.TempDir()}, nil, nothing))(t); got.Name != "plan.txt" || !got.Kept {
		t.Errorf("got %+v", got)
	}
	if _, err := o.client[o.bob].Unpin(t.Context(), groups.PinRequest{What: id.String()}); err == nil || !strings.Contains(err.Error(), "belongs to") {
		t.Errorf("the unpin of a reader returns %v, want a refusal", err)
	}
	must(o.client[o.ann].Unpin(t.Context(), groups.PinRequest{What: id.String()}))(t)
	for line := range o.client[o.bob].Pins(t.Context(), nil) {
		t.Errorf("still pinned: %+v", line)
	}
}

// A failed Stage leaves nothing that fills the disk.
func TestFailedSealingLeavesNoData(t *testing.T) {
	testset.Long(t, "starts a group on the real clock")
	t.Parallel()
	o := startOffice(t)
	_, owner := newOwner(t)
	must(0, o.ann.sealed.SetOwner(*owner))(t)
	fails := func(path string, want error, seen func(share.Progress)) {
		t.Helper()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		_, err := o.ann.sealed.Stage(ctx, sealed.StageOptions{Group: "office", Path: path, Progress: func(p share.Progress) {
			if seen != nil {
				seen(p)
			}
			if p.Done > 40<<20 {
				cancel()
			}
		}})
		if !errors.Is(err, want) {
			t.Errorf("seal %s: %v, want %v", filepath.Base(path), err, want)
		}
		if left := stagedPacks(t, o.ann); len(left) > 0 {
			t.Errorf("sealing %s has left %v", filepath.Base(path), left)
		}
	}
	deleted := filepath.Join(o.ann.dir, "deleted")
	must(0, os.WriteFile(deleted, []byte("log"), 0o600))(t)
	fails(deleted, os.ErrNotExist, func(p share.Progress) {
		if p.Total > 0 { // its size was read
			os.Truncate(deleted, p.Total+1)
			os.Remove(deleted)
		}
	})
	large := filepath.Join(o.ann.dir, "large")
	must(0, os.WriteFile(large, incompressible(48<<20), 0o600))(t) // enough for some packs
	must(0, os.Truncate(large, 1<<38))(t)
	fails(large, context.Canceled, nil)
}

func TestFileThatChangesDuringEachSealingIsMarked(t *testing.T) {
	testset.Long(t, "starts a group on the real clock")
	t.Parallel()
	o := startOffice(t)
	_, owner := newOwner(t)
	must(0, o.ann.sealed.SetOwner(*owner))(t)
	restless := filepath.Join(o.ann.dir, "restless")
	must(0, os.WriteFile(restless, []byte("log"), 0o600))(t)
	grow := func(p share.Progress) {
		if p.Total > 0 { // its size was read
			os.Truncate(restless, p.Total+1)
		}
	}

	staged := must(o.ann.sealed.Stage(t.Context(), sealed.StageOptions{Group: "office", Path: restless, Progress: grow}))(t)
	defer staged.Release()

	if !staged.Head.Original.HasGaps || staged.LeftOut != 1 {
		t.Errorf("staged %+v, want a marked file", staged)
	}
}

// A list that can't be read completely hides nothing that was known before.
func TestIncompleteListOfSealedPins(t *testing.T) {
	testset.Long(t, "starts a group on the real clock")
	t.Parallel()
	o := startOffice(t)
	_, owner := newOwner(t)
	_, pin := o.writePlan(t, o.ann, owner)
	must(pin(false, nil, func(api.Event) {}))(t)
	must(o.ann.sealed.All(t.Context(), "office"))(t)
	o.ann.sealed.Forget()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if found, err := o.ann.sealed.All(ctx, "office"); len(found) != 1 || err == nil {
		t.Errorf("found %+v, %v", found, err)
	}
	if found, err := o.ann.sealed.All(t.Context(), "office"); len(found) != 1 || err != nil {
		t.Errorf("found %+v, %v", found, err)
	}
}

// gc asks only the group for which a directory was sealed, even if this peer was removed from another one.
func TestFormerGroupKeepsNoSealedFiles(t *testing.T) {
	testset.Long(t, "starts a group on the real clock")
	t.Parallel()
	o := startOffice(t)
	_, owner := newOwner(t)
	must(0, o.ann.sealed.SetOwner(*owner))(t)
	ctx := t.Context()
	eve := o.client[o.eve]
	must(eve.ChangeGroup(ctx, "create", groups.GroupRequest{Group: "club"}))(t)
	token := must(eve.ChangeGroup(ctx, "invite", groups.GroupRequest{Group: "club", Role: "reader"}))(t).Token
	must(o.client[o.ann].ChangeGroup(ctx, "join", groups.GroupRequest{Token: token}))(t)
	must(eve.ChangeGroup(ctx, "remove", groups.GroupRequest{Group: "club", Peer: o.ann.node.ID(), Force: true}))(t)
	club := must(o.ann.coord.FindKnown("club"))(t)
	awaitThat(t, "ann knows that she was removed", func() bool {
		_, _, err := o.ann.coord.Client(club.ID).Members(ctx, coord.ReadOptions{})
		return errors.Is(err, coord.ErrRemoved)
	})

	dir, _ := writeTaxes(t, o.ann.dir)
	s := o.stage(t, dir)
	must(o.ann.lib.Add(ctx, s.Dir, share.AddOptions{Scope: share.Scope{Unlisted: true}}))(t)
	must(o.client[o.ann].Collect(ctx, CollectRequest{}))(t)
	if left := staged(t, o.ann); len(left) > 0 {
		t.Errorf("gc has left %v", left)
	}
}

// awaitThat waits until a condition is true.
func awaitThat(t *testing.T, what string, is func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !is(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("still not true: %s", what)
		}
	}
}

// An ordinary file and a sealed one have the same name. A peer that only follows the group gets the ordinary
// one.
func TestSealedFileDoesNotHideOrdinaryOneFromFollower(t *testing.T) {
	testset.Long(t, "starts a group on the real clock")
	t.Parallel()
	o := startOffice(t)
	_, owner := newOwner(t)
	ctx := t.Context()
	nothing := func(api.Event) {}
	dan := startPeer(t, node.Config{NoMulticast: true}, true)
	_, pin := o.writePlan(t, o.ann, owner)
	must(pin(false, []peer.ID{dan.node.ID()}, nothing))(t)
	ordinary := o.eve.add(t, "plan.txt", []byte("ordinary"))
	must(o.client[o.eve].Pin(ctx, groups.PinRequest{What: "plan.txt"}, nothing))(t)

	must(o.client[o.ann].ChangeGroup(ctx, "grant", groups.GroupRequest{Peer: dan.node.ID(), Role: "writer"}))(t)
	link := must(o.client[o.ann].ChangeGroup(ctx, "link", groups.GroupRequest{}))(t).Link
	client := connect(t, dan.home)
	must(client.ChangeGroup(ctx, "follow", groups.GroupRequest{Link: link}))(t)
	office := must(dan.coord.FindKnown("office"))(t)
	awaitThat(t, "dan has the group's list", func() bool {
		_, _, err := dan.coord.Client(office.ID).Resolve(ctx, "plan.txt", coord.ReadOptions{Stale: true, Local: true})
		return err == nil
	})
	if got := must(client.Get(ctx, jobs.GetRequest{What: "@office/plan.txt", Dir: t.TempDir()}, nil, nothing))(t); got.ID != ordinary.ID {
		t.Errorf("got %s, want the ordinary file", got.ID)
	}
	_, err := client.Unpin(ctx, groups.PinRequest{What: "plan.txt"})
	if err == nil || !strings.Contains(err.Error(), "belongs to "+o.eve.node.ID().String()) {
		t.Errorf("unpin returns %v, want a refusal for the ordinary file", err)
	}
}

func TestSealingCanBeRepeatedAfterAPanic(t *testing.T) {
	testset.Long(t, "starts a group on the real clock")
	t.Parallel()
	o := startOffice(t)
	_, owner := newOwner(t)
	must(0, o.ann.sealed.SetOwner(*owner))(t)
	path := filepath.Join(o.ann.dir, "letter")
	must(0, os.WriteFile(path, []byte("text"), 0o600))(t)

	func() {
		defer func() {
			if recover() == nil {
				t.Error("the first Stage has reported no progress")
			}
		}()
		o.ann.sealed.Stage(t.Context(), sealed.StageOptions{Group: "office", Path: path, Progress: func(share.Progress) { panic("a fault") }})
	}()
	must(o.ann.sealed.Stage(t.Context(), sealed.StageOptions{Group: "office", Path: path}))(t).Release()
}
