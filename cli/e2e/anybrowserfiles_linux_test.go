package e2e

import (
	"archive/zip"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/p2pshare/p2pshare/node/testset"
)

// TestDownloadInBrowsers downloads by links in Chromium and Firefox, when everything works and when it does
// not. Without TESTS=soak, Firefox gets only the cases that depend on how a browser stores and connects.
func TestDownloadInBrowsers(t *testing.T) {
	t.Parallel()
	testset.Long(t, "browsers and network namespaces")
	inet := newLab(t).internet()
	flags := []string{"--no-lan", "--no-dht", "--web-page", inet.hostPage()}
	for i, name := range []string{"Chromium", "Firefox"} {
		ann := newPeer(t, append([]string{"--max-up", "4M"}, flags...)...)
		ann.netns = inet.public("ann"+name, fmt.Sprint("44.0.0.", 30+i))
		nas := newPeer(t, "--no-lan", "--no-dht", "--accept-left", "100M")
		nas.netns = inet.public("nas"+name, fmt.Sprint("44.0.0.", 50+i))
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// Firefox stores at most a tenth of the disk, and frees deleted downloads late. So all cases must fit together.
			disk := smallDisk(t, "tmpfs", 600)
			v := visitors[name](t, inet.public(name, fmt.Sprint("44.0.0.", 40+i)), disk)
			for _, c := range []struct {
				what    string
				differs bool // between browsers
				run     func(*testing.T, visitor, *peer)
			}{
				{"a full disk", true, func(t *testing.T, v visitor, ann *peer) { fillVisitorDisk(t, v, ann, disk) }},
				{"a wrong code", false, useWrongCode},
				{"a directory", true, saveDirectory},
				{"a file that no longer exists", false, saveRest},
				{"a file that is still being hashed", false, openEarly},
				{"a reload", true, reloadPage},
				{"the sender stops and comes back", true, stopSender},
				{"left at a device that stays on", false, func(t *testing.T, v visitor, ann *peer) { openLeft(t, v, ann, nas) }},
			} {
				if name == "Firefox" && !c.differs && !testset.Soak() {
					continue
				}
				t.Run(c.what, func(t *testing.T) {
					v.reportTo(t)
					c.run(t, v, ann)
				})
			}
		})
	}
}

// useWrongCode opens a link with a wrong word. The page must say so, and the sender must count the attempt.
func useWrongCode(t *testing.T, v visitor, ann *peer) {
	writeRandom(t, filepath.Join(ann.dir, "secret"), kib, "secret")
	send, link := ann.webLink(t, "secret")
	page, rest, _ := strings.Cut(link, "#")
	code, peers, _ := strings.Cut(rest, "/")
	visit(v, page+"#"+wrongWords(code)+"/"+peers)
	awaitSender(v, "the reason", `/The code in this link is wrong/.test(document.querySelector('[role=alert]')?.textContent)`)
	send.await(t, "the attempt", ofKind("try"))
	if v.text(`String(!!`+button("Download")+`)`) != "false" {
		t.Error("the page offers a download")
	}
	send.end(t, syscall.SIGINT)
}

// saveDirectory downloads a directory, which must arrive as a .zip file.
func saveDirectory(t *testing.T, v visitor, ann *peer) {
	tree := filepath.Join(ann.dir, "holiday")
	writeTree(t, tree, testset.Count(0, 20, 60))
	send, link := ann.webLink(t, "holiday")
	downloads := t.TempDir()
	v.saveTo(downloads)
	visit(v, link)
	click(v, "Download")
	awaitDownload(t, v)
	unzipped := t.TempDir()
	unzip(t, filepath.Join(downloads, "holiday.zip"), unzipped)
	sameTree(t, tree, filepath.Join(unzipped, "holiday"))
	if code, events := send.awaitEvents(t); code != 0 || !slices.Contains(kindsOf(events), "delivered") {
		t.Errorf("send: exit %d: %v\n%s", code, events, send.stderr)
	}
}

