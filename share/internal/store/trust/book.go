package trust

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	bookName    = "trust.txt"
	bookVersion = "version 1"
	// bookMax is the maximum size of the trust book's file in bytes.
	bookMax = 128 << 20
	// bookEntriesMax is the maximum number of entries of each kind, so that the choices, which downloads add, leave room
	// for contacts and blocks. It keeps a book smaller than bookMax. A choice has at most about 700 bytes, because a name
	// of 255 bytes can become longer when it is quoted.
	bookEntriesMax = 100_000
)

const bookHead = `# The trust book of p2pshare: whom you trust as what, which publisher each bare
# name stands for, and what is blocked. "p2pshare trust" lists it. You can edit it.
` + bookVersion + "\n"

// bookTick is longer than the resolution of the timestamps of any disk. If a file was written less than
// bookTick ago, another write may leave its timestamp unchanged.
const bookTick = 2100 * time.Millisecond

// Book is the trust book of a peer. It is read again whenever its file has changed. Its methods are safe for
// concurrent use.
type Book struct {
	dir string
	log *slog.Logger

	mu       sync.Mutex // guards all below
	lines    []bookLine
	file     fs.FileInfo             // state of the file at the last read or write; nil: there was no file
	sure     bool                    // when the file was read, its last change was more than bookTick ago; so every later change also changes its time or size
	blocks   map[report.Blocked]bool // blocked peers and contents, without the field Since
	petnames map[peer.ID]names.Petname
	fault    *bookError // why the list of blocked peers and contents can't be read; nil: no error
	looked   time.Time  // time of the last check of the file
}

type bookLine struct {
	text  string
	entry any // report.Friend, report.Choice, report.Blocked, namedDevice, or nil

	problem       string // what is wrong with the line; empty: nothing
	blocksUnknown bool   // the line should block a peer or some content, but has no valid ID
}

// Open reads the book in the data directory dir. If there is none, the first change creates it.
func Open(dir string, log *slog.Logger) (*Book, error) {
	b := &Book{dir: dir, log: log}
	unfinished, _ := filepath.Glob(escapeGlob(b.filePath()) + ".new-*")
	for _, path := range unfinished { // written by a process that crashed before it renamed the file
		os.Remove(path)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b, b.reloadIfChanged()
}

// Read returns the entries of the book in dir, or none if there is no readable book.
func Read(dir string) report.Trust {
	lines, _ := readBook(filepath.Join(dir, bookName), nil) // after an error, there are no lines
	return linesToTrust(lines)
}

// Check returns the error of Book.Usable for the book in the data directory dir.
func Check(dir string) error {
	b := Book{dir: dir, log: slog.New(slog.DiscardHandler)}
	return b.Usable()
}

func (b *Book) filePath() string { return filepath.Join(b.dir, bookName) }

// reloadIfChanged reads the file if it has changed since the last time. The caller holds b.mu.
func (b *Book) reloadIfChanged() error {
	b.looked = time.Now()
	info, err := os.Stat(b.filePath())
	if errors.Is(err, fs.ErrNotExist) {
		if b.file != nil {
			b.replaceEntries(nil, nil)
		}
		return nil
	}
	if err != nil {
		return fmt.Errorf("read trust.txt: %w", err)
	}
	if b.file != nil && b.sure && os.SameFile(info, b.file) && info.Size() == b.file.Size() && info.ModTime().Equal(b.file.ModTime()) {
		return nil
	}
	was, sure := b.fault, b.looked.Sub(info.ModTime()).Abs() > bookTick
	lines, err := readBook(b.filePath(), b.lines)
	var bad *bookError
	switch {
	case errors.As(err, &bad):
		b.replaceEntries(nil, info)
		b.fault = bad
	case err != nil:
		return fmt.Errorf("read trust.txt: %w", err)
	default:
		b.replaceEntries(lines, info)
	}
	b.sure = sure
	if b.fault != nil && (was == nil || *was != *b.fault) {
		b.log.Warn("the blocks in the trust book are unreadable: this peer refuses all uploads and downloads until the book is corrected", "path", b.filePath(), "err", b.fault)
	}
	return nil
}

// Usable returns report.ErrBadBook, with the file and the line, if the list of blocked peers and contents
// can't be read.
func (b *Book) Usable() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.reloadAndCheckUsable()
}

