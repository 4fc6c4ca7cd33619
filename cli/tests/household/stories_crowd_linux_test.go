package household

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// lecture is a file that several devices download at the same time. None of them runs a daemon.
type lecture struct {
	*world
	data   string
	sharer *device
	add    *command
}

func (w *world) shareLecture() lecture {
	data := make([]byte, 5e6)
	rand.NewChaCha8([32]byte{}).Read(data)

	l := lecture{world: w, data: string(data), sharer: w.addDevice("ann", w.home)}
	l.add = w.launch(l.sharer, "add --json --max-up 750KB "+w.saveFile(l.sharer, "talk.mp4", l.data))
	w.awaitText(l.add, `"peer_id"`)
	return l
}

func (l lecture) startDownload(name, limits string) (*device, *command) {
	d := l.addDevice(name, l.home)
	return d, l.launch(d, "get talk.mp4 -o "+filepath.Join(d.dir, "talk.mp4")+" "+limits)
}

func (l lecture) awaitAdviceToLeave(downloading int) {
	l.t.Helper()
	l.awaitText(l.add, fmt.Sprintf(`"downloading":%d,.*"can_leave":true`, downloading))
}

func (l lecture) checkDownload(d *device, get *command) {
	l.t.Helper()
	l.awaitEnd(get)
	if get.exit != exitDone {
		l.t.Fatalf("%s has exit code %d:\n%s", get, get.exit, get.indentScreen())
	}
	if got, err := os.ReadFile(filepath.Join(d.dir, "talk.mp4")); err != nil || string(got) != l.data {
		l.t.Errorf("%s has not saved the shared bytes: %v", get, err)
	}
}

func TestSharerCanLeaveBeforeAnyDownloadHasFinished(t *testing.T) {
	testset.Long(t, "takes much processor time")
	for name, leave := range map[string]func(lecture){
		"Ctrl-C":    func(l lecture) { l.add.pressCtrlC() },
		"unplugged": func(l lecture) { l.sharer.machine.Unplug() },
	} {
		t.Run(name, func(t *testing.T) {
			tellStory(t, func(w *world) {
				l := w.shareLecture()
				gets := map[*device]*command{}
				for _, name := range []string{"bob", "cat", "dan"} {
					d, get := l.startDownload(name, "--max-up 200KB")
					gets[d] = get
				}

				l.awaitAdviceToLeave(len(gets))
				leave(l)

				for d, get := range gets {
					l.checkDownload(d, get)
				}
			})
		})
	}
}

// The device with the slow uplink finishes first, and then has data that the other one lacks.
func TestSwarmKeepsAFinishedGetUntilCtrlC(t *testing.T) {
	tellStory(t, func(w *world) {
		l := w.shareLecture()
		bob, get := l.startDownload("bob", "--max-up 96KB")
		l.startDownload("cat", "--max-up 128KB")
		l.awaitAdviceToLeave(2)
		l.sharer.machine.Unplug()
		w.expect(bob, exitDone, "limits --max-up 16K")

		w.awaitText(get, "staying for up to")
		if !get.isRunning() {
			w.t.Fatalf("%s has not stayed:\n%s", get, get.indentScreen())
		}

		get.pressCtrlC()
		l.checkDownload(bob, get)
	})
}

func TestStayOutlastsAnOutageAndEndsWithTheLastDownload(t *testing.T) {
	testset.Slow(t)
	tellStory(t, func(w *world) {
		l := w.shareLecture()
		bob, staying := l.startDownload("bob", "--max-up 96KB")
		cat, slow := l.startDownload("cat", "--max-up 128KB")
		l.awaitAdviceToLeave(2)
		l.sharer.machine.Unplug()
		w.expect(bob, exitDone, "limits --max-up 16K")
		w.awaitText(staying, "staying for up to")

		bob.machine.ResetConnections()
		bob.machine.Silence(10 * time.Second)
		time.Sleep(5 * time.Second)
		if !staying.isRunning() {
			w.t.Fatalf("%s has ended during the outage:\n%s", staying, staying.indentScreen())
		}

		w.expect(bob, exitDone, "limits --max-up 5M")
		l.checkDownload(cat, slow)
		awaitExit(staying, 5*time.Second)
		if staying.isRunning() {
			w.t.Errorf("%s stays although nobody needs it:\n%s", staying, staying.indentScreen())
		}
	})
}
