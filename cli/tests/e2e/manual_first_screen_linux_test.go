package e2e

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

const readmePath = "../../../README.md"

// TestFirstScreenOfTheReadme types the README's first commands word for word, into two terminals of a user without root. Then it
// types what a newcomer tries next, and the first commands again.
func TestFirstScreenOfTheReadme(t *testing.T) {
	t.Parallel()
	const offline = "reach … (it is on none now)"
	for _, network := range []struct {
		name     string
		hasCable bool
		blockOn  string   // the firewall's hook that drops all multicast, also on loopback
		reach    string   // replaces that line of the README, and its note
		problems []string // the beginnings of all warnings and failures of doctor about networks
	}{
		{name: "multicast", hasCable: true},
		{name: "only loopback", reach: offline, problems: []string{"warn  ports"}},
		{name: "no multicast", hasCable: true, blockOn: "input", reach: "reach …multicast…", problems: []string{"fail  lan"}},
		{name: "only loopback and no multicast", blockOn: "output", reach: offline, problems: []string{"fail  lan", "warn  ports"}},
	} {
		t.Run(network.name, func(t *testing.T) {
			t.Parallel()
			nw := lab.NewNetwork(t)
			host := nw.Host("ann")
			if network.hasCable {
				nw.AddInterface(host, "eth0", "10.77.0.1/24", nw.Hub("switch"))
			}
			if network.blockOn != "" {
				lab.NeedNFT(t)
				nw.RunIn(host, "nft", "table inet f { chain c { type filter hook "+network.blockOn+
					" priority 0; ip daddr 224.0.0.0/4 drop; ip6 daddr ff00::/8 drop; }; }")
			}
			add, get, sent := readFirstScreen(t)
			if network.reach != "" {
				add.output = append(add.output[:2], network.reach)
			}
			tmp := makeNewcomerFiles(t, nw)
			first := openNewcomerShell(t, host, tmp)
			second := openNewcomerShell(t, host, tmp)

			first.play(t, add, placeholders{})
			checkDoctorAlone(t, second, network.problems)
			second.expectWhole(t, get.command, get.output...)
			lab.CheckSame(t, readmePath, tmp+"/copy.md")
			checkWholeScreen(t, sentLine.FindString(plainText(first.Await(t, 0, sentLine))), sent)
			tryWithoutSecondDevice(t, second)

			add.output = add.output[:3] // the note is for the first time
			first.play(t, add, placeholders{})
			second.expectWhole(t, get.command, "have /tmp/copy.md 9 KiB: the same bytes were here already")
			second.expectWhole(t, "rm /tmp/copy.md")
			second.expectWhole(t, get.command, get.output...)

			first.interruptCommand(t)
			second.expectWhole(t, "p2pshare lan", `"ann" (this device) 12D3KooW… lists no shares here`, aloneNote)
		})
	}
}

const aloneNote = "note: no other device answers; if you expect one, run p2pshare doctor"

var sentLine = regexp.MustCompile(`sent.* to .*\n`)

// readFirstScreen returns the README's two commands, and the line that the first one prints after the second.
func readFirstScreen(t *testing.T) (add, get example, sent string) {
	t.Helper()
	text, err := os.ReadFile(readmePath)
	if err != nil {
		t.Fatal(err)
	}
	all := slices.DeleteFunc(readPastedBlocks(t), func(e example) bool { return e.section != "Try it on one computer" })
	sent = strings.Trim(regexp.MustCompile("`sent [^`]+`").FindString(string(text)), "`")
	run := regexp.MustCompile("(?s)\\| run \\| `([^`]+)`.*?prints this:\n\n```text\n(.*?)\n```").FindStringSubmatch(string(text))
	if run == nil || len(all) != 1 || sent == "" {
		t.Fatalf("the first screen has the commands %q and %v, and the line %q, want add, get and sent", run, all, sent)
	}

	add = example{place: "README.md, the command to run", section: all[0].section, command: run[1], output: strings.Split(run[2], "\n")}
	return add, all[0], sent
}

