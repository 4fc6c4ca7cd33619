package activity

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/internal/system/jsonlog"
	"github.com/p2pshare/p2pshare/share/report"
)

// FileName is a file of JSON lines that only its owner can read: a header, and then a line for each new or changed row.
// When the file has doubled, it is rewritten with one line for each row that is within the limits.
const FileName = "activity.jsonl"

const (
	version = 1
	// rowsMax and rowBytesMax apply separately to the rows that strangers can cause (see isUnasked), so that these
	// can't displace what the user has sent and received.
	rowsMax     = 2000
	rowBytesMax = 2 << 20
	growthMin   = 256 << 10 // bytes that may be appended to a short file before it is rewritten
	fileMax     = 64 << 20  // bytes; a longer file is damaged
	pausesMax   = 100
	removalsMax = 1000
)

type header struct {
	V        int       `json:"v"`
	RowBytes int64     `json:"row_bytes,omitempty"` // length of the rows when the file was last rewritten
	Cleared  time.Time `json:"cleared,omitzero"`
	Pauses   []pause   `json:"pauses,omitempty"` // oldest first

	// Removed has the rows of synced folders that the user has removed, oldest first. Such rows are not in the file.
	Removed []removal `json:"removed,omitempty"`
}

type removal struct {
	ID string    `json:"id"`
	At time.Time `json:"at"`
}

// pause is a period in which the list was off.
type pause struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to,omitzero"` // zero: the list is still off
}

func (h header) isPaused() bool { return len(h.Pauses) > 0 && h.Pauses[len(h.Pauses)-1].To.IsZero() }

// withPause begins or ends a pause. If there are too many, it joins the oldest two, which hides more and never less.
func (h header) withPause(paused bool, now time.Time) header {
	h.Pauses = slices.Clone(h.Pauses)
	switch {
	case paused == h.isPaused():
	case paused:
		h.Pauses = append(h.Pauses, pause{From: now})
	default:
		h.Pauses[len(h.Pauses)-1].To = now
	}
	if len(h.Pauses) > pausesMax {
		h.Pauses[1].From = h.Pauses[0].From
		h.Pauses = h.Pauses[1:]
	}
	return h
}

type line struct {
	report.Activity
	Adds bool `json:"adds,omitempty"` // see List.Add

	length int // of the encoded row in bytes, or somewhat more
}

