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

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// TestDownloadInBrowsers downloads by links in Chromium and Firefox, when everything works and when it does
// not. Without TESTS=soak, Firefox gets only the cases that depend on how a browser stores and connects.
func TestDownloadInBrowsers(t *testing.T) {
	t.Parallel()
	testset.Long(t, "browsers and network namespaces")
	inet := lab.NewNetwork(t).Internet()
	flags := []string{"--no-lan", "--no-dht", "--web-page", hostPage(inet)}
	for i, name := range []string{"Chromium", "Firefox"} {
		ann := lab.NewPeer(t, append([]string{"--max-up", "4M"}, flags...)...)
		ann.Netns = inet.PublicHost("ann"+name, fmt.Sprint("44.0.0.", 30+i))
		nas := lab.NewPeer(t, "--no-lan", "--no-dht", "--accept-left", "100M")
		nas.Netns = inet.PublicHost("nas"+name, fmt.Sprint("44.0.0.", 50+i))
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// Firefox stores at most a tenth of the disk, and frees deleted downloads late. So all cases must fit together.
			disk := lab.SmallDisk(t, "tmpfs", 600)
			v := lab.Browsers[name](t, inet.PublicHost(name, fmt.Sprint("44.0.0.", 40+i)), disk)
			for _, c := range []struct {
				what    string
				differs bool // between browsers
				run     func(*testing.T, lab.Browser, *lab.Peer)
			}{
				{"a full disk", true, func(t *testing.T, v lab.Browser, ann *lab.Peer) { fillVisitorDisk(t, v, ann, disk) }},
				{"a wrong code", false, useWrongCode},
				{"a directory", true, saveDirectory},
				{"a file that no longer exists", false, saveRest},
				{"a file that is still being hashed", false, openEarly},
				{"a reload", true, reloadPage},
				{"the sender stops and comes back", true, stopSender},
				{"left at a device that stays on", false, func(t *testing.T, v lab.Browser, ann *lab.Peer) { openLeft(t, v, ann, nas) }},
			} {
				if name == "Firefox" && !c.differs && !testset.Soak() {
					continue
				}
				t.Run(c.what, func(t *testing.T) {
					v.ReportTo(t)
					c.run(t, v, ann)
				})
			}
		})
	}
}

// useWrongCode opens a link with a wrong word. The page must say so, and the sender must count the attempt.
func useWrongCode(t *testing.T, v lab.Browser, ann *lab.Peer) {
	lab.WriteRandom(t, filepath.Join(ann.Dir, "secret"), lab.KiB, "secret")
	send, link := sendLink(t, ann, "secret")
	page, rest, _ := strings.Cut(link, "#")
	code, peers, _ := strings.Cut(rest, "/")
	visit(v, page+"#"+lab.WrongWords(code)+"/"+peers)
	awaitSender(v, "the reason", `/The code in this link is wrong/.test(document.querySelector('[role=alert]')?.textContent)`)
	send.Await(t, "the attempt", lab.OfKind("try"))
	if v.Text(`String(!!`+button("Download")+`)`) != "false" {
		t.Error("the page offers a download")
	}
	send.End(t, syscall.SIGINT)
}

// saveDirectory downloads a directory, which must arrive as a .zip file.
func saveDirectory(t *testing.T, v lab.Browser, ann *lab.Peer) {
	tree := filepath.Join(ann.Dir, "holiday")
	lab.WriteTree(t, tree, testset.Count(0, 20, 60))
	send, link := sendLink(t, ann, "holiday")
	downloads := t.TempDir()
	v.SaveTo(downloads)
	visit(v, link)
	click(v, "Download all")
	lab.AwaitDownload(t, v)
	unzipped := t.TempDir()
	unzip(t, filepath.Join(downloads, "holiday.zip"), unzipped)
	lab.CheckSameTree(t, tree, filepath.Join(unzipped, "holiday"))
	if code, events := send.AwaitEvents(t); code != 0 || !slices.Contains(lab.KindsOf(events), "delivered") {
		t.Errorf("send: exit %d: %v\n%s", code, events, send.Stderr)
	}
}

