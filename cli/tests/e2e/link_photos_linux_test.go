package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"image/jpeg"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/p2pshare/p2pshare/cli/page"
	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// A visitor looks at the photos of a link, and picks two. The link then still works for the whole folder.
func TestLinkPageShowsPhotos(t *testing.T) {
	t.Parallel()
	testset.Long(t, "a browser and network namespaces")
	hosts := lab.NewNetwork(t).LAN(2)
	ann := lab.NewPeer(t, "--web-page", "https://share.example/")
	ann.Netns = hosts[0]
	site := t.TempDir()
	downloads := t.TempDir()
	photos := filepath.Join(ann.Dir, "photos")
	err := errors.Join(page.Write(site), os.Mkdir(photos, 0o755))
	for i := range 6 {
		var photo bytes.Buffer
		err = errors.Join(err, jpeg.Encode(&photo, lab.PaintHills(i), nil), os.WriteFile(filepath.Join(photos, fmt.Sprint(i, ".jpg")), photo.Bytes(), 0o644))
	}
	if err != nil {
		t.Fatal(err)
	}
	b := lab.StartChromiumIn(t, hosts[1])
	b.SaveTo(downloads)
	sendAndOpen := func(path string) *lab.Process {
		send, link := sendLink(t, ann, path)
		visit(b, "file://"+filepath.Join(site, "index.html")+link[strings.Index(link, "#"):])
		return send
	}

	send := sendAndOpen(photos)
	awaitSender(b, "a thumbnail", `document.querySelector('.fv-grid img')?.naturalWidth === 400`)
	b.Run(`document.querySelector('.fv-open').click()`)
	b.Await("the whole photo", `document.querySelector('.fv-stage > img')?.naturalWidth === 480`)
	b.Run(`document.querySelector('.fv-close').click(); for (const i of [1, 4]) document.querySelectorAll('.fv-grid .fv-tick')[i].click()`)
	click(b, "Download 2")
	for range 2 {
		lab.AwaitDownload(t, b)
	}
	for _, name := range []string{"1.jpg", "4.jpg"} {
		lab.CheckSame(t, filepath.Join(photos, name), filepath.Join(downloads, name))
	}
	send.Await(t, "the pick", func(e lab.Event) bool {
		return strings.Contains(e.Text("message"), "has 2 of 6 files")
	})
	b.Await("the end", `document.querySelector('.good') && document.querySelector('.fv').checkVisibility()`)
	checkAllLooks(b, "link-photos")
	b.Run(`document.querySelector('.fv-bar .fv-tick').click()`)
	click(b, "Download 6")
	lab.AwaitDownload(t, b)
	unzip(t, filepath.Join(downloads, "photos.zip"), downloads)
	lab.CheckSameTree(t, photos, filepath.Join(downloads, "photos"))
	if code, events := send.AwaitEvents(t); code != 0 {
		t.Errorf("send: exit %d: %v", code, events)
	}

	sendAndOpen(writeCourse(t, ann))
	awaitSender(b, "the course", rowOf("week2"))
	tickBothSlides(b)
	archives := t.TempDir()
	b.SaveTo(archives)
	click(b, "Download 2")
	lab.AwaitDownload(t, b)
	saved, _ := filepath.Glob(filepath.Join(archives, "*.zip")) // the pattern is valid
	if len(saved) != 1 {
		t.Fatalf("files of two folders were saved as %q, want one archive", saved)
	}
	unzip(t, saved[0], filepath.Join(archives, "Course"))
	awaitSavedFiles(t, filepath.Join(ann.Dir, "Course"), filepath.Join(archives, "Course"), bothSlides...)

	if err := syscall.Mkfifo(filepath.Join(photos, "pipe"), 0o644); err != nil {
		t.Fatal(err)
	}
	send = sendAndOpen(photos)
	awaitSender(b, "the photos", `document.querySelector('.fv-download')`)
	b.Run(`document.querySelector('.fv-download').click()`)
	b.Await("the outcome", `document.querySelector('[role=status].warn')?.textContent.startsWith('Only 6 of 7 files')`)
	send.Await(t, "the same outcome", func(e lab.Event) bool {
		return e.Text("event") == "delivered" && fmt.Sprint(e["tally"]) == "map[files:6 of:7]"
	})

	sendAndOpen(filepath.Join(photos, "0.jpg"))
	awaitSender(b, "a single photo", `document.querySelector('.photo')?.naturalWidth === 400`)
	b.CheckNoProblems()
}
