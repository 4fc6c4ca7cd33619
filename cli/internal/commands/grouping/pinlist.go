package grouping

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/spf13/cobra"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// This file has pin -, which is pin for each line of standard input.

const pinLineMax = 64 << 10 // maximum length of a line in bytes

const pinListAdvice = "pin - reads one path or name from each line; to pin a program's output, save it as a file first"

// pinFromStdin pins each line of standard input. It reports errors and continues, unless the error affects all
// remaining lines.
func pinFromStdin(con *console.Console, cmd *cobra.Command, req groups.PinRequest) error {
	list := &pinList{
		con:       con,
		req:       req,
		lines:     newListScanner(con.IO.In),
		printed:   time.Now(),
		obstacles: map[string]bool{},
		versions:  map[pinnedName]content.ID{},
	}
	err := runAsMember(con, cmd, list.pinLines)
	list.printTotals(err != nil)

	switch readErr := list.lines.Err(); {
	case errors.Is(readErr, bufio.ErrTooLong):
		return fault.Errorf(fault.Usage, "a line of standard input has more than %d bytes", pinLineMax)
	case readErr != nil:
		return fmt.Errorf("read standard input: %w", readErr)
	case err == nil && list.hasLeftOut && list.pinned == 0:
		con.RecordFailure(fault.Refused)
	}
	return err
}

// newListScanner accepts the same texts as share.DecodeText. It decodes while it reads, because a list may have millions of
// lines, and a mistaken pipe may never end.
func newListScanner(in io.Reader) *bufio.Scanner {
	lines := bufio.NewScanner(transform.NewReader(in, unicode.BOMOverride(transform.Nop)))
	lines.Buffer(nil, pinLineMax)
	lines.Split(scanTextLines)
	return lines
}

// scanTextLines is bufio.ScanLines, but refuses data with a zero byte, which no list of names has.
func scanTextLines(data []byte, atEOF bool) (int, []byte, error) {
	if bytes.IndexByte(data, 0) >= 0 {
		return 0, nil, fault.Errorf(fault.Usage, "standard input is binary data, not a list").WithHint(pinListAdvice)
	}
	return bufio.ScanLines(data, atEOF)
}

// pinList is the state of one command.
type pinList struct {
	con     *console.Console
	req     groups.PinRequest
	lines   *bufio.Scanner
	pending []string // lines that were read, and have no result yet
	isAtEnd bool

	judged     []string // the last line that dropDoubtfulLines has seen, so that a batch of one line does not stand alone
	hasLeftOut bool

	mu        sync.Mutex // guards con and the fields below while requests run
	pinned    int
	failed    int
	replaced  int                       // number of lines whose pin a later line has replaced
	printed   time.Time                 // of the last totals
	obstacles map[string]bool           // those that were printed
	versions  map[pinnedName]content.ID // with --replace: what the lines have pinned
}

type pinnedName struct{ group, lookup string }

// pinLines is called again if the daemon stops, and then begins with the pending lines.
func (l *pinList) pinLines(ctx context.Context, use *connect.Session) error {
	pin := func(ctx context.Context, line listLine) (*groups.Pinned, error) {
		return l.pinLine(ctx, use, line)
	}
	report := func(line listLine, done *groups.Pinned, err error) error {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		return l.reportResult(use, line.what, done, err)
	}

	for {
		l.readBatch()
		if len(l.pending) == 0 {
			return nil
		}
		if err := l.dropDoubtfulLines(ctx, use); err != nil {
			return err
		}

		n, err := connect.RunConcurrently(ctx, chainEqualNames(l.pending), pin, report)
		l.pending = l.pending[n:]
		if err != nil {
			return err
		}
	}
}

func (l *pinList) readBatch() {
	for len(l.pending) < connect.BatchMax && !l.isAtEnd {
		l.isAtEnd = !l.lines.Scan()
		if !l.isAtEnd && strings.TrimSpace(l.lines.Text()) != "" {
			l.pending = append(l.pending, strings.TrimSuffix(l.lines.Text(), "\r"))
		}
	}
}

