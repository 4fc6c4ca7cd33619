package sending

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
)

func TestSendPrinter(t *testing.T) {
	defer func(real func() bool) { console.IsOffline = real }(console.IsOffline)
	console.IsOffline = func() bool { return false }
	photo := share.OfferItem{Name: "photo.jpg", Kind: share.KindFile, Size: 3 << 20}
	trip := share.OfferItem{Name: "trip\u202e", Kind: share.KindDir, Size: 1 << 20}
	until := time.Now().Add(48 * time.Hour)
	var out, stderr bytes.Buffer
	con := console.New(console.IO{Out: &out, Err: &stderr, Env: func(string) string { return "" }})
	s := &sendPrinter{con: con, progress: con.NewProgress()}
	offered := offers.Offered{Offer: share.Offer{Code: "4821-guitar-river-lamp", Items: []share.OfferItem{photo, trip, photo, photo}, Count: 4, Size: 10 << 20, Expires: until},
		Reach: share.LinkNetwork, Flags: []string{"--ipfs"}}
	for _, e := range []api.Event{
		&api.Warning{Message: offers.NoLink + ": there is no network", Values: share.Values{offers.ValuePlainLink: true}}, // must not be printed, because no link was requested
		&offers.Opened{Offered: offered}, &offered, // must be printed once
		&offers.Reach{Reach: share.LinkAnywhere},
		&offers.WrongCode{Tries: 1, Left: 63}, &offers.WrongCode{Tries: 64},
		&offers.Taking{Receiver: "y", Alias: "Bob"},
		&offers.Delivered{Browser: "192.168.1.7"},
		&offers.Delivered{Receiver: "x", Alias: "Ann\x1b[31m"},
	} {
		s.printEvent(e)
	}
	want := "sends     photo.jpg, trip\\u202e/, photo.jpg and 1 more, 10 MiB in all\nlater     new files in a folder are not sent\n\n    4821-guitar-river-lamp\n\n" +
		"get it    p2pshare --ipfs get 4821-guitar-river-lamp\nuntil     " + until.Format("2006-01-02 15:04") + ", or Ctrl-C\n" +
		"reach     on this network\nreach     from anywhere\n" +
		"Bob downloads it\ndelivered to a guest at 192.168.1.7\ndelivered to Ann\\x1b[31m\n"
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
	code := human.QRCode(e.Link)
	if i := slices.Index(lines, code[0]); i < 0 || !slices.Equal(lines[i:i+len(code)], code) || !strings.Contains(lines[i+len(code)], e.Code) {
		t.Errorf("the code does not follow the whole QR code:\n%s", strings.Join(lines, "\n"))
	}
	for _, line := range lines {
		line = strings.NewReplacer("\x1b[30;107m", "", "\x1b[0m", "").Replace(line)
		if human.Width(line) > 80 {
			t.Errorf("a line of %d columns: %s", human.Width(line), line)
		}
	}

	// The link for any browser takes several rows, so the QR code needs a higher terminal.
	e.WebLink = "https://share.example/#" + e.Code + "/" + strings.Repeat("y", 430)
	for height, fits := range map[int]bool{24: false, 29: false, 30: true, 60: true} {
		lines := openOfferLines(e, "", "Ctrl-C", height, time.Now())
		if rows := human.CountRows(lines); rows > height-2 || slices.Contains(lines, code[0]) != fits {
			t.Errorf("%d rows on a terminal with %d, want the QR code: %v\n%s", rows, height, fits, strings.Join(lines, "\n"))
		}
		for _, want := range []string{e.Link, e.WebLink, e.Code} {
			if !slices.ContainsFunc(lines, func(line string) bool { return strings.Contains(line, want) }) {
				t.Errorf("%s is missing on a terminal with %d rows", want, height)
			}
		}
	}
}

func TestOfferNamesItsHiddenFiles(t *testing.T) {
	proj := share.OfferItem{Name: "proj", Kind: share.KindDir, Size: 24}
	e := &offers.Offered{Link: "http://192.168.100.200:65535/#Knw7qETvL998rYW7mNapiA", Hidden: []string{".env", ".git/", "a/.b\x1b", "a/.c", "a/.name-that-does-not-fit-the-line"},
		HiddenFiles: 31,
		Offer:       share.Offer{Code: "4821-guitar-river-lamp", Items: []share.OfferItem{proj}, Count: 1, Size: 24}}
	const ownLine = "hidden    also sends 31 files: .env, .git/, a/.b\\x1b, a/.c, …"
	if lines := openOfferLines(e, "", "Ctrl-C", 10, time.Now()); len(lines) > 5 || lines[1] != ownLine { // the sixth is "reach"
		t.Errorf("without a QR code, the lines are %q", lines)
	}
	lines := openOfferLines(e, "", "Ctrl-C", 23, time.Now())
	if !strings.Contains(lines[0], "; until ") || lines[1] != ownLine || !slices.Contains(lines, human.QRCode(e.Link)[0]) {
		t.Errorf("a small terminal lacks the hidden files or the QR code:\n%s", strings.Join(lines, "\n"))
	}
}