// saveRest downloads two of three files, because the third was removed after it was offered.
func saveRest(t *testing.T, v visitor, ann *peer) {
	names := []string{"one.jpg", "two.jpg", "gone.jpg"}
	for _, name := range names {
		writeRandom(t, filepath.Join(ann.dir, name), kib, name)
	}
	send, link := ann.webLink(t, names...)
	if err := os.Remove(filepath.Join(ann.dir, "gone.jpg")); err != nil {
		t.Fatal(err)
	}
	downloads := t.TempDir()
	v.saveTo(downloads)
	visit(v, link)
	click(v, "Download")
	for range names[:2] {
		awaitDownload(t, v)
	}
	v.await("the reason", `/no longer has some of these files/.test(document.querySelector('.alarm')?.textContent)`)
	for _, name := range names[:2] {
		if info, err := os.Stat(filepath.Join(downloads, name)); err != nil || info.Size() != kib {
			t.Errorf("%s: %v, %v", name, info, err)
		}
	}
	send.await(t, "the name of the missing file", func(e event) bool { return strings.Contains(e.text("message"), "gone.jpg") })
	send.end(t, syscall.SIGINT) // it still offers that file
}

// openLeft opens links of sealed offers, when only the device that stores them is online.
func openLeft(t *testing.T, v visitor, ann, nas *peer) {
	if r := nas.runPlain(t, "trust", ann.runPlain(t, "id").events[0].text("peer_id"), "--as", "ann"); r.code != 0 {
		t.Fatalf("trust: exit %d\n%s", r.code, r.stderr)
	}
	daemon := nas.serve(t, "daemon")
	tree, film := filepath.Join(ann.dir, "trip"), filepath.Join(ann.dir, "left.mkv")
	writeTree(t, tree, testset.Count(0, 20, 60))
	writeRandom(t, film, 3*mib, "left")
	leave := func(args ...string) (link string) {
		t.Helper()
		r := ann.run(t, slices.Concat([]string{"send", "--leave", "1h", "--at", daemon.id(), "--peer", daemon.addr(t)}, args)...)
		if r.code != 0 {
			t.Fatalf("send --leave: exit %d\n%s", r.code, r.stderr)
		}
		return r.events[slices.IndexFunc(r.events, ofKind("offered"))].text("web_link")
	}
	receive(t, v, leave("left.mkv"), film)
	visit(v, leave("--text", "only a text"))
	awaitSender(v, "the text", `/only a text/.test(document.body.textContent)`)

	link := leave("left.mkv", "trip", "--text", "from the hills")
	downloads := t.TempDir()
	v.saveTo(downloads)
	visit(v, link)
	awaitSender(v, "the text", `/from the hills/.test(document.body.textContent)`)
	click(v, "Download")
	for range 2 {
		awaitDownload(t, v)
	}
	same(t, film, filepath.Join(downloads, "left.mkv"))
	unzipped := t.TempDir()
	unzip(t, filepath.Join(downloads, "trip.zip"), unzipped)
	sameTree(t, tree, filepath.Join(unzipped, "trip"))
	nas.awaitGone(t, "after both were downloaded")
}

func unzip(t *testing.T, path, dir string) {
	t.Helper()
	z, err := zip.OpenReader(path)
	if err != nil {
		t.Fatal(err)
	}
	defer z.Close()
	if err := os.CopyFS(dir, z); err != nil {
		t.Fatal(err)
	}
}

// openEarly opens the link of a file that the sender is still hashing. The page must wait, and then download it.
func openEarly(t *testing.T, v visitor, ann *peer) {
	film := ann.huge(t, "huge.mkv")
	early := ann.start(t, "send", "huge.mkv").await(t, "a code", ofKind("opened"))
	downloads := t.TempDir()
	v.saveTo(downloads)
	visit(v, early.text("web_link"))
	click(v, "Download")
	v.await("the reason for the wait", `/is still reading the files/.test(document.body.textContent)`)
	if err := film.Truncate(1000); err != nil { // is hashed at once
		t.Fatal(err)
	}
	awaitSaved(t, v, film.Name(), filepath.Join(downloads, "huge.mkv"))
}

