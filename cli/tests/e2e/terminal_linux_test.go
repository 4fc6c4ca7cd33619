package e2e

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// startStyled runs a command on a terminal of 80 columns with styles. Its settings come from p.Env.
func startStyled(t *testing.T, p *lab.Peer, args ...string) *lab.Terminal {
	t.Helper()
	return p.OnTerminal(t, 80, func(c *exec.Cmd) { c.Env = append(c.Env, "NO_COLOR=") }, args...)
}

// checkScreen waits for a command to succeed, and returns its output without styles, which must match each pattern.
func checkScreen(t *testing.T, term *lab.Terminal, patterns ...string) string {
	t.Helper()
	code := term.End()
	text := plainText(term.Shown.String())
	if code != 0 {
		t.Fatalf("exit %d:\n%s", code, text)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(text) {
			t.Errorf("the terminal shows nothing like %q:\n%s", pattern, text)
		}
	}
	return text
}

func newNamedPeer(t *testing.T, netns, alias string, env ...string) *lab.Peer {
	p := lab.NewPeer(t)
	p.Netns = netns
	p.Flags = nil
	p.Env = append(env, "P2PSHARE_ALIAS="+alias)
	return p
}

func TestTerminalStylesAreChosenForEachStream(t *testing.T) {
	t.Parallel()
	p := lab.NewPeer(t)
	for env, styled := range map[string]bool{"NO_COLOR=": true, "NO_COLOR=1": false, "TERM=dumb": false} {
		term := p.OnTerminal(t, 80, func(c *exec.Cmd) {
			c.Env = append(c.Env, "NO_COLOR=", env)
			c.Stdout = io.Discard
		}, "quit")
		term.End()
		got := term.Shown.String()
		for _, want := range []string{"\x1b", "\x1b[31mp2pshare: there is", "\x1b[2mhint:", "\x1b[1mp2pshare stop\x1b[0m"} {
			if strings.Contains(got, want) != styled {
				t.Errorf("%s: %q has %q: %v, want %v", env, got, want, !styled, styled)
			}
		}
	}
	var piped strings.Builder
	p.OnTerminal(t, 80, func(c *exec.Cmd) {
		c.Env = append(c.Env, "NO_COLOR=")
		c.Stdout = &piped
	}, "help").End()
	if got := piped.String(); strings.Contains(got, "\x1b") || !strings.Contains(got, "  gc ") {
		t.Errorf("help in a pipe has styles, or lacks commands: %q", got)
	}
}

func TestTerminalHelpIsShort(t *testing.T) {
	t.Parallel()
	p := lab.NewPeer(t)
	list, _, _ := strings.Cut(checkScreen(t, startStyled(t, p, "help"), `\n  stop  `, `\n  uninstall  `), "More help")
	if n := len(regexp.MustCompile(`\n  [a-z-]+ `).FindAllString(list, -1)); n > 24 {
		t.Errorf("help lists %d commands, want at most 24", n)
	}
	checkScreen(t, startStyled(t, p, "help", "--all"), `\n  gc  `, `--timeout`)
	checkScreen(t, startStyled(t, p, "group"), `Commands:\n.*\n  create .*\n  invite .*\n  join .*\n  status .*\n  leave `)
	checkScreen(t, startStyled(t, p, "uninstall"), regexp.QuoteMeta(p.Home), `\.p2pshare-old`)
}

func TestTerminalAddAndGetAreBrief(t *testing.T) {
	t.Parallel()
	hosts := lab.NewNetwork(t).LAN(2)
	ann := newNamedPeer(t, hosts[0], "ann")
	bob := newNamedPeer(t, hosts[1], "bob")
	lab.WriteRandom(t, filepath.Join(ann.Dir, "annual report.pdf"), 300*lab.KiB, "a")
	checkScreen(t, startStyled(t, ann, "add", "--exit", "annual report.pdf"), `for everybody\nnote: nobody can download this yet`)
	add := startStyled(t, ann, "add", "annual report.pdf")
	add.Await(t, 0, regexp.MustCompile(`(?s)\x1b\[1mp2pshare get 'annual report.pdf'\x1b\[0m.*Ctrl-C`))

	get := startStyled(t, bob, "get", "annual")
	get.Await(t, 0, regexp.MustCompile(`Download "annual report.pdf"\?`))
	get.Write(t, "y\n")
	checkScreen(t, get, `saved +annual report.pdf  300 KiB from "ann", every byte verified\n$`)
	add.Write(t, "\x03")
	checkScreen(t, add, `added .*\nget it .*\nreach   on this network, until Ctrl-C; what you have added earlier also returns`)
	checkScreen(t, startStyled(t, bob, "trust", "ann", "--as", "anna"), `any device can pose as "ann"`, `trusted +12D3KooW\w{44} is anna`)
}

