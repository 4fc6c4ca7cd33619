package control

import (
	"context"
	"crypto/rand"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/seal"
)

// Two members can't store four replicas. A sealed pin then ends with two.
func TestSealedPinWithTooFewMembers(t *testing.T) {
	testset.Long(t, "starts a group on the real clock")
	t.Parallel()
	o := startOffice(t)
	off := true
	must(o.client[o.eve].ChangeGroup(t.Context(), "set", groups.GroupRequest{Group: "office", Member: &groups.MemberRequest{NoStore: &off}}))(t)
	dir, _ := writeTaxes(t, o.ann.dir)
	_, owner := newOwner(t)
	req := groups.PinRequest{What: dir, Path: dir, Replicas: 4, Sealed: &groups.SealRequest{Owner: owner}}

	req.Copies = 3
	begun := false
	_, err := o.client[o.ann].Pin(t.Context(), req, func(e api.Event) {
		if s, ok := e.(*groups.Sealed); ok && s.Sealed.Name == "taxes" {
			begun = true
		}
	})
	if fault.Of(err).Code != fault.NoSpace || !begun {
		t.Errorf("wait for three copies: %v; the event sealed was sent: %t", err, begun)
	}
	must(o.client[o.ann].Collect(t.Context(), CollectRequest{}))(t)
	if len(staged(t, o.ann)) > 0 {
		t.Error("gc keeps sealed files that all members have")
	}

	req.Copies = 0
	pinned := must(o.client[o.ann].Pin(t.Context(), req, func(api.Event) {}))(t)
	if pinned.Verified != 2 || pinned.Wanted != 4 || pinned.MayGo || pinned.Remedy == "" {
		t.Errorf("pinned %+v", pinned)
	}
	if left := staged(t, o.ann); len(left) > 0 {
		t.Errorf("sealed files are left: %v", left)
	}

	events, _ := follow(t, t.Context(), o.client[o.ann])
	var now groups.PinsNow
	for len(now.Pins) == 0 || now.Pins[0].RemedyKey != "pin.members_idle" {
		events.next("pins", &now)
	}
	if remedy := now.Pins[0].Remedy; !strings.Contains(remedy, "--no-store=false") {
		t.Errorf("the remedy in the event is %q, want that eve stores replicas again", remedy)
	}
}

// If the owner forgets --sealed, the path stays encrypted, and pin refuses its name for other paths. Otherwise members could read the copy.
func TestSealedNameIsNotPinnedInPlainText(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	o := startOffice(t)
	dir, _ := writeTaxes(t, o.ann.dir)
	_, owner := newOwner(t)
	nothing := func(api.Event) {}
	must(o.client[o.ann].Pin(t.Context(), groups.PinRequest{What: dir, Path: dir, Sealed: &groups.SealRequest{Owner: owner}}, nothing))(t)
	if again := must(o.client[o.ann].Pin(t.Context(), groups.PinRequest{What: dir, Path: dir, Replace: true}, nothing))(t); again.Sealed == nil {
		t.Errorf("without --sealed, the path is pinned as %s", again.Name)
	}

	dir, _ = writeTaxes(t, t.TempDir())
	_, err := o.client[o.ann].Pin(t.Context(), groups.PinRequest{What: dir, Path: dir, Replace: true}, nothing)
	wantRefused(t, "pin another directory with a sealed name", err)
	must(o.client[o.ann].Get(t.Context(), jobs.GetRequest{What: "@office/Taxes", Dir: t.TempDir()}, nil, nothing))(t)
	if here, err := o.ann.lib.Lookup(dir); err == nil {
		t.Errorf("the refused directory is shared: %v", here)
	}
	must(o.client[o.ann].Unpin(t.Context(), groups.PinRequest{What: "taxes"}))(t)
	other := filepath.Join(t.TempDir(), "taxes")
	must(0, os.WriteFile(other, []byte("for everybody"), 0o600))(t)
	must(o.client[o.ann].Pin(t.Context(), groups.PinRequest{What: other, Path: other}, nothing))(t)
}

