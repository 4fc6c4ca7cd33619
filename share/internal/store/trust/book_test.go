package trust

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// emptyBook returns a trust book in a new data directory.
func emptyBook(t testing.TB) *Book {
	t.Helper()
	b, err := Open(t.TempDir(), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// TestALineOfTheBookThatCantBeReadSaysNothing: an invalid line is ignored, and the others are valid.
func TestALineOfTheBookThatCantBeReadSaysNothing(t *testing.T) {
	ann := sharetest.ID(t, sharetest.Key(t, 7))
	eve := sharetest.ID(t, sharetest.Key(t, 8))
	id := content.Root([]byte("x")).String()
	const since = " since 2026-11-29T15:04:05Z"
	for _, test := range []struct {
		name, line string
		want       string // text of its problem; empty: none
	}{
		{"a comment", "# nothing", ""},
		{"spaces", "  peer\t" + ann.String() + `  as  "ann"  since  2026-11-29T15:04:05Z  `, ""},
		{"no time", "peer " + ann.String() + ` as "ann"`, ""},
		{"quotes", `name "a \"b\"" of ` + ann.String() + " is - tier 0 among 1" + since, ""},
		{"a newer version", "version 2", "newer"},
		{"another word", "friend " + ann.String(), "unknown kind of entry"},
		{"a cut line", "peer " + ann.String() + ` as "ann`, "a closing quote is missing"},
		{"a cut time", "peer " + ann.String() + ` as "ann" since 2026`, "is not a valid time"},
		{"a cut peer", "peer " + ann.String()[:20] + ` as "ann"` + since, "is not a device ID"},
		{"a word after a quote", "peer " + ann.String() + ` as "ann"x` + since, "after a quote"},
		{"a petname as older editors save it", "peer " + ann.String() + " as \"\xe4nnchen\"" + since, "is not UTF-8"},
		{"a petname that is a path", "peer " + ann.String() + ` as "a/b"` + since, "is not a valid name for a contact"},
		{"a name with an escape", `name "a\x1b[31m" of ` + ann.String() + " is - tier 0 among 1" + since, "is not a valid name"},
		{"a name that is not in normal form", `name "e\u0301" of ` + ann.String() + " is - tier 0 among 1" + since, "is not a valid name"},
		{"a tier that there is not", `name "a" of ` + ann.String() + " is - tier 4 among 1" + since, "is not a valid number"},
		{"a petname twice", "peer " + ann.String() + ` as "BOB"` + since, "repeats an entry above"},
		{"a block twice", "block " + eve.String() + since, ""},
		{"noise", "\xff\x1b[31m", "unknown kind of entry"},
		{"a long line", strings.Repeat("x", 1<<20), "too long"},
	} {
		bob := sharetest.ID(t, sharetest.Key(t, 9))
		text := bookVersion + "\npeer " + bob.String() + ` as "bob"` + since + "\nblock " + eve.String() + since + "\n" + test.line + "\nblock " + id + since + "\n"
		b := emptyBook(t)
		if err := os.WriteFile(b.filePath(), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		trust, err := b.All()
		if err != nil || trust.Petname(bob) != "bob" || !b.Blocked(eve, content.ID{}) || !b.Blocked("", content.Root([]byte("x"))) || b.Blocked(bob, content.ID{}) {
			t.Errorf("%s: the lines around it say %+v, %v", test.name, trust, err)
		}
		problem := strings.Join(trust.Problems, "\n")
		if (problem == "") != (test.want == "") || !strings.Contains(problem, test.want) || (problem != "" && !strings.HasPrefix(problem, "line 4: ")) {
			t.Errorf("%s: it is told %q of it, want %q", test.name, problem, test.want)
		}
		if strings.ContainsAny(problem, "\x1b\x00") {
			t.Errorf("%s: the problem is not safe on a terminal: %q", test.name, problem)
		}
		if _, err := b.editAndSaveEntries(matchChoice("other"), report.Blocked{Peer: ann, Since: nowInSeconds()}); err != nil {
			t.Errorf("%s: %v", test.name, err)
		}
		if now, err := os.ReadFile(b.filePath()); err != nil || !strings.HasPrefix(string(now), text) {
			t.Errorf("%s: the lines are not kept: %v", test.name, err)
		}
	}
}

// TestTheBookIsReadAsEditorsSaveIt: blocks remain valid in all formats in which editors save the file.
func TestTheBookIsReadAsEditorsSaveIt(t *testing.T) {
	ann := sharetest.ID(t, sharetest.Key(t, 7))
	eve := sharetest.ID(t, sharetest.Key(t, 8))
	text := bookHead + "peer " + ann.String() + " as \"ann\" since 2026-11-29T15:04:05Z\nblock " + eve.String() + "\n"
	wide := func(s string, low, high int) string {
		b := make([]byte, 2*len(s))
		for i := range s {
			b[2*i+low], b[2*i+high] = s[i], 0
		}
		return string(b)
	}
	for name, saved := range map[string]string{
		"plain": text, "byte order mark": names.ByteOrderMark + text, "UTF-16 LE": "\xff\xfe" + wide(text, 0, 1), "UTF-16 BE": "\xfe\xff" + wide(text, 1, 0),
		"CRLF": strings.ReplaceAll(text, "\n", "\r\n"), "spaces at the ends": strings.ReplaceAll(text, "\n", " \t\n"),
		"no end of the last line": strings.TrimSuffix(text, "\n"), "no head": strings.TrimPrefix(text, bookHead),
		"for ever": strings.TrimSuffix(text, "\n") + " for ever\n", "a capital": strings.Replace(text, "block ", "Block ", 1),
	} {
		b := emptyBook(t)
		if err := os.WriteFile(b.filePath(), []byte(saved), 0o600); err != nil {
			t.Fatal(err)
		}
		trust, err := b.View()
		if err != nil || trust.Petname(ann) != "ann" || !b.Blocked(eve, content.ID{}) || b.Blocked(ann, content.ID{}) {
			t.Errorf("%s: it says %+v, %v", name, trust, err)
		}
	}
}

func TestTheBookCanBeEdited(t *testing.T) {
	b := emptyBook(t)
	ann := sharetest.ID(t, sharetest.Key(t, 7))
	eve := sharetest.ID(t, sharetest.Key(t, 8))
	if _, err := b.editAndSaveEntries(func(any) bool { return false }, report.Friend{Peer: ann, Name: "ann", Since: nowInSeconds()}, report.Blocked{Peer: eve, Since: nowInSeconds()}); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(b.filePath())
	if err != nil {
		t.Fatal(err)
	}
	edited := strings.Replace(string(text), `"ann"`, `"anna"`, 1) + "# I met her at work\n"
	if err := os.WriteFile(b.filePath(), []byte(edited), 0o600); err != nil {
		t.Fatal(err)
	}
	if trust, err := b.View(); err != nil || trust.Petname(ann) != "anna" {
		t.Errorf("after an edit ann is called %q, %v, want anna", trust.Petname(ann), err)
	}
	if _, err := b.editAndSaveEntries(func(e any) bool { _, ok := e.(report.Blocked); return ok }); err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(b.filePath()); err != nil || !strings.Contains(string(text), "# I met her at work\n") || !strings.Contains(string(text), `as "anna"`) || strings.Contains(string(text), "\nblock") {
		t.Errorf("what was edited is not there any more, or what was taken out is: %v\n%s", err, text)
	}
	if b.Blocked(eve, content.ID{}) {
		t.Error("a block that was taken out holds")
	}
}

// TestAnEditWithinOneTickIsSeen: some disks store times in whole seconds, or every two. If the book is
// written twice within that time, it has the same time, and with another ID in a block also the same size.
func TestAnEditWithinOneTickIsSeen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // the clock stands still, so the tick does not end on a busy machine
		b := emptyBook(t)
		bob := sharetest.ID(t, sharetest.Key(t, 7))
		eve := sharetest.ID(t, sharetest.Key(t, 8))
		second := time.Now().Truncate(time.Second)
		for _, p := range []peer.ID{bob, eve} {
			if err := errors.Join(os.WriteFile(b.filePath(), []byte("block "+p.String()+"\n"), 0o600), os.Chtimes(b.filePath(), second, second)); err != nil {
				t.Fatal(err)
			}
			if said, err := b.View(); err != nil || len(said.Blocks) != 1 || said.Blocks[0].Peer != p {
				t.Errorf("the book blocks %v, %v, want %s", said.Blocks, err, p)
			}
		}
	})
}