// reloadAndCheckUsable implements Usable. The caller holds b.mu.
func (b *Book) reloadAndCheckUsable() error {
	if err := b.reloadIfChanged(); err != nil {
		return err
	}
	if b.fault != nil {
		return fmt.Errorf("%s, %w: %w", names.Escape(b.filePath()), b.fault, report.ErrBadBook)
	}
	return nil
}

// replaceEntries replaces the entries of the book with the parsed lines of the file. The caller holds b.mu.
func (b *Book) replaceEntries(lines []bookLine, file fs.FileInfo) {
	b.lines = lines
	b.file = file
	b.sure = false
	b.blocks = map[report.Blocked]bool{}
	b.petnames = map[peer.ID]names.Petname{}
	b.fault = nil
	for i, l := range lines {
		if l.blocksUnknown && b.fault == nil {
			b.fault = &bookError{i + 1, l.problem}
		}
		switch e := l.entry.(type) {
		case report.Blocked:
			b.blocks[report.Blocked{Peer: e.Peer, ID: e.ID}] = true
		case report.Friend:
			b.petnames[e.Peer] = e.Name
		}
	}
}

// bookLookEvery is the minimum interval at which Blocked checks whether the file has changed, because Blocked
// is called for each request of another peer.
const bookLookEvery = time.Second

// Blocked reports whether a peer or a content ID is blocked; either may be empty. While the trust book can't
// be read, the last known entries apply. If a line that should block something has no valid ID, Blocked
// returns true for all peers and all content.
func (b *Book) Blocked(p peer.ID, id content.ID) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if time.Since(b.looked) > bookLookEvery {
		if err := b.reloadIfChanged(); err != nil {
			b.log.Warn("reading the trust book failed", "err", err)
		}
	}
	if b.fault != nil {
		return true
	}
	return (p != "" && b.blocks[report.Blocked{Peer: p}]) || (!id.IsZero() && b.blocks[report.Blocked{ID: id}])
}

// escapeGlob returns a pattern that matches only path.
func escapeGlob(path string) string {
	if filepath.Separator == '\\' {
		return path // filepath.Glob has no escapes on Windows, where no path contains '*' or '?'
	}
	return strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`).Replace(path)
}

// View returns the current entries. Unlike All, it returns ErrBadBook if the list of blocked peers and
// contents can't be read.
func (b *Book) View() (report.Trust, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err := b.reloadAndCheckUsable(); err != nil {
		return report.Trust{}, err
	}
	return b.currentTrust(), nil
}

// Petname returns the user's name for a peer. It is empty if there is none, or if the book can't be read.
func (b *Book) Petname(p peer.ID) names.Petname {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.reloadAndCheckUsable() != nil {
		return ""
	}
	return b.petnames[p]
}

// DisplayName returns the name of a peer for messages: its petname, or else the alias that it gives itself, or
// else its shortened ID.
func (b *Book) DisplayName(p peer.ID, alias string) string {
	return names.Escape(cmp.Or(string(b.Petname(p)), alias, names.ShortPeer(p)))
}

// All returns the entries that can be read, and the problems of the other lines.
func (b *Book) All() (report.Trust, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err := b.reloadIfChanged(); err != nil {
		return report.Trust{}, err
	}
	return b.currentTrust(), nil
}

// currentTrust returns the entries and the problems of the lines. The caller holds b.mu.
func (b *Book) currentTrust() report.Trust {
	t := linesToTrust(b.lines)
	t.Damaged, _ = filepath.Glob(escapeGlob(b.filePath()) + ".damaged-*") // the pattern is always valid
	for i, l := range b.lines {
		if l.problem != "" {
			t.Problems = append(t.Problems, (&bookError{i + 1, l.problem}).Error())
		}
	}
	if b.fault != nil && b.fault.line == 0 {
		t.Problems = append(t.Problems, b.fault.reason)
	}
	return t
}

func linesToTrust(lines []bookLine) (t report.Trust) {
	for _, l := range lines {
		switch e := l.entry.(type) {
		case report.Friend:
			t.Friends = append(t.Friends, e)
		case report.Choice:
			t.Choices = append(t.Choices, e)
		case report.Blocked:
			t.Blocks = append(t.Blocks, e)
		}
	}
	return t
}

// ParsePublisher returns the peer for a peer ID, or for a petname in the book. Its error matches names.ErrBadWho.
func (b *Book) ParsePublisher(s string) (peer.ID, error) {
	said, err := b.View()
	if err != nil {
		return "", err
	}
	return said.ParsePublisher(s)
}
