package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// habits lists languages and screens. The long set uses the first, in which the least fits.
var habits = []habit{
	{"fr", appearance{name: "phone", width: 390, height: 844, phone: true, scheme: "light"}},
	{"en", appearance{name: "desktop", width: 1280, height: 720, scheme: "light"}},
	{"fr", appearance{name: "desktop", width: 1280, height: 720, scheme: "dark"}},
	{"en", appearance{name: "phone", width: 390, height: 844, phone: true, scheme: "dark"}},
}

// Ann and Bob have never read the manual. They must get everyday tasks done with what their screens show.
func TestTasksByWhatIsOnTheScreen(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser")
	for _, h := range habits[:testset.Count(1, 1, len(habits))] {
		t.Run(h.language+" "+h.name, func(t *testing.T) {
			if testset.Soak() { // a parallel subtest starts after all other tests, and this is the longest one
				t.Parallel()
			}
			doTasksOnOneNetwork(t, h)
		})
	}
}

// The same two must also get a photo from one home to the other.
func TestTaskBetweenHomesByWhatIsOnTheScreen(t *testing.T) {
	testset.Long(t, "takes browsers, and measures a time")
	for _, h := range habits[:testset.Count(1, 1, len(habits))] {
		t.Run(h.language+" "+h.name, func(t *testing.T) { sendToAnotherHome(t, h) })
	}
}

// owner is a user with a computer.
type owner struct {
	*user
	peer   *lab.Peer
	daemon *lab.Process
	name   string
}

func (o *owner) path(elements ...string) string {
	return filepath.Join(append([]string{o.peer.Dir}, elements...)...)
}

func (o *owner) write(t *testing.T, size int64, elements ...string) string {
	t.Helper()
	lab.WriteRandom(t, o.path(elements...), size, filepath.Join(elements...))
	return o.path(elements...)
}

// start starts the daemon on a desktop whose home directory is the peer's working directory.
func (o *owner) start(t *testing.T) {
	t.Helper()
	o.peer.Env = []string{"HOME=" + o.peer.Dir, "DISPLAY=:99", "XDG_CONFIG_HOME=", "XDG_RUNTIME_DIR=", "DBUS_SESSION_BUS_ADDRESS="}
	o.daemon = o.peer.Serve(t, "daemon")
}

func newOwner(t *testing.T, b *lab.Chromium, h habit, p *lab.Peer, name string) *owner {
	t.Helper()
	o := &owner{peer: p, name: name}
	if r := p.RunPlain(t, "config", "set", "alias", name); r.Code != 0 {
		t.Fatalf("config set: exit %d: %s", r.Code, r.Stderr)
	}
	o.start(t)
	o.user = newUser(b, h, p.RunPlain(t, "ui", "--no-browser").Events[0].Text("url"))
	o.seesMatch(`^` + o.translate("running") + `$`) // the German login page has this word in a sentence
	return o
}

func (o *owner) hasSetting(t *testing.T, line string) {
	t.Helper()
	if text, err := os.ReadFile(filepath.Join(o.peer.Home, "config.toml")); !strings.Contains(string(text), line) {
		t.Errorf("config.toml lacks %s: %q, %v", line, text, err)
	}
}

// household has two computers on one network. Its tasks build on each other.
type household struct {
	t        *testing.T // lasts longer than the tasks
	lab      *lab.Network
	b        *lab.Chromium
	ann, bob *owner
}