// TestTheBookIsWrittenBesideTheOldOne: the new file has no permissions for other users, and no temporary file
// remains.
func TestTheBookIsWrittenBesideTheOldOne(t *testing.T) {
	b := emptyBook(t)
	sharetest.WriteFile(t, b.dir, bookName+".new-123", "half a bo")
	b, err := Open(b.dir, b.log)
	if err != nil {
		t.Fatal(err)
	}
	if err := b.Block(sharetest.ID(t, sharetest.Key(t, 8)), content.ID{}); err != nil {
		t.Fatal(err)
	}
	files, err := os.ReadDir(b.dir)
	if err != nil || len(files) != 1 || files[0].Name() != bookName {
		t.Fatalf("the home holds %v, %v, want the book alone", files, err)
	}
	if info, err := files[0].Info(); err != nil || (runtime.GOOS != "windows" && info.Mode() != 0o600) {
		t.Errorf("the book's mode is %v, %v, want 0600", info.Mode(), err)
	}
}

func TestChoicesLeaveRoomForBlocks(t *testing.T) {
	testset.Long(t, "fills a book")
	b := emptyBook(t)
	ann := sharetest.ID(t, sharetest.Key(t, 8))
	var all []any
	for i := range bookEntriesMax {
		all = append(all, report.Choice{Name: names.Name(fmt.Sprint("file", i)), Publisher: ann, Tier: report.TierBook, Among: 1, Since: nowInSeconds()})
	}
	if _, err := b.editAndSaveEntries(func(any) bool { return false }, all...); err != nil {
		t.Fatal(err)
	}

	if err := b.Block(ann, content.ID{}); err != nil {
		t.Errorf("Block = %v, want nil", err)
	}
}