// Lists do not try to open an unreachable content each time, because each attempt may take seconds.
func TestListsRememberUnreachableSealedPins(t *testing.T) {
	testset.Long(t, "starts a group on the real clock")
	t.Parallel()
	o := startOffice(t)
	name := share.Name("sealed-" + strings.Repeat("a", 26))
	dir := o.writeForged(t, name, "plan.txt", seal.NewRecovery())
	added := must(o.eve.lib.Add(t.Context(), dir, share.AddOptions{}))(t)
	must(o.eve.lib.Remove(t.Context(), dir))(t)
	o.bind(t, name, added.ID)
	cl := o.ann.coord.Client(o.ann.coord.Known()[0].ID)
	for found := false; !found; { // ann learns of the pin a little later than eve
		_, _, err := cl.Resolve(t.Context(), string(name), coord.ReadOptions{Stale: true})
		found = err == nil
	}
	o.ann.sealed.Forget()
	if listed := o.ann.sealed.Listed(t.Context(), "office"); len(listed) > 0 {
		t.Fatalf("nobody has the content, but the list has %+v", listed)
	}
	for _, path := range []string{"/dav/group/office/", "/dav/group/office/plan.txt"} {
		if hrefs, status := o.ann.propfind(t, path); status != 502 {
			t.Errorf("%s: %q, %d, want 502, so that a mirror keeps its copy", path, hrefs, status)
		}
	}
	must(o.eve.lib.Add(t.Context(), dir, share.AddOptions{}))(t)
	if listed := o.ann.sealed.Listed(t.Context(), "office"); len(listed) > 0 {
		t.Error("the next list tries again to open it")
	}
	if all := must(o.ann.sealed.All(t.Context(), "office"))(t); len(all) != 1 {
		t.Errorf("other requests find %+v", all)
	}
}

func TestDriveListsAGroupWithSealedPinsOfOthers(t *testing.T) {
	testset.Long(t, "starts a group on the real clock")
	t.Parallel()
	o := startOffice(t)
	dir, _ := writeTaxes(t, o.ann.dir)
	_, owner := newOwner(t)
	must(o.client[o.ann].Pin(t.Context(), groups.PinRequest{What: dir, Path: dir, Sealed: &groups.SealRequest{Owner: owner}}, func(api.Event) {}))(t)
	for p, want := range map[*running]string{o.ann: "/taxes/", o.eve: "/sealed-"} {
		p.sealed.Forget()
		must(p.sealed.All(t.Context(), "office"))(t) // waits longer for the keys than a list does
		if hrefs, status := p.propfind(t, "/dav/group/office/"); len(hrefs) != 2 || !strings.Contains(hrefs[1], want) {
			t.Errorf("the drive lists %q, %d, want %s", hrefs, status, want)
		}
	}
}

// interruptedContext calls a function whenever its error is checked.
type interruptedContext struct {
	context.Context
	interrupt func()
}

func (c interruptedContext) Err() error {
	c.interrupt()
	return c.Context.Err()
}

// One request reads the list of sealed pins, while another one seals a file. If the outdated list were used again,
// the file could be pinned so that members can read it.
func TestListThatWasReadDuringASealedPinIsNotReused(t *testing.T) {
	t.Parallel()
	p := startPeer(t, node.Config{NoMulticast: true}, true)
	c := connect(t, p.home)
	must(c.ChangeGroup(t.Context(), "create", groups.GroupRequest{Group: "office"}))(t)
	_, owner := newOwner(t)
	var last string
	p.sealed.HasOwn(interruptedContext{t.Context(), func() {
		last = filepath.Join(p.dir, rand.Text())
		must(0, os.WriteFile(last, []byte("secret"), 0o600))(t)
		req := groups.PinRequest{What: last, Path: last, Replicas: 1, Sealed: &groups.SealRequest{Owner: owner}}
		must(c.Pin(t.Context(), req, func(api.Event) {}))(t)
	}}, "office", "other")

	moved := filepath.Join(t.TempDir(), filepath.Base(last)) // at its old path, it would be encrypted again
	must(0, os.Rename(last, moved))(t)
	_, err := c.Pin(t.Context(), groups.PinRequest{What: moved, Path: moved, Replicas: 1}, func(api.Event) {})
	wantRefused(t, "pin a sealed file so that members can read it", err)
}