func doTasksOnOneNetwork(t *testing.T, h habit) {
	l := lab.NewNetwork(t)
	ns := l.LAN(1)[0]
	b := lab.StartChromiumIn(t, ns)
	ann, bob := lab.NewLANPeer(t, ns), lab.NewLANPeer(t, ns)
	ann.Dir, bob.Dir = makeShortDir(t, "ann"), makeShortDir(t, "bob")
	stick := filepath.Join(bob.Dir, "Stick")
	l.Run("mount", "--mkdir", "-t", "tmpfs", "-o", "size=16m", "tmpfs", stick)
	t.Cleanup(func() { l.Run("umount", "--lazy", stick) })
	lab.WriteRandom(t, filepath.Join(stick, "old.iso"), 12*lab.MiB, "old")
	w := &household{t, l, b, newOwner(t, b, h, ann, "ann-laptop"), newOwner(t, b, h, bob, "bob-pc")}
	for _, task := range []struct {
		name string
		do   func(*testing.T)
	}{
		{"give a photo to a phone", w.giveToPhone},
		{"get photos from a phone", w.getFromPhone},
		{"send by code, with a typing error", w.sendByCode},
		{"name a friend", w.nameFriend},
		{"send to a device, accept, decline, text", w.sendToDevice},
		{"share a file, several files, a folder", w.shareFiles},
		{"find a file, play a video", w.findAndPlay},
		{"open a PDF", w.openPDF},
		{"keep a folder up to date", w.followFolder},
		{"access for one colleague, and its end", w.limitAccess},
		{"speed limit, restart", w.limitSpeed},
		{"pause, resume, cancel", w.pauseAndCancel},
		{"change the folder, full disk, retry", w.fillDisk},
		{"group, invite, keep copies, stop", w.keepCopies},
		{"language", w.changeLanguage},
		{"block somebody", w.block},
		{"see the end, move to a new computer", w.moveComputer},
	} {
		done := t.Run(task.name, func(t *testing.T) {
			b.T = t
			task.do(t)
		})
		b.T = t
		if !done {
			return
		}
	}
}