var crowdRow = regexp.MustCompile(`^\S+: \d+ of \d+ ha(s|ve) it$`)

// checkSixRows waits for the end of a command, and checks the rows that stay on its terminal, without those of a QR code or a
// crowd: at most six, none wider than 80 columns, and no long ID. Together they must match the pattern.
func checkSixRows(t *testing.T, term *lab.Terminal, wantCode int, pattern string) {
	t.Helper()
	code := term.End()
	var rows []string
	for row := range strings.SplitSeq(strings.TrimSuffix(term.Shown.String(), "\r\n"), "\r\n") {
		if strings.Contains(row, "\x1b[A") { // it replaces the row above
			rows = rows[:len(rows)-1]
		}
		if !strings.Contains(row, "\x1b[30;107m") {
			rows = append(rows, strings.TrimPrefix(plainText(row[strings.LastIndex(row, "\r")+1:]), "^C"))
		}
	}
	rows = slices.DeleteFunc(rows, crowdRow.MatchString)

	text := strings.Join(rows, "\n")
	isCrowded := len(rows) > 6 || regexp.MustCompile(`.{81}|\w{52}`).MatchString(text)
	if code != wantCode || isCrowded || !regexp.MustCompile(pattern).MatchString(text) {
		t.Errorf("exit %d, want %d, and at most six rows like %q:\n%s", code, wantCode, pattern, text)
	}
}

func TestTerminalEverydayCommandsTakeSixRows(t *testing.T) {
	t.Parallel()
	w := newTown(t)
	ann, bob := w.newUser(t, w.home, "10").Peer, w.newUser(t, w.home, "11").Peer
	ann.Flags = nil
	ann.Env = []string{"P2PSHARE_ALIAS=ann"}
	bob.Flags = nil
	bob.Env = []string{"P2PSHARE_ALIAS=bob"}
	for _, name := range []string{"talk.mp4", "a.txt"} {
		lab.WriteRandom(t, filepath.Join(ann.Dir, name), 50*lab.KiB, name)
	}

	add := startStyled(t, ann, "add", "talk.mp4")
	add.Await(t, 0, regexp.MustCompile(`Ctrl-C`))
	checkSixRows(t, startStyled(t, bob, "get", "talk.mp4"), 0, `^saved .* from "ann", every byte verified$`)
	add.Write(t, "\x03")
	add.End()
	if err := os.Remove(filepath.Join(bob.Dir, "talk.mp4")); err != nil {
		t.Fatal(err)
	}
	checkSixRows(t, startStyled(t, bob, "get", "talk.mp4"), 7, `^p2pshare: "talk.mp4": "ann" can't be reached[^:]*\nhint: [^:]*$`)
	checkSixRows(t, startStyled(t, bob, "get", "other.mp4"), 3, `^p2pshare: "other.mp4": no device on the local network has it\nhint: [^:]*$`)

	send := startStyled(t, ann, "send", "talk.mp4", "a.txt")
	code := typedCommand.FindStringSubmatch(plainText(send.Await(t, 0, regexp.MustCompile(`reach`))))[1]
	checkSixRows(t, startStyled(t, bob, "get", code), 0, `^"ann" .*\nsaved .*"ann"\nsaved .*"ann"\nverified .*$`)
	checkSixRows(t, send, 0, `^sends .*\nphones .*\nget it +p2pshare get `+code+`\nuntil .*\nreach .*\ndelivered to "bob"$`)

	lab.WriteRandom(t, filepath.Join(bob.Dir, "b.txt"), 50*lab.KiB, "b")
	add = startStyled(t, bob, "add", "b.txt")
	add.Await(t, 0, regexp.MustCompile(`Ctrl-C`))
	checkSixRows(t, startStyled(t, ann, "get", "b.txt"), 0, `^saved `)
	add.Await(t, 0, regexp.MustCompile(`sent.* b\.txt`)) // it serves now, so Ctrl-C is no interruption
	add.Write(t, "\x03")
	checkSixRows(t, add, 0, `^added .*\nget it .*\nreach .*\nsent .*\nnote: `)
	checkSixRows(t, startStyled(t, bob, "ls"), 0, `^NAME +SIZE +STATE +PATH.*\nb\.txt +50 KiB +stopped`)
}