// sendSlowly starts a daemon, and lets it send a file so slowly that its download lasts until the limit is removed.
func sendSlowly(t *testing.T, ann *peer, name, rate string) (daemon *process, link string) {
	t.Helper()
	daemon = ann.serve(t, "daemon")
	ann.limitUploads(t, rate)
	r := ann.runPlain(t, "send", name, "--background")
	i := slices.IndexFunc(r.events, ofKind("offered"))
	if r.code != 0 || i < 0 {
		t.Fatalf("send --background: exit %d: %v\n%s", r.code, r.events, r.stderr)
	}
	return daemon, r.events[i].text("web_link")
}

// reloadPage reloads the page in the middle of a download, which must continue.
func reloadPage(t *testing.T, v visitor, ann *peer) {
	film := filepath.Join(ann.dir, "film.mkv")
	writeRandom(t, film, 24*mib, "film")
	daemon, link := sendSlowly(t, ann, "film.mkv", "2M")
	defer daemon.end(t, syscall.SIGTERM)
	downloads := t.TempDir()
	v.saveTo(downloads)
	visit(v, link)
	click(v, "Download")
	v.await("a part of the file", `document.querySelector('progress')?.value > 0.55`) // 13 MiB, of which 8 are saved
	v.run(`window.old = true`)
	v.reload()
	ann.limitUploads(t, "0")
	v.await("the page again", `!window.old && `+button("Download"))
	click(v, "Download")
	v.await("some progress", `document.querySelector('progress')?.value > 0`)
	if v.text(`String(document.querySelector('progress').value >= 0.3)`) != "true" {
		t.Errorf("after a reload the download begins at %s of the file", v.text(`String(document.querySelector('progress').value)`))
	}
	awaitSaved(t, v, film, filepath.Join(downloads, "film.mkv"))
}

// stopSender kills the sender's daemon in the middle of a download, and starts it again.
func stopSender(t *testing.T, v visitor, ann *peer) {
	film := filepath.Join(ann.dir, "series.mkv")
	writeRandom(t, film, 4*mib, "series")
	daemon, link := sendSlowly(t, ann, "series.mkv", "256K")
	downloads := t.TempDir()
	v.saveTo(downloads)
	visit(v, link)
	click(v, "Download")
	v.await("a part of the file", `document.querySelector('progress')?.value > 0.1`)
	daemon.end(t, syscall.SIGKILL)
	v.await("the reason", `/The connection was lost/.test(document.body.innerText)`)
	ann.serve(t, "daemon")
	awaitSaved(t, v, film, filepath.Join(downloads, "series.mkv"))
}

// fillVisitorDisk fills the disk with the browser's profile. A download that is too large for the memory must
// be refused before it begins. One that is under way must stop with the reason, and continue when there is
// space again.
func fillVisitorDisk(t *testing.T, v visitor, ann *peer, disk string) {
	films, photos := filepath.Join(ann.dir, "films.tar"), filepath.Join(ann.dir, "photos.tar")
	if err := errors.Join(os.WriteFile(films, nil, 0o600), os.Truncate(films, 450*mib)); err != nil {
		t.Fatal(err)
	}
	writeRandom(t, photos, 16*mib, "photos")
	noSpace := `/free space/.test(document.querySelector('[role=alert]')?.textContent)`
	_, link := ann.webLink(t, "films.tar")
	visit(v, link)
	awaitSender(v, "the offer", button("Download"))
	v.run(`globalThis.showSaveFilePicker = undefined`) // headless browsers have no dialog for it
	empty := sync.OnceFunc(fillDisk(t, disk))
	defer func() { empty() }()
	click(v, "Download")
	v.await("the refusal", noSpace)
	empty()

	_, link = ann.webLink(t, "photos.tar")
	downloads := t.TempDir()
	v.saveTo(downloads)
	visit(v, link)
	awaitSender(v, "the second offer", button("Download"))
	empty = sync.OnceFunc(fillDisk(t, disk))
	leaveFree(t, disk, 8*mib) // room for half of the file
	click(v, "Download")
	v.await("the reason", noSpace)
	empty()
	click(v, "Try again")
	awaitSaved(t, v, photos, filepath.Join(downloads, "photos.tar"))
}