func tryWithoutSecondDevice(t *testing.T, s *shell) {
	t.Helper()
	const ownNote = "note: this is your own share; to act as a second device, add --home FOLDER"
	s.expectWhole(t, "p2pshare get README.md", "have README.md 9 KiB: the same bytes were here already", ownNote)
	s.expectWhole(t, "p2pshare get ann/README.md -o own.md", "saved own.md 9 KiB from this device, every byte verified", ownNote)
	s.expectWhole(t, "p2pshare lan", `"ann" (this device) 12D3KooW… 1 share`, "9 KiB cf1598f9 README.md", aloneNote)
	s.expectWhole(t, "p2pshare lan -q | cat") // scripts get only the other devices
}

func checkDoctorAlone(t *testing.T, s *shell, want []string) {
	t.Helper()
	screen := s.runToEnd(t, "p2pshare doctor")
	got := slices.Compact(regexp.MustCompile(`(?m)^(warn|fail)  (lan|ports|dht|nat)`).FindAllString(screen, -1))
	if !slices.Equal(got, want) {
		t.Errorf("doctor has the problems %q, want %q:\n%s", got, want, screen)
	}
	if strings.HasPrefix(screen, "p2pshare: ") {
		t.Errorf("doctor prints its error above the findings:\n%s", screen)
	}
}

// makeNewcomerFiles returns the folder that the newcomer sees as /tmp. Its command go runs the program that is built already.
func makeNewcomerFiles(t *testing.T, nw *lab.Network) string {
	t.Helper()
	tmp := t.TempDir()
	nw.Run("sh", "-ec", `mkdir -p "$1/bin" "$1/home/ann/clone"
		cp "$2" "$1/bin/p2pshare"
		cp "$3" "$1/home/ann/clone"
		printf '%s\n' '#!/bin/sh' '[ "$1 $2" = "run ./cli/p2pshare" ] && shift 2 && exec p2pshare "$@"' >"$1/bin/go"
		chmod +x "$1/bin/go"
		chown -R 65534:65534 "$1"`, "-", tmp, lab.Program, readmePath)
	return tmp
}

// openNewcomerShell starts a shell without root or settings, on a computer named ann.
func openNewcomerShell(t *testing.T, netns, tmp string) *shell {
	t.Helper()
	if _, err := exec.LookPath("setpriv"); err != nil {
		t.Skip("a user without root needs setpriv, from util-linux")
	}
	const home = "/tmp/home/ann"
	c := lab.CommandIn(t.Context(), netns, "unshare", "--mount", "--uts", "sh", "-ec", `mount --bind "$1" /tmp
		hostname ann
		cd ~/clone
		exec setpriv --reuid=65534 --regid=65534 --clear-groups env PS1="$2" bash --norc --noprofile --noediting -i`, "-", tmp, shellPrompt)
	c.Env = []string{"HOME=" + home, "PATH=/tmp/bin:" + os.Getenv("PATH"), "TERM=xterm", "LANG=C.UTF-8"}
	return startShell(t, c, netns, home)
}

// erasedText matches a progress bar that the rest of its line has replaced.
var erasedText = regexp.MustCompile(`.*\r`)

// runToEnd types a command, and returns what stays on the screen between it and the next prompt.
func (s *shell) runToEnd(t *testing.T, command string) string {
	t.Helper()
	n := s.Shown.Len()
	s.Write(t, command+"\n")
	raw := strings.ReplaceAll(s.Await(t, n, regexp.MustCompile(shellPrompt+`$`)), "\r\n", "\n")
	_, output, _ := strings.Cut(plainText(erasedText.ReplaceAllString(raw, "")), "\n")
	return strings.TrimSuffix(output, shellPrompt)
}

// expectWhole types a command, which must print these lines and no others.
func (s *shell) expectWhole(t *testing.T, command string, want ...string) {
	t.Helper()
	checkWholeScreen(t, s.runToEnd(t, command), want...)
}

// savedTraffic appears if the two devices happen to connect over the cable's address, where they compress.
var savedTraffic = regexp.MustCompile(` \(only .* had to be sent\)`)

func checkWholeScreen(t *testing.T, screen string, want ...string) {
	t.Helper()
	found := placeholders{}.match(want, savedTraffic.ReplaceAllString(screen, ""))
	if found != len(want) || strings.Count(screen, "\n") != len(want) {
		t.Errorf("the screen shows\n%swant\n%s", screen, strings.Join(want, "\n"))
	}
}