func TestTerminalFailedGetTakesSixRows(t *testing.T) {
	t.Parallel()
	bob := newNamedPeer(t, lab.NewNetwork(t).LAN(1)[0], "bob")
	checkScreen(t, startStyled(t, bob, "trust", "12D3KooWCRSitZiFJCtdyAK8SmDAavQKpxZqsp3pPp389Xbhowr2", "--as", "ann"))
	checkSixRows(t, startStyled(t, bob, "get", "ann/film.mkv"), 7,
		`^p2pshare: "ann/film.mkv": ann can't be reached, and no other device offers it\nhint: try again when that device is on and shares it(\nhint: for other.*)?$`)
	checkSixRows(t, startStyled(t, bob, "get", "dan/film.mkv"), 7, `^p2pshare: "dan/film.mkv": `) // ann may have a folder dan

	byCode := startStyled(t, bob, "get", "4821-guitar-river-lamp")
	byCode.Await(t, 0, regexp.MustCompile(`always\]`))
	byCode.Write(t, "n\n")
	checkSixRows(t, byCode, 3, `number 4821.*\nhint: check the whole code`)
}

func TestTerminalSaysOnceWhatWasNotSearched(t *testing.T) {
	t.Parallel()
	ann := newNamedPeer(t, lab.NewNetwork(t).LAN(1)[0], "ann")
	checkScreen(t, startStyled(t, ann, "trust", "12D3KooWCRSitZiFJCtdyAK8SmDAavQKpxZqsp3pPp389Xbhowr2", "--as", "dan"))
	checkSixRows(t, startStyled(t, ann, "find", "holiday"), 7, `^p2pshare: "holiday": not found, but (?s:.*)dan\s+could\s+not`)
}

// The devices do not use the local network, so they can learn their names only as members.
func TestTerminalNamesOfflineMembers(t *testing.T) {
	t.Parallel()
	hosts := lab.NewNetwork(t).LAN(2)
	ann := newNamedPeer(t, hosts[0], "ann", "P2PSHARE_NO_LAN=true")
	bob := newNamedPeer(t, hosts[1], "bob", "P2PSHARE_NO_LAN=true")
	enter := func(p *lab.Peer, args ...string) {
		t.Cleanup(func() { p.Command(context.Background(), "stop").Run() })
		term := startStyled(t, p, args...)
		term.Await(t, 0, regexp.MustCompile(`Start it in the background\?`))
		term.Write(t, "\n")
		checkScreen(t, term, `ed +family\n`)
	}
	enter(ann, "group", "create", "family")
	_, line, _ := strings.Cut(checkScreen(t, startStyled(t, ann, "group", "invite")), "\np2pshare ")
	enter(bob, strings.Fields(line)...)
	hasAlias := func(e lab.Event) bool { return strings.Contains(fmt.Sprint(e), "alias:bob") }
	ann.AwaitLines(t, hasAlias, "group", "status")
	for _, p := range []*lab.Peer{bob, ann} {
		checkScreen(t, startStyled(t, p, "stop"), `stopped  the daemon`)
	}

	ann.Serve(t, "daemon")
	ann.AwaitLines(t, hasAlias, "group", "status")
	text := checkScreen(t, startStyled(t, ann, "group", "status"), `1 of 2 members online`, `"bob" \(\w+…\) {8}offline`, `this device \(\w+…\)  online`)
	if regexp.MustCompile(`\w{52}|term|epoch`).MatchString(text) {
		t.Errorf("the status has details:\n%s", text)
	}
	checkScreen(t, startStyled(t, ann, "group", "status", "-v"), `\w{52}`, `epoch 1`)
	checkScreen(t, startStyled(t, ann, "pins"), `"bob" .* is offline`)
	checkScreen(t, startStyled(t, ann, "group", "remove", "bob"), `removed +"bob"`)
}