// makeShortDir makes a home directory whose path has a usual length, because the screens show it.
func makeShortDir(t *testing.T, name string) string {
	t.Helper()
	dir, err := os.MkdirTemp("", name)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

const codePattern = `^\d{4,6}(-[a-z]+){3}$`

func (w *household) giveToPhone(t *testing.T) {
	photo := w.ann.write(t, 300*lab.KiB, "photo.jpg")
	w.ann.seesAtOnce("Choose files…")
	w.ann.seesAtOnce("Code")
	w.ann.check("first")
	w.ann.chooseFiles("Choose files…", photo)
	w.ann.press("Link")
	w.ann.seesQRAtOnce()
	w.ann.enlargeQR() // the delivery must close the dialog
	w.ann.sees("Scan this with a phone’s camera, or open the link on any device of this network.")
	w.ann.check("link-for-phone")
	downloads := t.TempDir()
	w.b.SaveTo(downloads)
	phone := newUser(w.b, w.ann.habit, w.ann.readField("^http:"))
	defer phone.leave()
	phone.press("Download")
	w.b.AwaitSaved()
	lab.CheckSameFile(t, photo, filepath.Join(downloads, "photo.jpg"))
	w.ann.seesAtOnce("Delivered to {}")
}

func (w *household) getFromPhone(t *testing.T) {
	photos := []string{w.bob.write(t, 100*lab.KiB, "cake.jpg"), w.bob.write(t, 100*lab.KiB, "candles.jpg")}
	w.ann.press("Get files from a phone or browser")
	w.ann.seesQRAtOnce()
	w.ann.enlargeQR()
	w.ann.sees("Scan this with a phone’s camera, or send*")
	w.ann.press("Close")
	w.ann.check("ask")
	phone := newUser(w.b, w.ann.habit, w.ann.readField("^http:"))
	defer phone.leave()
	awaitSender(w.b, "the page for sending", phone.findControl("Choose files"))
	phone.chooseFiles("Choose files", photos...)
	phone.press("Send")
	phone.sees("Everything has arrived.")
	w.ann.at("cake.jpg").seesAtOnce("Open")
	for _, photo := range photos {
		lab.CheckSameFile(t, photo, w.ann.path("p2pshare", filepath.Base(photo)))
	}
	w.ann.at("cake.jpg").press("⋯")
	w.ann.seesAtOnce("Show in folder")
	w.b.Press("Escape")
	if rows := w.b.Text(`String([...document.querySelectorAll('main .list > li')].filter(e => /cake|candles/.test(e.innerText)).length)`); rows != "1" {
		t.Errorf("two photos that came together have %s rows", rows)
	}
	phone.press("Send more")
	phone.chooseFiles("Choose files", w.bob.write(t, 1000, "guests.txt"))
	phone.press("Send")
	w.ann.at("guests.txt").sees("Open")
	w.ann.check("arrived")
	w.ann.at("Files for you").press("Cancel")
	w.ann.at("cake.jpg").press("Open")
	w.ann.sees("candles.jpg")
	w.ann.press("Close")
	w.ann.at("guests.txt").open("Open", func() { w.b.Await("the list", `document.contentType === 'text/plain'`) })
}

func (w *household) sendByCode(t *testing.T) {
	ticket := w.ann.write(t, 10*lab.KiB, "ticket.png")
	w.ann.chooseFiles("Choose files…", ticket)
	w.ann.press("Code")
	code := w.ann.seesMatch(codePattern)
	w.ann.seesAtOnce("It works on this network.")
	w.ann.check("code")
	words := strings.Split(code, "-")
	w.bob.fill("Code, link or file name", strings.Join([]string{words[0], words[2], words[3], words[1]}, " "))
	w.bob.press("Receive")
	w.bob.seesAtOnce("The words don’t match.*")
	w.bob.fill("Code, link or file name", code)
	w.bob.press("Receive")
	w.bob.at("ticket.png").seesAtOnce("Open")
	w.bob.misses("The words don’t match.*")
	lab.CheckSameFile(t, ticket, w.bob.path("p2pshare", "ticket.png"))
}

func (w *household) nameFriend(t *testing.T) {
	w.bob.press("People")
	words := w.bob.seesMatch(`^[a-z]+( [a-z]+){3}$`)
	w.ann.press("People")
	w.ann.at("bob-pc").choose("Save as contact…")
	w.ann.sees(words)
	w.ann.readField("^bob-pc$")
	w.ann.check("contact")
	w.ann.fill("Name", "Bob")
	w.ann.press("Save contact")
	w.ann.at("Bob").sees("calls itself {}")
	if text := w.b.Text(`document.body.innerText`); strings.Contains(text, "12D3KooW") {
		t.Errorf("the page shows an ID:\n%s", text)
	}
}

func (w *household) sendToDevice(t *testing.T) {
	notes := w.ann.write(t, 2000, "notes.txt")
	w.ann.at("Bob").chooseFiles("Send…", notes)
	w.bob.pressAll("Accept", "Send and receive")
	w.bob.at("notes.txt").seesAtOnce("Open")
	lab.CheckSameFile(t, notes, w.bob.path("p2pshare", "notes.txt"))
	w.ann.at("notes.txt").seesAtOnce("Delivered to {}")

	w.ann.chooseFiles("Choose files…", w.ann.write(t, 100, "advert.txt"))
	w.ann.press("Bob")
	w.bob.at("advert.txt").press("Decline")
	w.ann.at("advert.txt").seesAtOnce("Declined")

	w.ann.fill("Or write a message", "See you at six")
	w.ann.press("Bob")
	w.bob.seesAtOnce("See you at six")
	w.bob.turn().Await("no button to decline it", "!"+w.bob.findControl("Decline"))
	w.bob.at("advert.txt").sees("Declined")
	w.ann.at("See you at six").seesAtOnce("Delivered to {}")
	w.bob.misses("sends you")
	w.bob.at("See you at six").sees("Received~")
}

// smallPDF is a PDF file with an empty page.
const smallPDF = "%PDF-1.1\n1 0 obj<</Type/Catalog/Pages 2 0 R>>endobj\n2 0 obj<</Type/Pages/Kids[3 0 R]/Count 1>>endobj\n" +
	"3 0 obj<</Type/Page/Parent 2 0 R/MediaBox[0 0 99 99]>>endobj\ntrailer<</Root 1 0 R>>\n"

func (w *household) shareFiles(t *testing.T) {
	ann := w.ann
	ann.press("Sharing")
	ann.chooseFiles("Choose files…", ann.write(t, 1000, "diary.txt"))
	ann.seesAtOnce("{} is shared")
	ann.at("diary.txt").sees("only people with the link")

	ann.pick("Who can see and download it", "everyone")
	w.b.Must("Page.reload", nil, nil) // the choice must be remembered
	ann.misses("{} is shared")
	makeFilm(t, w.b, ann.path("birthday.webm"), 2)
	if err := os.WriteFile(ann.path("menu.pdf"), []byte(smallPDF), 0o644); err != nil {
		t.Fatal(err)
	}
	ann.chooseFiles("Choose files…", ann.path("birthday.webm"), ann.path("menu.pdf"), ann.write(t, 6*lab.MiB, "film.mkv"))
	ann.at("film.mkv").sees("everyone")

	ann.write(t, 1000, "Documents", "Recipes", "soup.txt")
	ann.pressAll("Choose a folder…", "Documents", "Recipes")
	ann.sees("soup.txt")
	ann.check("browse")
	ann.press("Choose “{}”")
	ann.at("Recipes").sees("changes are shared")
	ann.at("Recipes").press("×")
	ann.pick("Who can see and download it", "only people with the link") // the manual's screenshot shows the default
	ann.check("share")
	if lab.Exists(ann.path("p2pshare", "Recipes")) {
		t.Error("the folder was copied")
	}
}

func (w *household) findAndPlay(t *testing.T) {
	w.bob.press("People")
	w.bob.check("people")
	w.bob.findShare("Recipes")
	w.bob.sees("birthday.webm")
	if w.b.Text(`String(!!`+rowOf("diary.txt")+`)`) != "false" {
		t.Error("an unlisted share is listed")
	}
	w.bob.check("device")
	w.bob.press("Close")
	w.bob.misses("diary.txt")
	w.bob.press("Send and receive")
	w.bob.fill("Code, link or file name", "birthday")
	w.bob.press("Receive")
	w.bob.at("birthday.webm").seesAtOnce("Open")
	w.bob.at("birthday.webm").open("Open", func() {
		w.b.Await("the film", `document.querySelector('video')?.duration === 2`)
		w.b.Run(`document.querySelector('video').play()`)
		w.b.Await("it to play", `document.querySelector('video').currentTime > 0`)
	})
	w.bob.press("Close")
}

func (w *household) openPDF(*testing.T) {
	w.bob.findShare("menu.pdf")
	w.bob.open("menu.pdf", func() { w.b.Await("the PDF in a tab", `document.contentType === 'application/pdf'`) })
	w.bob.press("Close")
}

func (w *household) followFolder(t *testing.T) {
	w.bob.findShare("Recipes")
	w.bob.pressAll("Recipes", "Keep up to date")
	w.bob.at("Recipes").sees("up to date")
	cake := w.ann.write(t, 1000, "Documents", "Recipes", "cake.txt")
	w.bob.at("Recipes").seesMatch(`· 2\sf\w+ ·`)
	lab.CheckSameFile(t, cake, w.bob.path("p2pshare", "Recipes", "cake.txt"))
}

func (w *household) limitAccess(t *testing.T) {
	plan := w.ann.write(t, 1000, "Documents", "Project", "plan.txt")
	w.ann.pick("Who can see and download it", "only certain people")
	w.ann.pressAll("Bob", "Choose a folder…", "Documents", "Project")
	w.ann.sees("plan.txt")
	w.ann.press("Choose “{}”")
	w.ann.at("Project").sees("only for {}")
	w.bob.findShare("Project")
	w.bob.pressAll("Project", "Keep up to date")
	w.bob.at("Project").seesMatch(`· 1\sf\w+ ·`)

	w.ann.at("Recipes").press("Who can see it…")
	w.ann.pick("Who can see and download it", "only certain people")
	w.ann.press("Bob")
	w.ann.check("audience")
	w.ann.press("Save")
	w.ann.at("Recipes").sees("only for {}")

	w.ann.at("Project").press("Stop sharing")
	w.ann.sees("Nothing is deleted from your disk.")
	w.ann.press("Stop sharing")
	w.bob.at("Project").sees("This folder is no longer shared with you.*")
	w.bob.at("Project").sees("no longer shared")
	lab.CheckSameFile(t, plan, w.bob.path("p2pshare", "Project", "plan.txt"))
}

func (w *household) limitSpeed(t *testing.T) {
	ann := w.ann
	ann.press("Settings")
	ann.at("People on this network:").seesAtOnce("can reach you")
	ann.at("People on this network:").seesMatch(`^1\s`)
	ann.at("People elsewhere:").seesAtOnce("can’t reach you")
	ann.at("Disk:").seesAtOnce("{} free")
	ann.check("settings")
	ann.fill("Send at most, MiB/s", "0.1")
	awaitSaved := ann.watch("The setting is saved")
	ann.press("Save the limits")
	awaitSaved()
	before := ann.peer.RunPlain(t, "status").Events[0].Text("since")
	ann.press("Restart p2pshare")
	ann.sees("This takes a few seconds.*")
	ann.press("Restart p2pshare")
	w.b.Await("the restart", `import('/ui/api.js').then(({ one }) => one('status')).then(now => window.since = now.since, () => {}), window.since && since !== `+lab.QuoteJS(before))
	ann.sees("running")
	if up := ann.peer.RunPlain(t, "limits").Events[0].Number("max_up"); up != 104_858 {
		t.Errorf("after a restart, the limit is %d", up)
	}
}

func (w *household) pauseAndCancel(t *testing.T) {
	film := w.bob.at("film.mkv")
	w.bob.downloadShare("film.mkv")
	film.seesAtOnce("Pause")
	film.seesMatch(`[1-9][\d.,]*\s[KM]i\w \S+ 6[.,]0\sMi`)
	w.ann.peer.LimitUploads(t, "32K") // the film must outlast the check, also on a busy machine
	w.bob.check("get")
	film.press("Pause")
	film.seesAtOnce("Paused at*")
	film.pressAll("Resume", "Cancel")
	w.bob.press("Stop and delete")
	film.sees("Cancelled")
	w.bob.misses("Pause")
	if lab.Exists(w.bob.path("p2pshare", "film.mkv")) {
		t.Error("the cancelled film is there")
	}
	w.ann.fill("Send at most, MiB/s", "0")
	w.ann.press("Save the limits")
}

func (w *household) fillDisk(t *testing.T) {
	bob := w.bob
	stick := bob.path("Stick")
	filler := filepath.Join(stick, "old.iso")
	bob.press("Settings")
	bob.at("Folder for received files").press("Change…")
	bob.pressAll("Home folder", "Stick")
	bob.sees("There is no other folder in it.")
	bob.press("Choose “{}”")
	bob.sees(stick)
	bob.hasSetting(t, stick)
	bob.downloadShare("film.mkv")
	bob.at("film.mkv").seesAtOnce("Not enough space:*")
	bob.check("full")
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	bob.press("Try again")
	bob.at("film.mkv").seesAtOnce("Received~")
	bob.click("that opens the saved row", bob.lookUp(".past:has(.good) h3", "film.mkv"))
	bob.at("film.mkv").sees("Others can download this from you too")
	lab.CheckSameFile(t, w.ann.path("film.mkv"), filepath.Join(stick, "film.mkv"))
}

func (w *household) changeLanguage(t *testing.T) {
	w.bob.press("Settings")
	w.bob.pick("Language", "Deutsch")
	w.bob.sees("Teilen")
	w.bob.hasSetting(t, `language = "de"`)
}

func (w *household) block(*testing.T) {
	w.ann.press("People")
	w.ann.at("calls itself {}").choose("Block")
	w.ann.sees("Nothing is received from*")
	w.ann.press("Block")
	w.ann.misses("Send…")
	w.ann.at("Bob").press("Unblock")
	w.ann.at("Bob").sees("Send…")
}

func (w *household) moveComputer(t *testing.T) {
	ann := w.ann
	awaitSaved := ann.watch("The setting is saved")
	ann.pressAll("Settings", "Start with the computer")
	awaitSaved()
	ann.press("Move to another computer")
	data := ann.at("Copy this folder*").seesMatch(`^/`)
	ann.check("move")
	if !lab.Exists(ann.path(".config", "autostart", "p2pshare.desktop")) {
		t.Error("p2pshare would not start with the computer")
	}
	ann.press("Quit")
	ann.sees("Nobody can download from this computer*")
	ann.press("Quit p2pshare")
	ann.seesAtOnce("p2pshare has stopped on*")
	ann.check("stopped")
	id := ann.daemon.ID()
	if code, _ := ann.daemon.AwaitEvents(t); code != 0 {
		t.Errorf("the daemon exits with %d", code)
	}

	// The new computer has another home directory, and Ann puts her old files into her documents.
	next := lab.NewLANPeer(w.t, ann.peer.Netns)
	next.Dir = filepath.Join(next.Dir, "ann")
	for from, to := range map[string]string{data: next.Home, ann.peer.Dir: next.Dir} {
		w.lab.Run("cp", "-a", from, to)
		w.lab.Run("rm", "-r", from)
	}
	ann.peer = next
	w.lab.Run("mv", ann.path("p2pshare"), ann.path("Documents", "Old"))
	ann.start(w.t)
	if ann.daemon.ID() != id {
		t.Error("the new computer is another device")
	}
	ann.misses("p2pshare has stopped on*")
	ann.press("People")
	ann.at("Bob").sees("contact")
	ann.press("Sharing")
	ann.at("menu.pdf").press("Find it…")
	ann.pressAll("Documents", "Old", "menu.pdf")
	ann.sees("What was in*")
	ann.press("Share")
	ann.misses("no longer there")
	ann.at("Recipes").sees("only for {}")
	ann.at("diary.txt").sees("only people with the link")
	ann.at("film.mkv").sees(ann.path("Documents", "Old"))
}

// sendToAnotherHome has two people behind ordinary routers. The photo must arrive at the first attempt, within 10 s after
// the last click.
func sendToAnotherHome(t *testing.T, h habit) {
	settler := lab.PeersInHomes(t)
	attempt := ""
	testset.MeasuredWithin(t, 10*time.Second, "a photo from browser to browser", func() time.Duration {
		attempt += "i"
		moveIn := func(name string) *owner {
			p := settler(name + attempt)
			return newOwner(t, lab.StartChromiumIn(t, p.Netns), h, p, name)
		}
		ann, bob := moveIn("ann"), moveIn("bob")
		photo := ann.write(t, 3*lab.MiB, "photo.jpg")
		ann.chooseFiles("Choose files…", photo)
		ann.press("Code")
		code := ann.seesMatch(codePattern)
		ann.seesAtOnce("It works on this network.")
		ann.check("reach-send")
		ann.misses("Strangers in the networks*")
		ann.press("Let people elsewhere get it…")
		ann.sees("Strangers in the networks*")
		ann.press("Allow")
		ann.seesAtOnce("It works from most homes.")

		bob.fill("Code, link or file name", code)
		bob.press("Receive")
		bob.seesAtOnce("Is the sender on another network?")
		bob.check("reach-receive")
		bob.press("Search the internet…")
		bob.sees("Strangers in the networks*")
		bob.press("Allow")
		last := time.Now()
		bob.at("photo.jpg").seesAtOnce("Open")
		took := time.Since(last)
		lab.CheckSameFile(t, photo, bob.path("p2pshare", "photo.jpg"))
		ann.b.CheckNoProblems()
		bob.b.CheckNoProblems()
		t.Logf("it takes %s", took)
		return took
	})
}
