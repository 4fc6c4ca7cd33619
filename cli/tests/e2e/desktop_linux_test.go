package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// virtualDesktop is a screen, a session bus and a home directory of a test's own, in a network namespace.
type virtualDesktop struct {
	*testing.T
	user    *lab.Peer
	browser *lab.Chromium
	bus     *lab.Output // the notifications, and the registrations of tray icons
	pages   int         // how many of the opened pages the test has looked at
}

func startVirtualDesktop(t *testing.T, netns string) *virtualDesktop {
	for _, tool := range strings.Fields("Xvfb xdotool dbus-daemon dbus-monitor openbox dunst thunar gio gdbus update-desktop-database") {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skipf("needs %s: apt-get install xvfb xdotool dbus openbox dunst thunar libglib2.0-bin desktop-file-utils", tool)
		}
	}
	d := &virtualDesktop{T: t, user: lab.NewLANPeer(t, netns), browser: lab.StartChromiumIn(t, netns)}
	me := d.user.Dir
	// The desktop's browser collects the pages, which the test then opens in Chromium. The bus starts no services.
	for name, text := range map[string]string{
		"xdg-open": "#!/bin/sh\ncat \"$1\" >>\"$HOME/pages\"\n",
		"xdg-mime": "#!/bin/sh\n",
		"dunstrc":  "[global]\nmarkup=full\n[urgency_normal]\ntimeout=0\n",
		"bus.conf": `<busconfig><listen>unix:abstract=bus</listen><policy context="default"><allow own="*"/>
			<allow send_destination="*"/><allow receive_sender="*"/></policy></busconfig>`,
	} {
		lab.NoError(t, os.WriteFile(filepath.Join(me, name), []byte(text), 0o755))
	}
	d.user.Env = []string{"HOME=" + me, "XDG_RUNTIME_DIR=" + me, "PATH=" + me + ":" + os.Getenv("PATH"), "LANG=C.UTF-8",
		"DISPLAY=:763", "DBUS_SESSION_BUS_ADDRESS=unix:abstract=bus", "NO_AT_BRIDGE=1", "GSETTINGS_BACKEND=memory"}
	// The screen's abstract socket belongs to the namespace. Keys must not repeat, because xdotool may hold one for seconds.
	d.start("Xvfb", ":763", "-nolock", "-noreset", "-nolisten", "unix", "-extension", "GLX", "-ardelay", "60000")
	d.start("dbus-daemon", "--config-file=bus.conf")
	d.awaitOutput("screen", "xdotool", "getmouselocation")
	d.awaitOutput("(", busCall("org.freedesktop.DBus", "/", "org.freedesktop.DBus.GetId")...)
	d.start("openbox")
	d.start("dunst", "-config", "dunstrc")
	d.bus = d.start("dbus-monitor", "member=Notify", "member=RegisterStatusNotifierItem")
	d.awaitOutput("0", "dunstctl", "count", "displayed")
	d.awaitOutput("", "xdotool", "get_desktop")
	d.awaitOnBus("NameLost")
	t.Cleanup(func() { d.command(context.Background(), d.program("stop")...).Run() }) // a menu has started the daemon
	return d
}

func busCall(service, path string, methodAndArgs ...string) []string {
	return append([]string{"gdbus", "call", "--session", "-d", service, "-o", path, "-m"}, methodAndArgs...)
}

func (d *virtualDesktop) program(args ...string) []string {
	return append([]string{lab.Program, "--home", d.user.Home}, args...)
}

func (d *virtualDesktop) command(ctx context.Context, args ...string) *exec.Cmd {
	c := lab.CommandIn(ctx, d.user.Netns, args...)
	c.Dir = d.user.Dir
	c.Env = d.user.Env
	c.WaitDelay = 10 * time.Second
	c.Cancel = func() error { return c.Process.Signal(syscall.SIGTERM) }
	return c
}

func (d *virtualDesktop) start(args ...string) *lab.Output {
	c := d.command(d.Context(), args...)
	out := &lab.Output{}
	c.Stdout, c.Stderr = out, out
	lab.NoError(d, c.Start())
	d.Cleanup(func() {
		c.Wait()
		if d.Failed() {
			d.Logf("%s:\n%s", args[0], out)
		}
	})
	return out
}

func (d *virtualDesktop) run(args ...string) (output string, ok bool) {
	ctx, cancel := context.WithTimeout(d.Context(), lab.CommandMax)
	defer cancel()
	out, err := d.command(ctx, args...).CombinedOutput()
	return string(out), err == nil
}

