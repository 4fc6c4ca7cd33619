package e2e

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/network"
	p2ppeer "github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// openWeb runs p2pshare ui for a running peer, and opens the printed address.
func openWeb(t testing.TB, b *lab.Chromium, p *lab.Peer) (origin string) {
	t.Helper()
	address := p.RunPlain(t, "ui", "--no-browser").Events[0].Text("url")
	origin, _, ok := strings.Cut(address, "/#")
	if !ok {
		t.Fatalf("ui printed the address %q", address)
	}
	b.Open(address)
	b.Await("the page", `document.querySelector('#line.on') && !document.getElementById('send').hidden`)
	b.Run(`location.hash = 'shares'`)
	b.Await("the shares", `!document.getElementById('shares').hidden`)
	return origin
}

// receiveOnWeb enters a code, a link or a name on the first page, and presses Receive.
func receiveOnWeb(b *lab.Chromium, what string) {
	b.T.Helper()
	submitWhat(b, what, "#get .main")
}

// searchOnWeb enters a text on the first page, which is searched if no file has that name.
func searchOnWeb(b *lab.Chromium, words string) {
	b.T.Helper()
	submitWhat(b, words, "#get .main")
}

func submitWhat(b *lab.Chromium, text, button string) {
	b.T.Helper()
	b.Run(`location.hash = 'send'`)
	b.Await("the first page", `!document.getElementById('send').hidden && !document.querySelector('`+button+`').ariaBusy`)
	b.Run(`document.querySelector('#get [name=what]').value = ` + lab.QuoteJS(text) + `; document.querySelector('` + button + `').click()`)
}

// typePath answers the dialog for folders with a path, by keyboard.
func typePath(b *lab.Chromium, path string) {
	b.T.Helper()
	b.Await("the places", `document.activeElement.matches('.entries')`)
	b.Enter("dialog summary")
	b.TabTo("dialog [name=path]")
	b.TypeText(path)
	b.Press("Enter")
}

const (
	hostileName = `<img src=x onerror=alert(1)> & "quotes".txt`
	hostileNote = "<script>alert(2)</script><b>bold</b> \x1b[31mred \u202egnp.exe"
)

