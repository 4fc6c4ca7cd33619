package cli

import (
	"bufio"
	"bytes"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/control/api"

	"github.com/p2pshare/p2pshare/cli/control/offers"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/share"
)

// Offline is exported for the scripts, because the expected hint depends on it.
var Offline = offline

func TestSendPrinter(t *testing.T) {
	defer func(real func() bool) { offline = real }(offline)
	offline = func() bool { return false }
	photo := share.OfferItem{Name: "photo.jpg", Kind: share.KindFile, Size: 3 << 20}
	trip := share.OfferItem{Name: "trip\u202e", Kind: share.KindDir, Size: 1 << 20}
	until := time.Now().Add(48 * time.Hour)
	var out, stderr bytes.Buffer
	a := &app{io: IO{Out: &out, Err: &stderr, Env: func(string) string { return "" }}, out: bufio.NewWriter(&out)}
	s := &sendPrinter{app: a, progress: a.newProgress()}
	offered := offers.Offered{Offer: share.Offer{Code: "4821-guitar-river-lamp", Items: []share.OfferItem{photo, trip, photo, photo}, Count: 4, Size: 10 << 20, Expires: until},
		Reach: share.LinkNetwork, Flags: []string{"--ipfs"}}
	for _, e := range []api.Event{
		&api.Warning{Message: offers.NoLink + ": there is no network"}, // must not be printed, because no link was requested
		&offers.Opened{Offered: offered}, &offered,                     // must be printed once
		&offers.Reach{Reach: share.LinkAnywhere},
		&offers.WrongCode{Tries: 1, Left: 63}, &offers.WrongCode{Tries: 64},
		&offers.Taking{Receiver: "y", Alias: "Bob"},
		&offers.Delivered{Browser: "192.168.1.7"},
		&offers.Delivered{Receiver: "x", Alias: "Ann\x1b[31m"},
	} {
		s.printEvent(e)
	}
	want := "sends     photo.jpg, trip\\u202e/, photo.jpg and 1 more, 10 MiB in all\n\n    4821-guitar-river-lamp\n\n" +
		"get it    p2pshare --ipfs get 4821-guitar-river-lamp\nuntil     " + until.Format("2006-01-02 15:04") + ", or Ctrl-C\n" +
		"reach     on this network\nreach     from anywhere\n" +
		"Bob downloads it\ndelivered to a browser at 192.168.1.7\ndelivered to Ann\\x1b[31m\n"
	if out.String() != want {
		t.Errorf("stdout has\n%s\nwant\n%s", out.String(), want)
	}
	if want := "somebody tried a wrong code: the right one still works\nsomebody tried a wrong code: that was the last try\n"; stderr.String() != want {
		t.Errorf("stderr has\n%s\nwant\n%s", stderr.String(), want)
	}
}

// Only earlier versions need the last two digits of a code that is made with --ipfs.
func TestLongNumberIsForEarlierVersions(t *testing.T) {
	e := &offers.Offered{Offer: share.Offer{Code: "482193-guitar-river-lamp"}, Flags: []string{"--ipfs"}}
	lines := strings.Join(openOfferLines(e, "", "Ctrl-C", 0, time.Now()), "\n")
	for _, want := range []string{
		"\n    4821-guitar-river-lamp\n", "\nget it    p2pshare --ipfs get 4821-guitar-river-lamp\n",
		"\nor        p2pshare --ipfs get 482193-guitar-river-lamp with earlier versions\n",
	} {
		if !strings.Contains(lines, want) {
			t.Errorf("the lines lack %q:\n%s", want, lines)
		}
	}
}

// The longest possible offer must fit on a terminal with 24 lines, together with the command and a progress
// bar.
func TestOfferFitsASmallTerminal(t *testing.T) {
	long := share.OfferItem{Name: share.Name(strings.Repeat("長", 80)), Kind: share.KindFile, Size: 3 << 20}
	e := &offers.Offered{Link: "http://192.168.100.200:65535/#Knw7qETvL998rYW7mNapiA", Offer: share.Offer{Code: "4821-abstract-abstract-abstract",
		Items: []share.OfferItem{long, long}, Count: 10_000, Size: 1023 << 40, Expires: time.Now().Add(48 * time.Hour)}}
	lines := openOfferLines(e, "", "Ctrl-C", 23, time.Now()) // one row less, for the line "reach"
	if len(lines) > 21 {
		t.Errorf("%d lines, want 21 at most", len(lines))
	}
	code := qrLines(e.Link)
	if i := slices.Index(lines, code[0]); i < 0 || !slices.Equal(lines[i:i+len(code)], code) || !strings.Contains(lines[i+len(code)], e.Code) {
		t.Errorf("the code does not follow the whole QR code:\n%s", strings.Join(lines, "\n"))
	}
	for _, line := range lines {
		line = strings.NewReplacer("\x1b[30;107m", "", "\x1b[0m", "").Replace(line)
		if displayWidth(line) > 80 {
			t.Errorf("a line of %d columns: %s", displayWidth(line), line)
		}
	}

	// The link for any browser takes several rows, so the QR code needs a higher terminal.
	e.WebLink = "https://share.example/#" + e.Code + "/" + strings.Repeat("y", 430)
	for height, fits := range map[int]bool{24: false, 29: false, 30: true, 60: true} {
		lines := openOfferLines(e, "", "Ctrl-C", height, time.Now())
		if rows := countTerminalRows(lines); rows > height-2 || slices.Contains(lines, code[0]) != fits {
			t.Errorf("%d rows on a terminal with %d, want the QR code: %v\n%s", rows, height, fits, strings.Join(lines, "\n"))
		}
		for _, want := range []string{e.Link, e.WebLink, e.Code} {
			if !slices.ContainsFunc(lines, func(line string) bool { return strings.Contains(line, want) }) {
				t.Errorf("%s is missing on a terminal with %d rows", want, height)
			}
		}
	}
}