// dropDoubtfulLines takes the paths that an exclusion covers out of the pending lines. It can't ask, because the answer would come
// from the list.
func (l *pinList) dropDoubtfulLines(ctx context.Context, use *connect.Session) error {
	paths := makeAbsolutePaths(slices.Concat(l.judged, l.pending))
	kept, err := l.con.DropDoubtfulPaths(ctx, share.NamedPaths{Paths: paths, Hidden: true, ListShared: use.SharedDirs})
	if err != nil {
		return err
	}

	lines := l.pending
	l.pending = nil
	for i, path := range paths[len(l.judged):] {
		if _, isKept := kept[path]; isKept {
			l.pending = append(l.pending, lines[i])
		}
	}

	l.hasLeftOut = l.hasLeftOut || len(l.pending) < len(lines)
	if len(l.pending) > 0 {
		l.judged = []string{l.pending[len(l.pending)-1]}
	}
	return nil
}

type listLine struct {
	what  string
	after chan struct{} // done of the previous line with this name; nil: there is none
	done  chan struct{} // closed when the request has ended
}

// chainEqualNames lets the order of the lines decide which path gets a name, as with one command after the other.
func chainEqualNames(whats []string) []listLine {
	lines := make([]listLine, len(whats))
	last := map[string]chan struct{}{}
	for i, what := range whats {
		name := guessPinName(what)
		lines[i] = listLine{what: what, after: last[name], done: make(chan struct{})}
		last[name] = lines[i].done
	}
	return lines
}

// guessPinName returns the lookup form of the name that a WHAT probably gets in the group.
func guessPinName(what string) string { return share.Name(filepath.Base(what)).Lookup() }

func (l *pinList) pinLine(ctx context.Context, use *connect.Session, line listLine) (*groups.Pinned, error) {
	defer close(line.done)
	if line.after != nil {
		if err := chans.Await(ctx, line.after); err != nil {
			return nil, err
		}
	}

	req, err := makePinRequest(l.req, line.what)
	if err != nil {
		return nil, err
	}

	done, untold, err := requestPin(ctx, l.con, use, req, l.printEvent)

	l.mu.Lock()
	defer l.mu.Unlock()
	warnOfDisplaced(l.con, untold)
	return done, err
}

// printEvent leaves out the progress of single lines, and prints each obstacle once, because it holds up many lines.
func (l *pinList) printEvent(e api.Event) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if c, ok := e.(*groups.Copied); ok && c.RoomMade == nil {
		obstacle := describeObstacle(c, memberNames{})
		if obstacle == "" || l.obstacles[obstacle] {
			return
		}
		l.obstacles[obstacle] = true
	}
	printPinEvent(l.con, e)
}

// reportResult prints the result of one line. It returns only errors that affect the remaining lines as well.
func (l *pinList) reportResult(use *connect.Session, what string, done *groups.Pinned, err error) (fatal error) {
	l.mu.Lock()
	defer l.mu.Unlock()

	switch {
	case err == nil:
		l.countPinned(done)
		printPinned(l.con, done, l.req.Wait)
		reportUnreadable(l.con, use, done)
	case affectsAllRequests(err):
		return err
	default:
		l.reportFailure(what, fault.Of(err))
	}

	if time.Since(l.printed) >= console.LineInterval {
		l.printTotals(false)
	}
	return nil
}

// countPinned takes an earlier line out of the count if done has made it an earlier version.
func (l *pinList) countPinned(done *groups.Pinned) {
	l.pinned++
	if !l.req.Replace {
		return
	}

	name := pinnedName{done.Group, share.Name(done.Name).Lookup()}
	replacesLine := !done.Replaced.IsZero() && done.Replaced == l.versions[name]
	hasSecondName := slices.ContainsFunc(done.Kept, func(k groups.KeptVersion) bool { return k.ID == done.Replaced })
	if replacesLine && !hasSecondName {
		l.pinned--
		l.replaced++
	}
	l.versions[name] = done.ID
}

func (l *pinList) reportFailure(what string, e *fault.Error) {
	l.failed++
	e = e.About(share.Escape(what), "")

	isFirstLine := l.pinned+l.failed == 1
	if isFirstLine && e.Code != fault.Refused {
		e = e.AddHint(pinListAdvice)
	}
	l.con.ReportError(e)
}

func (l *pinList) printTotals(isCutShort bool) {
	l.printed = time.Now()

	text := fmt.Sprintf("%d pinned", l.pinned)
	if l.replaced > 0 {
		text += fmt.Sprintf(", %d replaced by a later line", l.replaced)
	}
	if l.failed > 0 {
		text += fmt.Sprintf(", %d failed", l.failed)
	}
	if isCutShort && len(l.pending) > 0 {
		text += "; some of the remaining lines may be pinned too"
	}
	l.con.PrintNote("%s", text)
}
