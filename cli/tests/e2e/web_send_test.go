package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// TestSendOnThePage sends files between two web interfaces, and to a phone without p2pshare by QR code.
func TestSendOnThePage(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser and some seconds")
	ns := lab.NewNetwork(t).LAN(1)[0]
	b := lab.StartChromiumIn(t, ns)
	ann, bob := lab.NewLANPeer(t, ns), lab.NewLANPeer(t, ns)
	folder := filepath.Join(bob.Dir, "p2pshare")
	ann.Serve(t, "daemon", "--alias", "Ann's laptop", "--folder", filepath.Join(ann.Dir, "p2pshare"))
	serving := bob.Serve(t, "daemon", "--alias", "Bob's laptop", "--folder", folder)
	setScreen(b, 1280, 720, false, "light")
	origin := openWeb(t, b, ann)
	hers := `document.querySelector('#offers > li:first-child')`
	twin := b.NewTab(origin + "/#send")
	his := b.NewTab(bob.RunPlain(t, "ui", "--no-browser").Events[0].Text("url"))

	// Send with a code, which the receiver types with typical differences.
	photo := filepath.Join(ann.Dir, "photo.jpg")
	tree := filepath.Join(ann.Dir, "holiday")
	lab.WriteRandom(t, photo, 300*lab.KiB, "photo")
	lab.WriteRandom(t, filepath.Join(ann.Dir, "p2pshare", "photo.jpg"), lab.KiB, "another") // the file must be sent under its own name anyway
	lab.WriteRandom(t, filepath.Join(tree, "day 1", "beach.jpg"), 100*lab.KiB, "beach")
	lab.NoError(t, os.Mkdir(filepath.Join(tree, "day 2"), 0o755))
	b.Run(`location.hash = 'send'`)
	b.DropFiles(photo, tree)
	b.Await("what was dropped", `document.querySelectorAll('#chosen li').length === 2`)
	b.Run(`document.getElementById('send-text').value = 'See you <b>there</b>'; document.getElementById('send-code').click()`)
	b.Await("the code", `/^\d{4}(-[a-z]+){3}$/.test(`+hers+`?.querySelector('.code')?.textContent)`)
	b.Await("where it works", hers+`.querySelector('.give [role=status]').textContent`)
	checkAllLooks(b, "send")
	code := strings.ToUpper(strings.ReplaceAll(b.Text(hers+`.querySelector('.code').textContent`), "-", " "))
	b.Run(hers + `.querySelector('.give .row > :last-child').click()`)
	scanQR(b, "#offers")
	b.InTab(twin, func() { b.Await("the link in another tab", hers+`?.querySelector('[data-link]')`) })
	b.Must("Page.bringToFront", nil, nil)
	b.Run(`window.isOld = true; setTimeout(() => location.reload())`)
	b.Await("the link after a reload", `!window.isOld && `+hers+`?.querySelector('[data-link]')`)
	b.InTab(his, func() {
		b.Await("his page", `document.querySelector('#line.on')`)
		receiveOnWeb(b, code)
		b.Await("the end", `/and 1 more[^]*Received/.test(document.querySelector('.past')?.textContent)`)
		b.Must("Page.bringToFront", nil, nil)
		b.Await("the text", `document.querySelector('.past .text-box')?.textContent === 'See you <b>there</b>'`)
		b.Await("no notice", `document.getElementById('inbox-list').hidden`)
	})
	lab.CheckSameFile(t, photo, filepath.Join(folder, "photo.jpg"))
	lab.CheckSameFile(t, filepath.Join(tree, "day 1", "beach.jpg"), filepath.Join(folder, "holiday", "day 1", "beach.jpg"))
	if !lab.Exists(filepath.Join(folder, "holiday", "day 2")) {
		t.Error("the empty subfolder has not arrived")
	}
	delivered := `document.querySelector('.past .result')?.textContent === "Delivered to Bob's laptop"`
	b.Await("the delivery", delivered)
	b.InTab(twin, func() {
		b.Await("the delivery in another tab", `document.querySelector('.past .result')?.textContent.startsWith("Delivered to Bob's laptop")`)
	})

	// Send to a device, which accepts it.
	notes := filepath.Join(ann.Dir, "notes.txt")
	lab.WriteRandom(t, notes, 2000, "notes")
	b.Await("his device", `document.querySelector('#devices button')`)
	b.Must("Page.bringToFront", nil, nil)
	b.Run(`document.getElementById('choose-send-folder').click()`)
	typePath(b, notes)
	b.Await("what was chosen", `document.querySelector('#chosen li')`)
	b.Run(`document.querySelector('#devices button').click()`)
	b.InTab(his, func() {
		b.Await("the offer", `/^Ann's laptop sends you notes.txt$/.test(document.querySelector('#inbox-list p')?.textContent)`)
		b.Run(`document.querySelector('#inbox-list button.main').click()`)
		b.Await("no notice", `document.getElementById('inbox-list').hidden`)
	})
	b.Await("the delivery", `/^notes.txt 2.0 KiBDelivered/.test(document.querySelector('.past').textContent)`)
	lab.CheckSameFile(t, notes, filepath.Join(folder, "notes.txt"))

	// The code in a link for files must also work in p2pshare.
	b.InTab(his, func() {
		b.Run(`document.getElementById('ask').click()`)
		b.Await("the link", `/^http:..10\.77\.0\.1:.*#/.test(document.querySelector('#asked input')?.value)`)
		_, link, _ := strings.Cut(scanQR(b, "#asked"), "#")
		code, _, _ := strings.Cut(link, "/")
		lab.WriteRandom(t, filepath.Join(ann.Dir, "asked.jpg"), 300*lab.KiB, "asked")
		ann.Run(t, "send", "asked.jpg", "--to", code)
		b.Await("the file", `/asked.jpg[^]*Received/.test(document.querySelector('.past')?.textContent)`)
		lab.CheckSameFile(t, filepath.Join(ann.Dir, "asked.jpg"), filepath.Join(folder, "asked.jpg"))
		b.Await("that the link stays", `document.querySelector('#asked button[aria-label^="Cancel the link"]')`)
		b.Run(`document.querySelector('#asked button[aria-label^="Cancel the link"]').click()`)
		b.Await("its end", `!document.querySelector('#asked li')`)
	})

	// Decline an offer of a stranger whose name and message contain HTML.
	eve := lab.NewLANPeer(t, ns, "--alias", "م <b>"+strings.Repeat("W", 55))
	lab.WriteRandom(t, filepath.Join(eve.Dir, hostileName), 100, "odd")
	send, _ := eve.StartSend(t, hostileName, "--text", hostileNote+strings.Repeat("long", 3000), "--to", serving.ID())
	b.InTab(his, func() {
		b.Await("the offer", `document.querySelector('#inbox-list li')`)
		checkAllLooks(b, "offer")
		if got := b.Text(`document.querySelector('#inbox-list p bdi').textContent`); got != hostileName {
			t.Errorf("the name is shown as %q", got)
		}
		b.Run(`document.querySelector('#inbox-list button[aria-label^="Decline"]').click()`)
	})
	if code, events := send.AwaitEvents(t); code != 9 || !slices.ContainsFunc(events, lab.OfKind("declined")) {
		t.Errorf("what was declined ends with %d, %v", code, lab.KindsOf(events))
	}

	// Send to a phone that scans the QR code.
	ticket := filepath.Join(ann.Dir, "ticket.bin")
	lab.WriteRandom(t, ticket, 3<<20, "ticket")
	b.DropFiles(ticket)
	b.Await("what was dropped", `document.querySelectorAll('#chosen li').length === 1`)
	b.Run(`document.querySelector('#send-terms [name=receivers]').value = 3; document.getElementById('send-link').click()`)
	b.Await("a link for three", `/ticket[^]*works 3 times[^]*Let any number of people/.test(`+hers+`?.innerText)`)
	link := scanQR(b, "#offers")
	downloads := t.TempDir()
	b.Must("Browser.setDownloadBehavior", lab.Event{"behavior": "allow", "downloadPath": downloads, "eventsEnabled": true}, nil)
	b.InTab(b.NewTab(link), func() {
		b.Await("the phone's page", `document.querySelector('aside button')`)
		b.Run(`document.querySelector('aside button').click()`)
		b.Await("the page without encryption", `document.querySelector('a.main')`)
		checkAllLooks(b, "phone")
		b.Run(`document.querySelector('a.main').click()`)
	})
	b.AwaitSaved()
	lab.CheckSameFile(t, ticket, filepath.Join(downloads, "ticket.bin"))
	b.Await("the delivery", `/^Delivered to a browser$/.test(`+hers+`.querySelector('[role=status]').textContent)`)
	b.Await("the details", `/Waiting for 2 people[^]*browser at 10.77.0.1/.test(`+hers+`.querySelector('.body').innerText)`)

	// The dialog with a share's link must begin with the QR code for phones.
	ann.Must(t, "add", photo)
	b.Run(`location.hash = 'shares'`)
	b.Await("the share", `document.querySelector('[aria-label="Link to photo.jpg"]')`)
	b.Run(`document.querySelector('[aria-label="Link to photo.jpg"]').click()`)
	b.Await("its picture", `document.querySelector('dialog[open] img')?.naturalWidth > 0 &&
		/^http:..10\.77\.0\.1:/.test(new URL(document.querySelector('dialog img').src).searchParams.get('text'))`)
	checkAllLooks(b, "link")
	b.CheckNoProblems()
}

// scanQR enlarges the QR code of a list's first row by keyboard, and returns its link.
func scanQR(b *lab.Chromium, list string) (link string) {
	b.T.Helper()
	opener := `document.querySelector('` + list + ` [aria-haspopup=dialog]')`
	b.Must("Page.bringToFront", nil, nil)
	b.Await("the QR code in the row", opener+`?.querySelector('img.qr').naturalWidth > 0`)
	b.Run(opener + `.focus()`)
	b.Press("Enter")
	b.Await("the dialog, with the focus", `document.activeElement.closest('dialog:modal')?.querySelector('img.qr').naturalWidth > 0`)
	link = b.Text(`new URL(document.querySelector('dialog img.qr').src).searchParams.get('text')`)
	b.Press("Escape")
	b.Await("the focus on the button", `document.activeElement === `+opener)
	return link
}
