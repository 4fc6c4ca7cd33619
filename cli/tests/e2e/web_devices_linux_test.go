package e2e

import (
	"bytes"
	"fmt"
	"image/jpeg"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// TestTasksWithDevices uses the devices of the first page, and the buttons of the header.
func TestTasksWithDevices(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser")
	ns := lab.NewNetwork(t).LAN(1)[0]
	w := &household{t: t, b: lab.StartChromiumIn(t, ns)}
	moveIn := func(person, device string) *owner {
		p := lab.NewLANPeer(t, ns)
		p.Dir = makeShortDir(t, person)
		return newOwner(t, w.b, habits[1], p, device)
	}
	w.ann = moveIn("ann", "ann-laptop")
	w.ann.seesAtOnce("No device nearby.*")
	w.ann.check("alone")
	w.bob = moveIn("bob", "DESKTOP-7Q2")
	w.renameComputer(t)
	w.sendByKeyboard(t)
	w.dropOnDevice(t)
	w.inviteDevice(t)

	w.bob.pressAll("Quit", "Quit p2pshare")
	w.bob.seesAtOnce("p2pshare has stopped on*")
	w.ann.turn().Must("Page.reload", nil, nil) // the page forgets the names that it has seen
	w.ann.at("bob-pc").sees("offline")
}

func (w *household) renameComputer(t *testing.T) {
	w.ann.seesAtOnce("DESKTOP-7Q2")
	w.ann.misses("No device nearby.*")
	w.bob.press("DESKTOP-7Q2")
	for _, bad := range []string{" ", strings.Repeat("é", 33)} {
		w.bob.fill("Name that other devices see", bad)
		w.bob.press("Save")
		w.bob.sees("This name is empty or too long.*")
	}
	w.bob.fill("Name that other devices see", "bob-pc")
	w.bob.check("rename")
	w.bob.press("Save")
	w.bob.sees("bob-pc")
	w.ann.seesAtOnce("bob-pc")
	w.bob.hasSetting(t, `alias = "bob-pc"`)
}

func (w *household) sendByKeyboard(t *testing.T) {
	photos := w.bob.paintPhotos(t, "Pictures", 12)
	w.bob.turn().Enter("#devices button")
	w.b.Must("DOM.setFileInputFiles", lab.Event{"files": photos, "backendNodeId": w.b.AwaitFileChooser()}, nil)
	w.ann.press("Accept")
	w.ann.seesAtOnce("Received~")
	w.bob.seesAtOnce("Delivered to {}")
	for _, photo := range photos {
		lab.CheckSameFile(t, photo, w.ann.path("p2pshare", filepath.Base(photo)))
	}
	w.b.Await("the thumbnail of what was sent", `document.querySelector('.past .toggle img')`)
	w.bob.check("delivered")
	w.ann.unfold()
	w.ann.turn().Await("four thumbnails", `document.querySelectorAll('.past .strip img').length === 4`)
	w.ann.check("received")
	w.ann.press("See all")
	w.b.Await("the grid", `document.querySelectorAll('dialog[open] .fv-grid img').length >= 12`)
	w.ann.check("pictures")
	w.b.Press("Escape")
}

// dropOnDevice checks that a drop sends only the dropped files, and that the sender sees the progress across them.
func (w *household) dropOnDevice(t *testing.T) {
	ann := w.ann
	ann.chooseFiles("Choose files…", ann.paintPhotos(t, "Private", 1)...)
	ann.fill("Or write a message", "not for Bob")
	ann.seesAtOnce("Ready. Press a circle to send.")
	w.b.Await("its thumbnail", `document.querySelector('#chosen img')`)
	ann.check("chosen")
	for i := range 40 {
		ann.write(t, 1e6, "Concert", fmt.Sprint(i, ".mp3"))
	}
	w.bob.peer.Must(t, "add", w.bob.write(t, 4e6, "talk.mp4"))
	ann.peer.LimitUploads(t, "600K")
	ann.dropFiles("bob-pc", ann.path("Concert"))
	w.bob.seesMatch(`sends you Concert$`)
	w.bob.misses("not for Bob")
	ann.press("Remove")
	ann.fill("Or write a message", " ")
	w.bob.press("Accept")
	ann.at("Concert").seesMatch(`^([5-9]\.\d|\d\d) MiB of 38 MiB · .+/s · .+ left$`)
	ann.at("talk.mp4").seesAtOnce("from bob-pc")
	w.b.Run(`document.activeElement.blur()`)
	ann.check("send")
	w.bob.peer.Must(t, "rm", "talk.mp4")
	ann.peer.LimitUploads(t, "0")
	ann.at("Concert").seesAtOnce("Delivered to {}")
	lab.CheckSameFile(t, ann.path("Concert", "39.mp3"), w.bob.path("p2pshare", "Concert", "39.mp3"))
}

func (w *household) inviteDevice(*testing.T) {
	w.ann.pressAll("People", "Keep copies together, in a group")
	w.ann.check("no-group")
	w.ann.fill("Name of a new group", "family")
	w.ann.pressAll("Create", "Next: invite a device")
	w.ann.check("invite-device")
	w.ann.press("bob-pc")
	w.bob.seesAtOnce("an invitation to a group")
	w.bob.check("invited")
	w.bob.press("Join")
	w.bob.sees("This is an invitation to a group.*")
	w.bob.press("Join")
	w.bob.at("bob-pc").sees("stores copies")
	w.bob.misses("an invitation to a group")
	w.ann.at("bob-pc").sees("online")
}

// paintPhotos writes n different pictures into a new folder, and returns their paths.
func (o *owner) paintPhotos(t *testing.T, folder string, n int) (paths []string) {
	t.Helper()
	if err := os.Mkdir(o.path(folder), 0o755); err != nil {
		t.Fatal(err)
	}
	for i := range n {
		var photo bytes.Buffer
		if err := jpeg.Encode(&photo, lab.PaintHills(i), nil); err != nil {
			t.Fatal(err)
		}
		paths = append(paths, o.path(folder, fmt.Sprintf("hills-%02d.jpg", i+1)))
		if err := os.WriteFile(paths[i], photo.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return paths
}