// A warning must stay on the terminal, so it counts among the rows that are in use.
func TestNotesTakeRows(t *testing.T) {
	a := &app{io: IO{Err: io.Discard}}
	a.printNote("warning: %s", strings.Repeat("x", screenColumns))
	if a.noted != 2 {
		t.Errorf("a note of %d columns takes %d rows, want 2", screenColumns+9, a.noted)
	}
}

// An offer that was left at another peer must show where it is, and that peer must not show what it can't know.
func TestSealedOffersAreListed(t *testing.T) {
	until := time.Now().Add(72 * time.Hour)
	end := until.Format("2006-01-02 15:04")
	film := []share.OfferItem{{Name: "film.mp4", Kind: share.KindFile, Size: 3 << 20}}
	trust := share.Trust{Friends: []share.Friend{{Peer: "nas", Name: "nas"}, {Peer: "ann", Name: "ann"}}}
	sealed := share.Offer{ID: "k3v9", From: "ann", Holder: "nas", Sealed: true, Code: "4821-guitar-river-lamp-ocean-pizza-wolf",
		Items: film, Count: 1, Size: 3 << 20, State: share.OfferLeft, Expires: until}
	ended, stored := sealed, sealed
	ended.State, ended.Code = share.OfferEnded, "4821"
	stored.State, stored.Code, stored.Items, stored.Count = share.OfferWaiting, "4821", nil, 0
	for _, row := range []struct {
		offer share.Offer
		want  string
	}{
		{sealed, "k3v9  left       film.mp4, 3.0 MiB  to 4821-guitar-river-lamp-ocean-pizza-wolf  at nas (" + share.ShortPeer("nas") + ")  until " + end},
		{ended, "k3v9  ended      film.mp4, 3.0 MiB  at nas (" + share.ShortPeer("nas") + ")"},
		{stored, "k3v9  waiting    encrypted files, 3.0 MiB  for ann (" + share.ShortPeer("ann") + ")  until " + end},
	} {
		if got := sentLine(trust, row.offer); got != row.want {
			t.Errorf("%s is listed as\n%s\nwant\n%s", row.offer.State, got, row.want)
		}
	}
	received := sealed
	received.From, received.Alias, received.Code, received.State = "nas", "Ann\x1b", "", share.OfferDelivered
	if got, want := inboxLine(trust, received), "k3v9  delivered  film.mp4, 3.0 MiB  from Ann\\x1b (by way of nas)"; got != want {
		t.Errorf("the receiver lists\n%s\nwant\n%s", got, want)
	}
	lines := openOfferLines(&offers.Offered{Offer: sealed}, "nas", "p2pshare inbox end k3v9", 24, time.Now())
	want := []string{"leaves    film.mp4, 3.0 MiB", "at        nas, encrypted", "", "    " + sealed.Code, "",
		"get it    p2pshare get " + sealed.Code, "until     " + end + ", or p2pshare inbox end k3v9"}
	if !slices.Equal(lines, want) {
		t.Errorf("send prints\n%s\nwant\n%s", strings.Join(lines, "\n"), strings.Join(want, "\n"))
	}
}

func TestOfferIDsCanBeShortened(t *testing.T) {
	known := []share.Offer{{ID: "abc1", State: share.OfferWaiting, From: "ann"}, {ID: "abd2", State: share.OfferWaiting, From: "me"}, {ID: "ab", From: "ann", State: share.OfferDelivered}}
	for begun, want := range map[string]string{"abc": "abc1", "abd2": "abd2", "ab": "ab", "a": "a", "x": "x"} {
		if got := expandOfferID(known, begun); got != want {
			t.Errorf("%s means %s, want %s", begun, got, want)
		}
	}
	if id, err := onlyWaitingOffer(known, "me"); id != "abc1" || err != nil {
		t.Errorf("the only one that waits is %q, %v", id, err)
	}
	if _, err := onlyWaitingOffer(known, "bob"); fault.Of(err).Code != fault.Ambiguous {
		t.Errorf("of two that wait one is taken: %v", err)
	}
	if _, err := onlyWaitingOffer(nil, "me"); fault.Of(err).Code != fault.NotFound {
		t.Errorf("of none one is taken: %v", err)
	}
}

func TestSpoolErrorMentionsFullDisk(t *testing.T) {
	if _, err := os.Stat("/dev/full"); err != nil {
		t.Skip("there is no /dev/full here")
	}
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer full.Close()
	_, err = full.WriteString("x")
	e := fault.Of(explainFullSpoolDisk(err, "/tmp/x"))
	if e.Code != fault.NoSpace || !strings.Contains(e.Message, "/tmp/x") || !strings.Contains(e.Hint, "TMPDIR") {
		t.Errorf("%+v, want no space, and the name of the disk", e)
	}
}

// TestNohupIsKept runs in a separate process, because signal.Ignore can't be undone, and the processes of
// other tests would inherit it.
func TestNohupIsKept(t *testing.T) {
	const own = "P2PSHARE_TEST_NOHUP"
	if os.Getenv(own) == "" {
		cmd := exec.Command(os.Args[0], "-test.run=^TestNohupIsKept$")
		cmd.Env = append(os.Environ(), own+"=true")
		if output, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, output)
		}
		return
	}
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP) // the tests themselves may run under nohup
	if !slices.Contains(terminationSignals(), os.Signal(syscall.SIGHUP)) {
		t.Error("a hangup does not end a command")
	}
	signal.Ignore(syscall.SIGHUP)
	if slices.Contains(terminationSignals(), os.Signal(syscall.SIGHUP)) {
		t.Error("a hangup ends a command under nohup")
	}
}
