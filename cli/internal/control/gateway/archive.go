package gateway

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
)

// archiveFiles limits the number of files in one archive, because the central directory is built in memory
// and takes some 100 bytes per file.
const archiveFiles = 100_000

type archiveItem struct {
	meant share.Meant
	// under is the item's name in the archive. If it is empty, the entries of a directory are at the top
	// level of the archive.
	under string
	// only has the wanted entries of a directory.
	only pickedPaths
}

type archiveEntry struct {
	name  string
	meant share.Meant
	entry share.Entry
	time  time.Time   // zero if unknown
	deny  fs.FileMode // permissions that the original does not give to other users
}

// AnswerAll sends several files and directories as one archive with this name. Each is stored under its own
// name, and these names must differ. The request may pick some of them, or entries inside them.
func (g *Gateway) AnswerAll(w http.ResponseWriter, r *http.Request, name share.Name, all []share.Meant) {
	g.serveWithinLimit(w, r, func() error {
		picks, err := ParsePicks(r)
		if err != nil {
			return err
		}
		var contents []archiveItem
		for position, m := range all {
			item := archiveItem{meant: m, under: string(m.Name)}
			switch {
			case picks.Includes(position):
			case picks[position] == nil:
				continue
			default:
				item.only = pickedPaths{}
				if err := g.addPicksInside(r.Context(), item.only, picks[position], m, g.openOptions()); err != nil {
					return err
				}
			}
			contents = append(contents, item)
		}
		if len(contents) < len(picks) {
			return errBadPick()
		}
		return g.serveArchive(w, r, name, contents, g.openOptions())
	})
}

// serveArchive sends several items as one archive, which archiver creates while sending. A first pass without the
// file data determines the length of the archive and its ETag, which clients need to resume.
func (g *Gateway) serveArchive(w http.ResponseWriter, r *http.Request, name share.Name, contents []archiveItem, o share.OpenOptions) error {
	sum := sha256.New()
	plan := newArchiver(sum)
	files := 0
	var missing missingFiles
	for p, err := range g.archiveEntries(r, contents, o) {
		files++
		err = cmp.Or(err, r.Context().Err())
		if err == nil && files > archiveFiles {
			err = fault.Errorf(fault.Refused, "more than %d files are too many for one archive: p2pshare get has no such limit", archiveFiles)
		}
		if err == nil && p.entry.Kind != share.KindDir {
			err = g.checkAudience(r, p.meant)
		}
		if err == nil && !missing.addIfMissing(g, r, p) {
			err = plan.addWithoutData(p, sum)
		}
		if err != nil {
			return err
		}
	}
	h := w.Header()
	if missing.names != nil {
		h.Set(HeaderMissing, strconv.Itoa(len(missing.names)))
	}
	texts := g.listAddedTexts(missing)
	for _, t := range texts {
		if err := plan.addWithoutData(t.archiveEntry, sum); err != nil {
			return err
		}
	}
	if err := plan.close(); err != nil {
		return err
	}
	Seal(h, policyFile)
	tag := `"` + hex.EncodeToString(sum.Sum(nil)) + `"`
	h.Set("ETag", tag)
	if status := evaluatePreconditions(r, tag); status != 0 {
		w.WriteHeader(status)
		return nil
	}
	h.Set("Content-Type", "application/zip")
	h.Set("Content-Disposition", "attachment; "+filenameParams(r, name))
	h.Set("Accept-Ranges", "bytes")
	size := int64(plan.size)
	from := resumeOffset(r, tag, size)
	h.Set("Content-Length", strconv.FormatInt(size-from, 10))
	if from > 0 {
		h.Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", from, size-1, size))
		w.WriteHeader(http.StatusPartialContent)
	}
	if r.Method == http.MethodHead {
		return nil
	}
	buffer := bufio.NewWriterSize(&patientWriter{ResponseWriter: w}, 32<<10)
	out := newArchiver(&skipWriter{to: buffer, skip: from})
	for p, err := range g.archiveEntries(r, contents, o) {
		if err == nil && !missing.names[p.name] {
			err = g.addArchiveEntry(r, out, p, o)
		}
		if err != nil {
			panic(http.ErrAbortHandler) // abort the response, because an archive without its central directory is useless
		}
	}
	var err error
	for _, t := range texts {
		err = errors.Join(err, out.addFile(t.archiveEntry, bytes.NewReader(t.text)))
	}
	if errors.Join(err, out.close(), buffer.Flush()) != nil {
		panic(http.ErrAbortHandler)
	}
	return nil
}