// saveRest downloads two of three files, because the third was removed after it was offered.
func saveRest(t *testing.T, v lab.Browser, ann *lab.Peer) {
	names := []string{"one.jpg", "two.jpg", "gone.jpg"}
	for _, name := range names {
		lab.WriteRandom(t, filepath.Join(ann.Dir, name), lab.KiB, name)
	}
	send, link := sendLink(t, ann, names...)
	if err := os.Remove(filepath.Join(ann.Dir, "gone.jpg")); err != nil {
		t.Fatal(err)
	}
	downloads := t.TempDir()
	v.SaveTo(downloads)
	visit(v, link)
	click(v, "Download all")
	for range names[:2] {
		lab.AwaitDownload(t, v)
	}
	v.Await("the reason", `/no longer has some of these files/.test(document.querySelector('.alarm')?.textContent)`)
	for _, name := range names[:2] {
		if info, err := os.Stat(filepath.Join(downloads, name)); err != nil || info.Size() != lab.KiB {
			t.Errorf("%s: %v, %v", name, info, err)
		}
	}
	send.Await(t, "the name of the missing file", func(e lab.Event) bool { return strings.Contains(e.Text("message"), "gone.jpg") })
	send.End(t, syscall.SIGINT) // it still offers that file
}

// openLeft opens links of sealed offers, when only the device that stores them is online.
func openLeft(t *testing.T, v lab.Browser, ann, nas *lab.Peer) {
	if r := nas.RunPlain(t, "trust", ann.RunPlain(t, "id").Events[0].Text("peer_id"), "--as", "ann"); r.Code != 0 {
		t.Fatalf("trust: exit %d\n%s", r.Code, r.Stderr)
	}
	daemon := nas.Serve(t, "daemon")
	tree, film := filepath.Join(ann.Dir, "trip"), filepath.Join(ann.Dir, "left.mkv")
	lab.WriteTree(t, tree, testset.Count(0, 20, 60))
	lab.WriteRandom(t, film, 3*lab.MiB, "left")
	leave := func(args ...string) (link string) {
		t.Helper()
		r := ann.Run(t, slices.Concat([]string{"send", "--leave", "1h", "--at", daemon.ID(), "--peer", daemon.Addr(t)}, args)...)
		if r.Code != 0 {
			t.Fatalf("send --leave: exit %d\n%s", r.Code, r.Stderr)
		}
		return r.Events[slices.IndexFunc(r.Events, lab.OfKind("offered"))].Text("web_link")
	}
	receive(t, v, leave("left.mkv"), film)
	awaitLeftFilesGone(t, nas, "after the film was downloaded") // the page must stay open until it has reported that
	visit(v, leave("--text", "only a text"))
	awaitSender(v, "the text", `/only a text/.test(document.body.textContent)`)
	awaitLeftFilesGone(t, nas, "after the text was read")

	link := leave("left.mkv", "trip", "--text", "from the hills")
	downloads := t.TempDir()
	v.SaveTo(downloads)
	visit(v, link)
	awaitSender(v, "the text", `/from the hills/.test(document.body.textContent)`)
	click(v, "Download all")
	for range 2 {
		lab.AwaitDownload(t, v)
	}
	lab.CheckSame(t, film, filepath.Join(downloads, "left.mkv"))
	unzipped := t.TempDir()
	unzip(t, filepath.Join(downloads, "trip.zip"), unzipped)
	lab.CheckSameTree(t, tree, filepath.Join(unzipped, "trip"))
	awaitLeftFilesGone(t, nas, "after both were downloaded")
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
func openEarly(t *testing.T, v lab.Browser, ann *lab.Peer) {
	film := ann.CreateHuge(t, "huge.mkv")
	early := ann.Start(t, "send", "huge.mkv").Await(t, "a code", lab.OfKind("opened"))
	downloads := t.TempDir()
	v.SaveTo(downloads)
	visit(v, early.Text("web_link"))
	click(v, "Download")
	v.Await("the reason for the wait", `/is still reading the files/.test(document.body.textContent)`)
	if err := film.Truncate(1000); err != nil { // is hashed at once
		t.Fatal(err)
	}
	lab.AwaitSaved(t, v, film.Name(), filepath.Join(downloads, "huge.mkv"))
}

// sendSlowly starts a daemon, and lets it send a file so slowly that its download lasts until the limit is removed.
func sendSlowly(t *testing.T, ann *lab.Peer, name, rate string) (daemon *lab.Process, link string) {
	t.Helper()
	daemon = ann.Serve(t, "daemon")
	ann.LimitUploads(t, rate)
	r := ann.RunPlain(t, "send", name, "--background")
	i := slices.IndexFunc(r.Events, lab.OfKind("offered"))
	if r.Code != 0 || i < 0 {
		t.Fatalf("send --background: exit %d: %v\n%s", r.Code, r.Events, r.Stderr)
	}
	return daemon, r.Events[i].Text("web_link")
}

// reloadPage reloads the page in the middle of a download, which must continue.
func reloadPage(t *testing.T, v lab.Browser, ann *lab.Peer) {
	film := filepath.Join(ann.Dir, "film.mkv")
	lab.WriteRandom(t, film, 24*lab.MiB, "film")
	daemon, link := sendSlowly(t, ann, "film.mkv", "512K")
	defer daemon.End(t, syscall.SIGTERM)
	downloads := t.TempDir()
	v.SaveTo(downloads)
	visit(v, link)
	click(v, "Download")
	v.Await("a part of the file", `document.querySelector('progress')?.value > 0.55`) // 13 MiB, of which 8 are saved
	v.Run(`window.old = true`)
	v.Reload()
	awaitSender(v, "the page again", `!window.old && `+button("Download"))
	ann.LimitUploads(t, "0")
	click(v, "Download")
	v.Await("some progress", `document.querySelector('progress')?.value > 0`)
	if v.Text(`String(document.querySelector('progress').value >= 0.3)`) != "true" {
		t.Errorf("after a reload the download begins at %s of the file", v.Text(`String(document.querySelector('progress').value)`))
	}
	lab.AwaitSaved(t, v, film, filepath.Join(downloads, "film.mkv"))
}

// stopSender kills the sender's daemon in the middle of a download, and starts it again.
func stopSender(t *testing.T, v lab.Browser, ann *lab.Peer) {
	film := filepath.Join(ann.Dir, "series.mkv")
	lab.WriteRandom(t, film, 4*lab.MiB, "series")
	daemon, link := sendSlowly(t, ann, "series.mkv", "96K")
	downloads := t.TempDir()
	v.SaveTo(downloads)
	visit(v, link)
	click(v, "Download")
	v.Await("a part of the file", `document.querySelector('progress')?.value > 0.1`)
	daemon.End(t, syscall.SIGKILL)
	v.Await("the reason", `/The connection was lost/.test(document.body.innerText)`)
	ann.Serve(t, "daemon")
	lab.AwaitSaved(t, v, film, filepath.Join(downloads, "series.mkv"))
}

// fillVisitorDisk fills the disk with the browser's profile. A download that is too large for the memory must
// be refused before it begins. One that is under way must stop with the reason, and continue when there is
// space again.
func fillVisitorDisk(t *testing.T, v lab.Browser, ann *lab.Peer, disk string) {
	films := filepath.Join(ann.Dir, "films.tar")
	photos := filepath.Join(ann.Dir, "photos.tar")
	if err := errors.Join(os.WriteFile(films, nil, 0o600), os.Truncate(films, 450*lab.MiB)); err != nil {
		t.Fatal(err)
	}
	lab.WriteRandom(t, photos, 16*lab.MiB, "photos")
	noSpace := `/free space/.test(document.querySelector('[role=alert]')?.textContent)`
	_, link := sendLink(t, ann, "films.tar")
	visit(v, link)
	awaitSender(v, "the offer", button("Download"))
	v.Run(`globalThis.showSaveFilePicker = undefined`) // headless browsers have no dialog for it
	empty := sync.OnceFunc(lab.FillDisk(t, disk))
	defer func() { empty() }()
	click(v, "Download")
	v.Await("the refusal", noSpace)
	empty()

	_, link = sendLink(t, ann, "photos.tar")
	downloads := t.TempDir()
	v.SaveTo(downloads)
	visit(v, link)
	awaitSender(v, "the second offer", button("Download"))
	empty = sync.OnceFunc(lab.FillDisk(t, disk))
	lab.LeaveFree(t, disk, 8*lab.MiB) // room for half of the file
	click(v, "Download")
	v.Await("the reason", noSpace)
	empty()
	click(v, "Try again")
	lab.AwaitSaved(t, v, photos, filepath.Join(downloads, "photos.tar"))
}