func (d *virtualDesktop) await(want string, look func() (got string, ok bool)) string {
	d.Helper()
	for end := time.Now().Add(lab.CommandMax); ; lab.Pause(d.Context(), lab.LookEvery) {
		if got, ok := look(); ok && strings.Contains(got, want) {
			return got
		} else if time.Now().After(end) {
			d.Fatalf("got %.2000q (success: %v), want %q", got, ok, want)
		}
	}
}

func (d *virtualDesktop) awaitOutput(want string, args ...string) string {
	d.Helper()
	return d.await(want, func() (string, bool) { return d.run(args...) })
}

func (d *virtualDesktop) awaitOnBus(want string) string {
	d.Helper()
	return d.await(want, func() (string, bool) { return d.bus.String(), true })
}

func (d *virtualDesktop) listNewPages() []string {
	data, _ := os.ReadFile(filepath.Join(d.user.Dir, "pages")) // missing at first
	return slices.Compact(regexp.MustCompile(`http://\S+#\w{64}`).FindAllString(string(data), -1))[d.pages:]
}

// showNextPage waits until p2pshare has started the browser. It skips unexpected pages with chosen files, because the
// repeated keys of sendAllInThunar may open one at any later time.
func (d *virtualDesktop) showNextPage(what, condition string) {
	d.Helper()
	for {
		d.await("http", func() (string, bool) { return fmt.Sprint(d.listNewPages()), true })
		d.closePage()
		d.browser.Open(d.listNewPages()[0])
		d.pages++
		d.browser.Await(what, `(window.isExpected = !!(`+condition+`)) || document.querySelector('#chosen li')`)
		if d.browser.Text(`String(isExpected)`) == "true" {
			return
		}
	}
}

func (d *virtualDesktop) closePage() {
	d.browser.Open("about:blank")
	d.browser.Await("an empty tab", `location.href === 'about:blank'`)
}

// sendAllInThunar chooses File, Send To, p2pshare. Thunar does not signal when it is ready for keys, so the keys are repeated
// more slowly until the daemon starts.
func (d *virtualDesktop) sendAllInThunar(dir string) {
	d.start("thunar", dir)
	d.awaitOutput("", "xdotool", "search", "--onlyvisible", "--name", "^"+filepath.Base(dir), "windowactivate", "--sync")
	delay := 250
	d.await("", func() (string, bool) {
		delay *= 2
		out, _ := d.run("xdotool", "key", "--delay", fmt.Sprint(delay), "Escape", "Escape", "ctrl+a", "alt+f", "s", "End", "Return", "shift", "shift")
		return out, lab.Exists(filepath.Join(d.user.Home, "start.lock"))
	})
}

// holdPresenceAnswers is a script for a page that is closed before the answer to its first report arrives.
const holdPresenceAnswers = `{
	const request = window.fetch
	window.fetch = async (url, options) => {
		const answer = await request(url, options)
		if (!String(url).endsWith('/presence')) return answer
		window.hasReported = true
		return new Promise(() => {})
	}
}`