func (l *List) loadHeader() error {
	f, err := osfile.Open(l.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	err = json.NewDecoder(io.LimitReader(f, fileMax)).Decode(&l.header)
	f.Close()
	if err != nil || l.header.V != version {
		_, err = l.loadRows() // sets the file aside
	}
	return err
}

func (l *List) loadRows() ([]report.Activity, error) {
	first, lines, intact, err := l.readLines()
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	if h := (header{}); json.Unmarshal(first, &h) != nil || h.V != version {
		l.header, intact = l.newClearedHeader(), false // the periods that the user wanted to hide are unknown
	}
	rows := selectNewest(mergeLines(lines))
	if intact {
		return rows, nil
	}
	if err := osfile.SetAside(l.path); err != nil {
		return nil, err
	}
	return rows, l.replaceFile(l.header, rows)
}

func (l *List) file() jsonlog.File { return jsonlog.File{Name: l.path} }

var errFileTooLong = errors.New("the file is too long")

// readLines returns the first line and the valid ones after it, and reports whether there are no others.
func (l *List) readLines() (first []byte, lines []line, intact bool, err error) {
	read := 0
	invalid := 0
	_, err = l.file().Read(fileMax, func(text []byte) error {
		read += len(text)
		switch next := (line{length: len(text)}); {
		case read > fileMax:
			return errFileTooLong
		case first == nil:
			first = bytes.Clone(text)
		case json.Unmarshal(text, &next) == nil && next.ID != "":
			lines = append(lines, next)
		default:
			invalid++
		}
		return nil
	})
	if err == errFileTooLong || err == jsonlog.ErrLineTooLong {
		return first, lines, false, nil
	}
	info, statErr := os.Stat(l.path)
	isCutOff := statErr == nil && info.Size() > int64(read) // the row may have had a message that is stored nowhere else
	return first, lines, invalid == 0 && !isCutOff, err
}

// mergeLines returns one line for each ID, in the order of their last changes. It overwrites its argument.
func mergeLines(lines []line) []line {
	latest := map[string]*line{}
	for i := range lines {
		next := &lines[i]
		if old := latest[next.ID]; old != nil {
			if !next.Adds && outlasts(old.Activity, next.Activity) {
				continue
			}
			if next.Adds {
				next.addEarlier(old)
			}
		}
		latest[next.ID] = next
	}
	var merged []line
	for i := range lines {
		if latest[lines[i].ID] == &lines[i] {
			merged = append(merged, lines[i])
		}
	}
	return merged
}

// outlasts reports whether the row old stays in place of a later attempt, because that does not take back files that have arrived.
func outlasts(old, next report.Activity) bool {
	switch {
	case next.Outcome == report.OutcomeDone, next.Tally.Files > old.Tally.Files:
		return false
	case old.Outcome == report.OutcomePartial:
		return old.Tally.Files > 0 && next.Tally.Files == 0
	}
	return old.Outcome == report.OutcomeDone
}

// mergeUploadOutcomes returns a peer's last report about this version of the share, unless it has had all of it before.
func mergeUploadOutcomes(old, sum report.Activity) report.ActivityOutcome {
	if sum.Peer == "" {
		return guessOutcome(sum)
	}
	staysTrue := old.Outcome == report.OutcomeDone || sum.Outcome == report.OutcomeUnconfirmed
	if staysTrue && old.Size == sum.Size {
		return old.Outcome
	}
	return sum.Outcome
}

func (n *line) addEarlier(old *line) {
	if n.Action == report.ActivityUpload {
		n.Bytes += old.Bytes
		n.FromOthers += old.FromOthers
		n.Outcome = mergeUploadOutcomes(old.Activity, n.Activity)
		return
	}
	n.Count += old.Count
	n.Size += old.Size
	if len(old.Items)+len(n.Items) > report.OfferItemsShown {
		n.Items = nil
		n.length = 0
	}
	n.Items = append(old.Items, n.Items...)
	n.length = old.length + n.length
}

// selectNewest returns the rows that are within the limits, the last one first.
func selectNewest(lines []line) (rows []report.Activity) {
	var unasked, others struct{ rows, bytes int }
	for _, next := range slices.Backward(lines) {
		used := &others
		if isUnasked(next.Activity) {
			used = &unasked
		}
		used.rows++
		used.bytes += next.length
		if used.rows <= rowsMax && used.bytes <= rowBytesMax {
			rows = append(rows, next.Activity)
		}
	}
	return rows
}

// appendLine waits for the disk only if the row has a message, which may be stored nowhere else. So a power cut can lose
// the other rows of the last seconds.
func (l *List) appendLine(next line) error {
	if !l.isAppendable() {
		rows, err := l.loadRows()
		if err != nil {
			return err
		}
		if err := l.replaceFile(l.header, rows); err != nil {
			return err
		}
	}
	info, err := os.Stat(l.path)
	if err != nil {
		return err
	}
	add := l.file().AppendUnsynced
	if next.Text != "" {
		add = l.file().Append
	}
	_, err = add(info.Size(), func(out io.Writer) error { return json.NewEncoder(out).Encode(next) })
	return err
}

// isAppendable reports whether the file ends with a whole line, and has not grown too long.
func (l *List) isAppendable() bool {
	f, err := osfile.Open(l.path)
	if err != nil {
		return false
	}
	defer f.Close()
	var last [1]byte
	at, err := f.Seek(-1, io.SeekEnd)
	if err == nil {
		_, err = f.Read(last[:])
	}
	return err == nil && last[0] == '\n' && at < 2*l.header.RowBytes+growthMin
}

// replaceFile writes the rows, which have the order of List.Rows. A crash leaves either the old or the new file.
func (l *List) replaceFile(h header, rows []report.Activity) error {
	var body bytes.Buffer
	for _, a := range slices.Backward(rows) {
		if err := json.NewEncoder(&body).Encode(a); err != nil {
			return err
		}
	}
	h.V = version
	h.RowBytes = int64(body.Len())
	_, err := l.file().Rewrite(func(out io.Writer) error {
		err := json.NewEncoder(out).Encode(h)
		body.WriteTo(out)
		return err
	})
	if err == nil {
		l.header = h
	}
	return err
}

func (l *List) removeDamagedCopies() error {
	dir := filepath.Dir(l.path)
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), FileName+osfile.DamagedMark) {
			err = errors.Join(err, os.Remove(filepath.Join(dir, e.Name())))
		}
	}
	return err
}