func TestABookIsBounded(t *testing.T) {
	testset.Long(t, "fills a book")
	b := emptyBook(t)
	var all []any
	for i := range bookEntriesMax {
		all = append(all, report.Blocked{ID: content.Root(fmt.Append(nil, i)), Since: nowInSeconds()})
	}
	if _, err := b.editAndSaveEntries(func(any) bool { return false }, all...); err != nil {
		t.Fatal(err)
	}
	if _, err := b.editAndSaveEntries(func(any) bool { return false }, report.Blocked{ID: content.Root(nil), Since: nowInSeconds()}); !errors.Is(err, report.ErrBookFull) {
		t.Errorf("one more entry: %v, want ErrBookFull", err)
	}
	again, err := Open(b.dir, b.log)
	if err != nil || !again.Blocked("", content.Root([]byte("0"))) {
		t.Errorf("a full book is not read: %v", err)
	}
}

func FuzzTrustBook(f *testing.F) {
	id := sharetest.ID(f, sharetest.Key(f, 7))
	lines := []bookLine{}
	for _, e := range []any{report.Friend{Peer: id, Name: `a "n" n\`, Since: nowInSeconds()}, report.Choice{Name: "r \u200d.pdf", Publisher: id, Tier: 3, Among: 1, Since: nowInSeconds()}, report.Blocked{Peer: id, Since: nowInSeconds()}, report.Blocked{ID: content.Root(nil), Since: nowInSeconds()}} {
		lines = append(lines, bookLine{text: formatEntry(e), entry: e})
	}
	text := bookHead
	for _, l := range lines {
		text += l.text + "\n"
	}
	f.Add([]byte(text))
	f.Add([]byte(bookHead))
	f.Fuzz(func(t *testing.T, data []byte) {
		lines, err := parseBook(data)
		if err != nil {
			return
		}
		for _, l := range lines {
			if l.entry == nil {
				continue
			}
			again, err := parseBookEntry(formatEntry(l.entry))
			if err != nil || again != l.entry {
				t.Fatalf("%q reads as %+v, and that is written as one that reads as %+v, %v", l.text, l.entry, again, err)
			}
			if strings.ContainsFunc(formatEntry(l.entry), func(r rune) bool { return r < ' ' || r == 0x7f }) {
				t.Fatalf("%q is written with control characters", l.text)
			}
		}
	})
}