// runHostileNeighbor runs a neighbor with this alias, and with shares that have these names and a note with
// HTML.
func runHostileNeighbor(t *testing.T, port int, alias string, names ...string) {
	t.Helper()
	n, err := node.New(t.Context(), node.Config{Listen: []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/0")}, NoDHT: true,
		LANPort: port, Alias: alias, Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	key, public, err := crypto.GenerateEd25519Key(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	publisher, err := p2ppeer.IDFromPublicKey(public)
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now().UTC().Truncate(time.Second)
	var manifests []any
	for i, name := range names {
		id, err := content.Parse(fmt.Sprintf("b3:%064x", i+1))
		if err != nil {
			t.Fatal(err)
		}
		body, err := json.Marshal(share.Manifest{V: 1, Name: share.Name(name), ID: id, Kind: share.KindFile, Publisher: publisher,
			Seq: now.UnixMilli(), Issued: now, Expires: now.Add(time.Hour), Note: hostileNote})
		if err != nil {
			t.Fatal(err)
		}
		manifest, err := node.Seal(key, node.KindManifest, body)
		if err != nil {
			t.Fatal(err)
		}
		manifests = append(manifests, manifest)
	}
	n.Handle(metaProtocol, node.HandlerConfig{}, func(_ context.Context, s network.Stream) error {
		say := json.NewEncoder(s)
		lines := bufio.NewScanner(s)
		for lines.Scan() {
			for _, m := range manifests {
				if err := say.Encode(map[string]any{"manifest": m}); err != nil {
					return err
				}
			}
			if err := say.Encode(map[string]any{"end": true, "total": len(manifests)}); err != nil {
				return err
			}
		}
		return lines.Err()
	})
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	t.Cleanup(func() { cancel(); <-ended; n.Close() })
	<-n.Listening()
}

// TestPageInChromium uses the web interface like a user with a mouse.
func TestPageInChromium(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser and some seconds")
	b := lab.StartChromium(t)
	flags, port := lab.LANFlags(t)
	here, ann := lab.NewPeer(t, flags...), lab.NewPeer(t, flags...)
	desk, err := os.MkdirTemp("", "desk") // this path is visible in the screenshots
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(desk)
	here.Dir = desk
	folder := filepath.Join(here.Dir, "p2pshare")
	film := filepath.Join(ann.Dir, "film.mkv")
	lab.WriteRandom(t, film, 24<<20, "film")
	serving := ann.Serve(t, "daemon", "--alias", "Ann's laptop", "--max-up", "512K")
	ann.Must(t, "add", film)
	here.Serve(t, "daemon", "--alias", "desk", "--folder", folder, "--peer", serving.Addr(t))
	runHostileNeighbor(t, port, "<h1>mallory</h1>", hostileName)
	setScreen(b, 1280, 720, false, "light")
	origin := openWeb(t, b, here)

	// Drop a file whose name contains HTML, and a directory.
	dropped := filepath.Join(here.Dir, hostileName)
	lab.WriteRandom(t, dropped, 3<<20, "dropped")
	tree := filepath.Join(here.Dir, "holiday")
	lab.WriteRandom(t, filepath.Join(tree, "day 1", "beach.jpg"), 100*lab.KiB, "beach")
	lab.WriteRandom(t, filepath.Join(tree, "notes.txt"), 1000, "notes")
	b.Await("only people with the link are chosen", `document.querySelector('[name=scope]').value === 'by_link'`)
	b.DropFiles(dropped, tree)
	b.Await("what was dropped in the list", `[...document.querySelectorAll('#shares-list h3')].map(e => e.textContent).sort().join() === `+
		lab.QuoteJS(strings.Join([]string{hostileName, "holiday"}, ",")))
	lab.CheckSameFile(t, dropped, filepath.Join(folder, hostileName))
	lab.CheckSameFile(t, filepath.Join(tree, "day 1", "beach.jpg"), filepath.Join(folder, "holiday", "day 1", "beach.jpg"))
	listed := here.Must(t, "ls")
	if !slices.Contains([]string{hostileName, "holiday"}, listed.Text("name")) {
		t.Errorf("ls ends with %v", listed)
	}
	if scope, _ := listed["scope"].(map[string]any); scope["unlisted"] != true || scope["by_link"] != true {
		t.Errorf("what was dropped for whoever has the link is shared as %v", listed)
	}
	b.Run(`document.querySelector('#shares-list [aria-label^="Link to"]').click()`)
	b.Await("the QR code", `document.querySelector('dialog[open] img.qr')?.naturalWidth > 0`)
	checkAllLooks(b, "nophone") // this peer is on no network
	b.Run(`document.getElementById('dialog').close()`)
	shareWatchedDirectory(b, here)
	openHolidayLink(b, origin)
	useBrowserLink(b, here)

	// The list of neighbors must show HTML as text.
	b.Run(`location.hash = 'lan'`)
	const hostileMenu = `[...document.querySelectorAll('#people-list .dots')].find(e => !e.ariaLabel.includes('Ann') && / · /.test(e.closest('li').textContent))`
	b.Await("the hostile neighbor", hostileMenu)
	b.Run(hostileMenu + `.click(); document.querySelector('.menu:not([hidden]) [aria-label^="See shares"]').click()`)
	b.Await("its share", `document.querySelector('#dialog .note')`)
	want := `<script>alert(2)</script><b>bold</b> \u{1b}[31mred \u{202e}gnp.exe`
	if got := b.Text(`document.querySelector('#dialog .note').textContent`); got != want {
		t.Errorf("the note is shown as %q, want %q", got, want)
	}
	if got := b.Text(`document.querySelector('#dialog .note').parentElement.querySelector('bdi').textContent`); got != hostileName {
		t.Errorf("the name is shown as %q, want %q", got, hostileName)
	}
	if got := b.Text(`String(document.querySelectorAll(':is(main, dialog) :is(img, script, b, h1:not([id]))').length)`); got != "0" {
		t.Errorf("%s elements were made of hostile text", got)
	}
	b.Press("Escape")
	b.Await("Ann", `[...document.querySelectorAll('#people-list h3 bdi')].some(e => e.textContent === "Ann's laptop")`)
	checkAllLooks(b, "people")

	// Download her film, and check that the progress bar moves.
	openShares(b, "Ann's laptop", 1)
	toggleTick(b, "film.mkv")
	b.Enter(".fv-download")
	b.Await("the bar to begin", `document.querySelector('#down progress')?.value > 0`)
	first := b.Text(`String(document.querySelector('#down progress').value)`)
	b.Await("the bar to move", `document.querySelector('#down progress').value > `+first+` && document.querySelector('#down progress').value < 1`)
	b.Await("rate, time left and the source", `/of 24 MiB · .*\/s · .* left/.test(document.querySelector('#down .meta').textContent) &&
		/Ann's laptop/.test(document.querySelector('#down .meta').textContent)`)
	ann.LimitUploads(t, "32K") // the film must outlast the check, also on a busy machine
	checkAllLooks(b, "get")
	b.SetMedia("light", "no-preference")
	b.Await("no drawing of a single source", `!document.querySelector('#down .flow')`)
	b.Run(`import('/ui/sources.js').then(m => m.drawSources(document.getElementById('inbox-more'), ['a', 'b'].map(peer => ({ peer, bytes: 1, rate: 1 })), true))`)
	b.Await("what flows to move", `document.getAnimations().some(a => a.animationName === 'flow' && a.playState === 'running')`)
	b.Run(`document.getElementById('inbox-more').replaceChildren()`)
	button := func(name string) string {
		return `[...document.querySelectorAll('#down button')].find(e => e.textContent === '` + name + `')`
	}
	b.Run(button("Pause") + `.click()`)
	b.Await("the pause", `/^Paused at/.test(document.querySelector('#down .meta').textContent)`)
	ann.LimitUploads(t, "0")
	awaitMessage := b.Watch("its telling", `/film.mkv is here/.test(document.getElementById('told').textContent)`)
	b.Run(button("Resume") + `.click()`)
	b.Await("the end", `/24 MiB.*Received/.test(document.querySelector('.past')?.textContent)`)
	awaitMessage()
	lab.CheckSameFile(t, film, filepath.Join(folder, "film.mkv"))

	saveUnderOtherName(b, here, ann, folder)

	// Create a group with one member, and pin a file.
	b.Run(`location.hash = 'groups'`)
	b.Await("the form", `document.querySelector('#groups-list form')`)
	b.Run(`document.querySelector('#groups-list input[name=group]').value = 'office'; document.querySelector('#groups-list form').requestSubmit()`)
	b.Await("the recovery key", `/^[A-Za-z0-9+/=_-]{40,}$/.test(document.querySelector('dialog[open] .mono')?.textContent)`)
	b.Run(`document.getElementById('dialog').close()`)
	b.Await("the group", `document.querySelector('#groups-list h2')?.textContent === '@office'`)
	b.Run(`document.querySelector('#groups-list input[name=what]').value = 'film.mkv'; document.querySelector('#groups-list form').requestSubmit()`)
	b.Await("the pin with its copy", `document.querySelector('#groups-list .copies li')?.textContent.startsWith('✓')`)

	// Ann joins the group, and her copy must appear automatically.
	b.Run(`[...document.querySelectorAll('#groups-list button')].find(e => e.textContent === 'Invite…').click()`)
	b.Await("the question", `document.querySelector('dialog[open] [name=role]')`)
	b.Run(`document.querySelector('dialog [value=storage]').click(); document.querySelector('dialog form').requestSubmit(document.querySelector('dialog button[value=yes]'))`)
	b.Await("the invitation", `document.querySelector('dialog[open] .token')`)
	if r := ann.RunPlain(t, "group", "join", b.Text(`document.querySelector('dialog .token').textContent`)); r.Code != 0 {
		t.Fatalf("join: exit %d: %s", r.Code, r.Stderr)
	}
	b.Run(`document.getElementById('dialog').close()`)
	b.Await("two copies", `document.querySelectorAll('#groups-list .copies li').length === 2 && /2 of 2 copies/.test(document.querySelector('#groups-list .copies').parentElement.textContent)`)
	b.Await("two members", `/^2 of 2 members online/.test(document.querySelector('#groups-list .meta').textContent)`)
	if n := b.CountRequests("GET " + origin + "/api/v1/pins"); n > 0 {
		t.Errorf("the pins were asked for %d times; events tell of them", n)
	}
	checkAllLooks(b, "group")
	setScreen(b, 360, 740, true, "light")
	if wide := b.Text(`(() => {
		for (const e of document.querySelectorAll('#groups p, #groups h3 bdi')) Object.assign(e, { hidden: false, textContent: '12D3KooW'.repeat(30) })
		return String(document.documentElement.scrollWidth)
	})()`); wide != "360" {
		t.Errorf("with long IDs the page is %s pixels wide on a phone of 360", wide)
	}
	setScreen(b, 1280, 720, false, "light")

	b.Run(`location.hash = 'find'`)
	b.Await("the field", `document.activeElement.matches('#get [name=what]')`)
	searchOnWeb(b, "film")
	b.Await("what is found", `[...document.querySelectorAll('#found h3')].some(e => e.textContent === 'film.mkv')`)
	b.Await("the end of the search", `/^1 result in/.test(document.getElementById('find-state').textContent)`)
	checkAllLooks(b, "search")
	b.Run(`location.hash = 'status'`)
	b.Await("the facts", `document.querySelector('#status-list dd')?.checkVisibility() && document.querySelector('#answers li')`)
	checkAllLooks(b, "settings")
	checkErrorTexts(b)
	b.CheckNoProblems()
}

// saveUnderOtherName downloads a file whose name is taken, and clicks the button that saves it under another
// name.
func saveUnderOtherName(b *lab.Chromium, here, ann *lab.Peer, folder string) {
	b.T.Helper()
	mine := filepath.Join(folder, "talk.txt")
	talk := filepath.Join(ann.Dir, "talk.txt")
	lab.WriteRandom(b.T, mine, 1000, "mine")
	lab.WriteRandom(b.T, talk, 2000, "hers")
	ann.Must(b.T, "add", talk)
	receiveOnWeb(b, "talk.txt")
	row := `document.querySelector('#down li')`
	b.Await("the button", row+`?.querySelector('button:not([hidden])').textContent === 'Save as “talk (2).txt”'`)
	b.Run(row + `.querySelector('button:not([hidden])').click()`)
	b.Await("the end", `/saved as .*talk \(2\).txt/.test(document.querySelector('.past .body')?.textContent)`)
	lab.CheckSameFile(b.T, talk, filepath.Join(folder, "talk (2).txt"))
	if info, err := os.Stat(mine); err != nil || info.Size() != 1000 {
		b.T.Errorf("what was there is %v, %v", info, err)
	}
}

// openHolidayLink clicks the link that opens the directory holiday, with Ctrl. The gateway must show it in a new tab
// without access to the web interface.
func openHolidayLink(b *lab.Chromium, origin string) {
	b.T.Helper()
	link := `[...document.querySelectorAll('#shares-list li')].find(e => e.querySelector('h3').textContent === 'holiday').querySelector('a')`
	if got := b.Text(link + `.target + ' ' + ` + link + `.rel`); got != "_blank noopener noreferrer" {
		b.T.Errorf("the link to the gateway has target and rel %q", got)
	}
	b.Must("Target.setDiscoverTargets", lab.Event{"discover": true}, nil)
	b.Run(link + `.dispatchEvent(new MouseEvent('click', { ctrlKey: true }))`)
	address := b.Text(link + `.href`)
	if !strings.HasPrefix(address, origin+"/b3/") {
		b.T.Fatalf("the link leads to %s", address)
	}
	tab := b.AwaitTab(address)
	defer b.Must("Target.closeTarget", lab.Event{"targetId": tab}, nil)
	b.InTab(tab, func() {
		b.Await("the directory", `/notes.txt/.test(document.body.innerText)`)
		if got := b.Text(`location.origin`); got == origin || got != lab.ContentsAt(origin) {
			b.T.Errorf("what others have made is of the origin %s, and the page of %s", got, origin)
		}
		if got := b.Text(`String(opener)`); got != "null" {
			b.T.Errorf("the tab has the opener %s", got)
		}
	})
}

// shareWatchedDirectory shares a watched directory, and adds a file to it.
func shareWatchedDirectory(b *lab.Chromium, here *lab.Peer) {
	b.T.Helper()
	papers := filepath.Join(here.Dir, "papers")
	lab.WriteRandom(b.T, filepath.Join(papers, "one.txt"), 1000, "one")
	b.Run(`document.getElementById('choose-share-folder').click()`)
	typePath(b, papers)
	row := `[...document.querySelectorAll('#shares-list li')].find(e => e.querySelector('bdi').textContent === 'papers')`
	b.Await("what is watched", row+`?.querySelector('.tag').textContent === 'changes are shared'`)
	lab.WriteRandom(b.T, filepath.Join(papers, "two.txt"), 1000, "two")
	b.Await("what was added to it", `/^2 files/.test(`+row+`?.querySelector('.meta').textContent)`)
	b.Run(`document.querySelector('#just-shared .plain').click(); scrollTo(0, 0)`)
	checkAllLooks(b, "share")
	b.Run(row + `.querySelector('[aria-label^="Stop sharing"]').click()`)
	b.Await("the question", `document.querySelector('dialog[open] button[value=yes]')`)
	b.Run(`document.querySelector('dialog button[value=yes]').click()`)
	b.Await("it to be gone", `!(`+row+`)`)
}

// useBrowserLink creates a link for people without p2pshare, opens it as they would, and closes it.
func useBrowserLink(b *lab.Chromium, here *lab.Peer) {
	b.T.Helper()
	b.Run(`document.querySelector('[aria-label="Link to holiday"]').click()`)
	b.Await("the form", `document.querySelector('dialog[open] #serve')`)
	b.Run(`document.querySelector('dialog details').open = true`)
	checkAllLooks(b, "serve")
	if on := b.Text(`String(document.querySelector('#serve [name=receive]').checked)`); on != "false" {
		b.T.Error("a link receives unasked")
	}
	b.Run(`document.querySelector('#serve [name=address]').value = '127.0.0.1'; document.querySelector('#serve').requestSubmit()`)
	b.Await("the link and its code", `/^http:..127.0.0.1:.*#/.test(document.querySelector('dialog [aria-label="Link for a browser"]')?.value) && document.querySelector('dialog img.qr').naturalWidth > 0`)
	checkAllLooks(b, "served")
	address, code, _ := strings.Cut(b.Text(`document.querySelector('dialog [aria-label="Link for a browser"]').value`), "#")
	b.Must("Emulation.setEmulatedMedia", lab.Event{"media": "print"}, nil)
	if printed := b.Text(`getComputedStyle(document.querySelector('dialog .grow'), '::after').content + [...document.querySelectorAll('header, main, dialog button')].some(e => e.checkVisibility())`); printed != lab.QuoteJS(address+"#"+code)+"false" {
		b.T.Errorf("the link is printed as %s", printed)
	}
	b.Must("Emulation.setEmulatedMedia", lab.Event{"media": ""}, nil)
	b.Run(`document.getElementById('dialog').close()`)
	b.Await("the link in the share's row, and no other", `/ · open link: .* left$/.test(document.querySelector('#shares-list li:has([aria-label="Stop sharing holiday"]) .meta')?.textContent) && document.getElementById('links').hidden`)
	if page := openLink(b.T, address, code); !strings.Contains(page, "holiday") || strings.Contains(page, "/send") {
		b.T.Errorf("the link shows %s", page)
	}
	b.Run(`document.querySelector('[aria-label="Close the open link to holiday"]').click()`)
	b.Await("no link", `!document.querySelector('[aria-label="Close the open link to holiday"]')`)
	if answer, err := http.Get(address); err == nil {
		answer.Body.Close()
		b.T.Error("a link that was stopped answers")
	}
}

// openLink opens a browser link and returns its page.
func openLink(t testing.TB, address, code string) string {
	t.Helper()
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	r, err := http.NewRequestWithContext(t.Context(), "POST", address+"open", strings.NewReader(url.Values{"code": {code}}.Encode()))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set("Origin", strings.TrimSuffix(address, "/"))
	client := http.Client{Jar: jar, Transport: &http.Transport{DisableKeepAlives: true}}
	answer, err := client.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	page, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(page)
}