// evaluatePreconditions evaluates the request's If-Match and If-None-Match headers against the ETag of the
// response. It returns the status to send instead of the archive, or 0. For files, http.ServeContent does
// this.
//
// Source: RFC 9110, section 13.2.2.
func evaluatePreconditions(r *http.Request, tag string) (status int) {
	names := func(header string, weak bool) bool {
		return slices.ContainsFunc(strings.Split(strings.Join(r.Header.Values(header), ","), ","), func(s string) bool {
			s = strings.TrimSpace(s)
			if weak {
				s = strings.TrimPrefix(s, "W/")
			}
			return s == tag || s == "*"
		})
	}
	switch {
	case len(r.Header.Values("If-Match")) > 0 && !names("If-Match", false):
		return http.StatusPreconditionFailed
	case names("If-None-Match", true):
		return http.StatusNotModified
	}
	return 0
}

// resumeOffset returns the offset from which a client resumes a download, or 0. It supports only ranges that
// extend to the end; for others the client gets the whole archive, which HTTP allows.
func resumeOffset(r *http.Request, tag string, length int64) int64 {
	header, ok := strings.CutPrefix(r.Header.Get("Range"), "bytes=")
	if same := r.Header.Get("If-Range"); !ok || (same != "" && same != tag) {
		return 0
	}
	first, rest, _ := strings.Cut(header, "-")
	from, err := strconv.ParseInt(strings.TrimSpace(first), 10, 64)
	if err != nil || rest != "" || from < 0 || from >= length {
		return 0
	}
	return from
}

func (g *Gateway) archiveEntries(r *http.Request, contents []archiveItem, o share.OpenOptions) iter.Seq2[archiveEntry, error] {
	return func(yield func(archiveEntry, error) bool) {
		for _, c := range contents {
			if !g.yieldItemEntries(r, c, o, yield) {
				return
			}
		}
	}
}

func (g *Gateway) yieldItemEntries(r *http.Request, c archiveItem, o share.OpenOptions, yield func(archiveEntry, error) bool) (more bool) {
	m := c.meant
	timeOf, end := g.cfg.Library.FetchTimes(r.Context(), m)
	defer end()
	modeOf, endModes := g.cfg.Library.Modes(r.Context(), m)
	defer endModes()
	if m.Kind != share.KindDir {
		size, err := g.contentSize(r, m, o)
		return yield(archiveEntry{c.under, m, share.Entry{Kind: m.Kind, ID: m.ID, Size: size}, timeOf(""), fs.ModePerm &^ modeOf("")}, err) && err == nil
	}
	if c.under != "" && !yield(archiveEntry{name: c.under, entry: share.Entry{Kind: share.KindDir}, time: timeOf("")}, nil) {
		return false
	}
	for e, err := range g.cfg.Library.ReadMeant(r.Context(), m, o) {
		if err == nil && !c.only.includes(e.Path) {
			continue
		}
		inside := relativeTo(m.Path, e.Path)
		if c.under != "" {
			inside = c.under + "/" + inside
		}
		if !yield(archiveEntry{inside, m.Within(e), e, timeOf(e.Path), fs.ModePerm &^ modeOf(e.Path)}, err) || err != nil {
			return false
		}
	}
	return true
}

func (g *Gateway) contentSize(r *http.Request, m share.Meant, o share.OpenOptions) (int64, error) {
	if m.Size >= 0 {
		return m.Size, nil
	}
	file, err := g.cfg.Library.OpenMeant(r.Context(), m, o)
	if err != nil {
		return 0, err
	}
	return file.Size(), file.Close()
}

func (g *Gateway) addArchiveEntry(r *http.Request, out *archiver, p archiveEntry, o share.OpenOptions) error {
	if p.entry.Kind == share.KindDir {
		return out.addEntry(p, nil)
	}
	from, err := g.cfg.Library.OpenMeant(r.Context(), p.meant, o)
	if err != nil {
		return err
	}
	defer from.Close()
	if from.Size() != p.entry.Size {
		return io.ErrUnexpectedEOF
	}
	err = out.addFile(p, from)
	if err == nil && g.cfg.Packed != nil {
		g.cfg.Packed(p.name, p.entry)
	}
	return err
}