func TestDoorsOfTheDesktop(t *testing.T) {
	t.Parallel()
	hosts := lab.NewNetwork(t).LAN(2)
	d := startVirtualDesktop(t, hosts[0])
	d.awaitOutput("Thunar", d.program("ui", "--menus=on", "--alias=ann")...)
	d.awaitOutput("", "desktop-file-validate", ".local/share/applications/p2pshare.desktop")

	// Thunar's menu starts a daemon, and opens a page with both files.
	dir := filepath.Join(d.user.Dir, "holiday")
	lab.NoError(t, os.Mkdir(dir, 0o755))
	lab.WriteRandom(t, filepath.Join(dir, "a b.txt"), 10, "a")
	lab.WriteRandom(t, filepath.Join(dir, "-ä'$x%f.txt"), 10, "b")
	d.sendAllInThunar(dir)
	d.showNextPage("both files", `["a b.txt", "-ä'$x%f.txt"].every(name => document.getElementById('chosen')?.textContent.includes(name))`)
	if offers := d.user.RunPlain(t, "inbox", "--sent"); offers.Code != 0 || len(offers.Events) > 0 {
		t.Errorf("offers before a click: %+v", offers)
	}

	// A link is only filled in, until the user clicks.
	eve := lab.NewLANPeer(t, hosts[1], "--alias=<i>eve")
	eve.Serve(t, "daemon")
	for _, name := range []string{"my talk.mp4", "seen.txt", "muted.txt", "<b>bold & more.txt"} {
		lab.WriteRandom(t, filepath.Join(eve.Dir, name), 10, name)
	}
	link := eve.AddFile(t, "my talk.mp4").Text("link")
	d.start("gio", "open", link)
	d.showNextPage("the link", `document.getElementById('get')?.what.value === `+lab.QuoteJS(link))
	if transfers := d.user.RunPlain(t, "transfers"); len(transfers.Events) > 0 || lab.Exists(filepath.Join(d.user.Dir, "p2pshare", "my talk.mp4")) {
		t.Errorf("a download before a click: %+v", transfers)
	}
	d.browser.Press("Enter")
	d.awaitOutput("my talk.mp4", "ls", "p2pshare/my talk.mp4")

	// While the page is visible or notifications are off, only the tray icon changes.
	daemon := regexp.MustCompile(`sender=(\S+) .*RegisterStatus`).FindStringSubmatch(d.awaitOnBus("RegisterStatus"))[1]
	readMenu := busCall(daemon, "/MenuBar", "com.canonical.dbusmenu.GetLayout", "0", "1", "@as []")
	ann := d.user.RunPlain(t, "id").Events[0].Text("peer_id")
	sendAndAnswer := func(name, answer string, meanwhile func()) {
		eve.Must(t, "send", name, "--to", ann, "--background")
		d.awaitOutput("Something waits", readMenu...)
		meanwhile()
		inbox := d.user.RunPlain(t, "inbox").Events
		waiting := inbox[slices.IndexFunc(inbox, func(e lab.Event) bool { return e.Text("state") == "waiting" })]
		d.awaitOutput("", d.program("inbox", answer, waiting.Text("id"))...)
		d.awaitOutput("Nothing waits", readMenu...)
	}
	sendAndAnswer("seen.txt", "decline", func() {})
	d.closePage()
	d.awaitOutput("", d.program("config", "set", "no_notifications", "true")...)
	sendAndAnswer("muted.txt", "decline", func() {})
	if strings.Contains(d.bus.String(), "member=Notify") {
		t.Error("there was a notification")
	}
	d.awaitOutput("", d.program("config", "unset", "no_notifications")...)

	// A stranger's names stay text, and a click opens the page.
	sendAndAnswer("<b>bold & more.txt", "accept", func() {
		d.awaitOnBus("A device that calls itself “&lt;i&gt;eve” wants to send you &lt;b&gt;bold &amp; more.txt")
		d.awaitOutput("1", "dunstctl", "count", "displayed")
		d.awaitOutput("", "dunstctl", "action", "0")
		var script lab.Event
		d.browser.Must("Page.addScriptToEvaluateOnNewDocument", lab.Event{"source": holdPresenceAnswers}, &script)
		d.showNextPage("the offer", `window.hasReported && document.getElementById('inbox-list')?.textContent.includes('bold & more')`)
		d.closePage()
		d.browser.Must("Page.removeScriptToEvaluateOnNewDocument", script, nil)
	})
	d.awaitOnBus("has sent you &lt;b&gt;bold")

	// A browser's upload is reported too, in the user's language. The error of a menu's command is shown as well.
	d.awaitOutput("", d.program("config", "set", "language", "de")...)
	guest := d.user.Start(t, "serve-link", "--receive", dir)
	address := guest.Await(t, "a link", func(e lab.Event) bool { return e.Text("url") != "" }).Text("url")
	d.browser.Open(address)
	d.browser.Await("the page for guests", `document.readyState === 'complete' && document.querySelector('input[type=file]')`)
	d.browser.ChooseFiles("input[type=file]", filepath.Join(eve.Dir, "seen.txt"))
	d.browser.Run(`document.querySelector('#send button').click()`)
	d.awaitOnBus("hat Ihnen seen.txt gesendet")
	guest.End(t, os.Interrupt)
	d.run(d.program("ui", "--send", "missing.txt")...)
	d.awaitOnBus("missing.txt")

	// The tray icon opens the page, whose switch removes the entries. Its menu ends the daemon.
	d.awaitOutput("", busCall(daemon, "/StatusNotifierItem", "org.kde.StatusNotifierItem.Activate", "0", "0")...)
	d.showNextPage("the page", `document.querySelector('#line.on')`)
	d.browser.Run(`location.hash = 'settings'`)
	d.browser.Await("the settings of the menus", `document.getElementById('set-menus').checked && document.getElementById('alias').textContent === 'ann'`)
	d.browser.Run(`document.getElementById('set-menus').click()`)
	d.awaitOutput("", "test", "!", "-e", ".local/share/applications")
	d.closePage()
	d.run(busCall(daemon, "/MenuBar", "com.canonical.dbusmenu.Event", "2", "clicked", "<0>", "uint32 0")...) // the daemon may end before it answers
	d.awaitOutput("", "test", "!", "-e", filepath.Join(d.user.Home, "control.sock"))
}
