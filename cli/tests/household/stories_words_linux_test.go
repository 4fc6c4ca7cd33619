package household

import (
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
)

func TestFindSearchesForOrdinaryWords(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		phrases := []string{"annual report", "family photo album", "1080 video", "room 101 floor plan"}
		for _, phrase := range phrases {
			w.saveFile(ann, "Documents/"+phrase+".pdf", phrase)
		}
		w.expect(ann, exitDone, "add Documents")
		for _, phrase := range phrases {
			w.expect(bob, exitDone, "find "+phrase, "ann/Documents/"+phrase)
		}
	})
}

func TestTwoWordsAreANameInAnotherHome(t *testing.T) {
	tellStory(t, func(w *world) {
		ann := w.addDevice("ann", w.home)
		cat := w.addDevice("cat", w.cafe)
		w.joinNetwork(ann, openNetwork)
		w.joinNetwork(cat, openNetwork)
		w.launchDaemon(ann)
		time.Sleep(settleTime)
		for _, name := range []string{"build-output", "red", "car"} {
			w.expect(ann, exitDone, "add "+w.saveFile(ann, name, name))
		}
		w.expect(cat, exitDone, "get build-output")
		w.expect(cat, exitDone, "get red car")
	})
}

func TestSecretsAreNotSearchedFor(t *testing.T) {
	tellStory(t, func(w *world) {
		ann := w.addServer("ann")
		link := w.capture(ann, "add --unlisted "+w.saveFile(ann, "a.txt", "a"), `p2pshare:\S+`)
		for _, text := range []string{link, link[:len(link)-3], "see http://192.168.1.10:8080/#k3v9x2", "192.168.1.10:8080/#k3v9x2"} {
			w.expect(ann, exitUsage, "find "+text, "is a (link|web address)")
			w.expect(ann, exitUsage, "find --literal "+text, "is a (link|web address)")
		}
		for _, line := range []string{"find 4821 guitar river lamp thanks", "find guitar river lamp 4821", "get guitar-river-lamp", "get guitar river lamp"} {
			w.expect(ann, exitUsage, line, "code")
		}
	})
}

func TestPrintedRecoveryKeyIsNoContentID(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		digits := w.awaitText(w.begin(ann, nil, "group", "create", "office"), `p2pshare-recovery-(\S+)\s`)
		w.refute(w.awaitEnd(w.launch(bob, "get --json "+digits)), "b3:")
		w.expect(bob, exitUsage, "find "+digits)
		w.awaitText(w.launch(ann, "group recover --key "+w.saveFile(ann, "key", digits)), "nothing to recover")
	})
}

func TestFindLooksInsideStoredPins(t *testing.T) {
	tellStory(t, func(w *world) {
		ann := w.addServer("ann")
		bob := w.addServer("bob")
		cat := w.addServer("cat")
		w.createGroup(ann, bob)
		w.saveFile(ann, "Archive/Sea/narwhal.pdf", "tusk")
		w.expect(ann, exitDone, "pin Archive --wait")
		w.expect(ann, exitDone, "find narwhal", "@office/Archive/Sea/narwhal.pdf")
		w.expect(bob, exitDone, "get "+w.capture(bob, "find narwhal", `@office/\S+`), "narwhal.pdf")
		w.expect(bob, exitNotFound, "find walrus")
		w.expect(cat, exitNotFound, "find sea")

		w.expect(ann, exitDone, "group grant "+cat.id+" reader")
		w.expect(cat, exitDone, "group follow "+w.capture(ann, "group link", `^p2pshare-group-\S+`))
		w.expect(cat, int(fault.Unreachable), "find sea", "could not look inside @office/Archive")
	})
}

func TestFindSaysThatSealedPinsAreNotSearched(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.createGroup(ann, bob)
		w.saveFile(ann, "Archive/narwhal.pdf", "tusk")
		w.expect(ann, exitDone, "pin Archive --sealed --recovery-file words")
		w.expect(ann, int(fault.Unreachable), "find narwhal", "the encrypted pins of @office")
	})
}

func TestLineOfAddWorksInAnotherHome(t *testing.T) {
	tellStory(t, func(w *world) {
		ann := w.addDevice("ann", w.home)
		cat := w.addDevice("cat", w.cafe)
		w.joinNetwork(ann, openNetwork)
		w.launchDaemon(ann)
		time.Sleep(settleTime)
		line := w.awaitText(w.begin(ann, nil, "add", w.saveFile(ann, "film.mkv", "film")), `^get it +p2pshare (.*)\n`)
		w.expect(cat, exitDone, line)
		w.awaitText(w.begin(ann, nil, "add", "--lan-only", w.saveFile(ann, "near.txt", "near")), `^get it +p2pshare get near.txt`)
	})
}

// unheard are the flags of a device that takes connections, and gets no datagram of the others, as in another subnet.
const unheard = " --lan-port 42043 --listen 4001"

func TestSendReachesADeviceByItsAddress(t *testing.T) {
	for to, flags := range map[string]string{"192.168.1.11": "", "192.168.1.11:4001": unheard, "bob --peer 192.168.1.11:4001": unheard} {
		t.Run(strings.ReplaceAll(to, " ", ""), func(t *testing.T) {
			tellStory(t, func(w *world) {
				ann := w.addDevice("ann", w.home)
				bob := w.addDevice("bob", w.home)
				eve := w.addDevice("eve", w.home)
				w.awaitText(w.launch(eve, "receive --yes --alias 192.168.1.11"), "waiting")
				w.awaitText(w.launch(bob, "receive --yes"+flags), "waiting")
				w.saveFile(ann, "a.txt", "a")
				w.expect(ann, exitNotFound, "send a.txt --to cat --peer 192.168.1.11:4001")
				w.expect(ann, exitDone, "send a.txt --to "+to, `delivered to bob`)
				w.expect(ann, int(fault.Unreachable), "send a.txt --to 192.168.1.99", "IP:PORT")
			})
		})
	}
}

func TestSavedPeerIsKnownByItsName(t *testing.T) {
	tellStory(t, func(w *world) {
		ann := w.addDevice("ann", w.home)
		bob := w.addDevice("bob", w.home)
		cat := w.addServer("cat")
		w.awaitText(w.launch(ann, "daemon --json"+unheard), "peer_id")
		w.expect(ann, exitDone, "add "+w.saveFile(ann, "a.txt", "a"))
		w.expect(bob, exitDone, "config set peer 192.168.1.10:4001")
		w.expect(bob, exitDone, "lan", `^ann .*1 share`, "a.txt")
		w.expect(bob, exitDone, "ls ann", "a.txt")
		w.expect(bob, exitDone, "get ann/a.txt")

		watching := w.launch(cat, "lan --watch --peer 192.168.1.10:4001")
		w.awaitText(watching, `^\+ ann`)
		w.expect(ann, exitDone, "add "+w.saveFile(ann, "b.txt", "b"))
		w.awaitText(watching, "b.txt")
		w.loseDevice(ann)
		w.awaitText(watching, `^- ann`)
	})
}
