// Package sealing encrypts files and directories of this machine. It leaves out the same files as a share of the directory: see
// package disk. Packages seal and packs have the formats.
//
// [Seal] (sealing.go) writes one encrypted file for a sealed offer. A [Version] (version.go) is the next version of a sealed pin: it
// reads the changed files (run.go), decides which packs stay (reuse.go), and is remembered in record.go. [Stages] (stages.go) keeps
// it for the members. Both ways walk a directory with walk.go.
package sealing

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/add"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/exclusion"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/seal"
)

// Selection says which entries of a directory are sealed.
type Selection struct {
	Hidden  bool
	Exclude []string
	// Rules has the exclusions of the user's shares.
	Rules exclusion.Rules
	// Check, if set, returns an error for an entry that must be left out as a problem.
	Check func(local string, isDir bool) error
	// Tally, if set, is increased by the sealed files, and by the entries that were left out.
	Tally *report.Tally
}

// AddOptionsOfShare returns s with the exclusions of the user's shares, and with the hidden files if the share of path has them.
func (s Selection) AddOptionsOfShare(rules *access.Rules, path string) (Selection, error) {
	c := rules.Catalog
	c.ReadSpellings(path)
	shared, _, err := c.ByPath(c.PathOfShare(path))
	if err != nil {
		return s, err
	}
	how, _ := add.OptionsOf(shared)
	s.Hidden = s.Hidden || how.Hidden

	s.Rules, err = exclusion.Find(c, exclusion.Query{Dir: path, HasEnded: rules.Terms.Now().HasEnded})
	return s, err
}

// SealAsShared is like Seal, but leaves out what the user's shares exclude.
func SealAsShared(ctx context.Context, rules *access.Rules, path string, chosen Selection, w io.Writer, progress func(report.Progress)) (seal.Head, *report.Problems, error) {
	chosen, err := chosen.AddOptionsOfShare(rules, path)
	if err != nil {
		return seal.Head{}, nil, err
	}
	return Seal(ctx, path, chosen, w, progress)
}

// Seal encrypts the file or directory at path, and writes the sealed data to w. The name in the returned head
// is that of path, and Made and Readers are not set. Files of a directory that can't be read are left out and
// reported as problems. The argument progress may be nil.
//
// If w is a file, Seal first checks the free space on its disk. It returns ErrNoSpace if there is too little,
// ErrModified if a file changes or disappears in the meantime, and ErrNotShareable for special files.
func Seal(ctx context.Context, path string, chosen Selection, w io.Writer, progress func(report.Progress)) (seal.Head, *report.Problems, error) {
	o := &offerJob{job: newJob(ctx, progress), path: path, chosen: chosen, w: w, walked: map[names.Path]disk.WalkEntry{}}
	head, err := o.describePath(path, o.sealFile, o.sealDir)

	if chosen.Tally != nil {
		chosen.Tally.Files += o.files
		chosen.Tally.Of += o.files + o.problems.Count
	}
	return head, &o.problems, err
}

// offerJob seals one item of an offer.
type offerJob struct {
	*job
	path   string
	chosen Selection
	w      io.Writer

	files  int64
	walked map[names.Path]disk.WalkEntry
}

// beginProgressAndCheckSpace is called when the total size of the files is known.
func (o *offerJob) beginProgressAndCheckSpace(size int64) error {
	o.meter.Begin(report.PhaseHashing, size)
	if f, ok := o.w.(*os.File); ok {
		return disk.CheckSpace(f, seal.SealedSize(size))
	}
	return nil
}

func (o *offerJob) sealFile(info fs.FileInfo) (seal.Head, error) {
	o.files++
	f, err := osfile.Open(o.path)
	if err != nil {
		return seal.Head{}, err
	}
	defer f.Close()

	if err := o.beginProgressAndCheckSpace(info.Size()); err != nil {
		return seal.Head{}, err
	}
	head, err := seal.WriteFile(o.w, info.Size(), o.newReader(f, info))
	head.Original = names.OriginalFile(info)
	return head, err
}

func (o *offerJob) sealDir(info fs.FileInfo) (seal.Head, error) {
	root, err := os.OpenRoot(o.path)
	if err != nil {
		return seal.Head{}, err
	}
	defer root.Close()

	walk, err := o.newDirWalk(root, info, o.chosen, func(e disk.WalkEntry) bool { return o.addFile(root, e) })
	if err != nil {
		return seal.Head{}, err
	}
	if err := walk.Walk(o.ctx); err != nil {
		return seal.Head{}, err
	}

	var total int64
	for _, e := range walk.entries {
		total += e.Size
	}
	if err := o.beginProgressAndCheckSpace(total); err != nil {
		return seal.Head{}, err
	}

	slices.SortFunc(walk.entries, func(a, b names.Entry) int { return cmp.Compare(a.Path, b.Path) })
	attrs := encodeAttrs(completeAttrs(walk.attrs, walk.entries, walk.Links))
	head, err := seal.WriteDir(o.w, walk.entries, attrs, func(p names.Path) (io.ReadCloser, error) { return o.openWalked(root, o.walked[p]) })
	head.Original = names.Original{Attrs: content.Root(attrs), Hidden: o.chosen.Hidden}
	return head, err
}

// addFile reports whether a file of a directory can be sealed as it is.
func (o *offerJob) addFile(root *os.Root, e disk.WalkEntry) bool {
	f, err := root.Open(e.Local)
	f.Close() // it may be nil
	if err == nil && o.chosen.Check != nil {
		err = o.chosen.Check(e.Local, false)
	}
	if err != nil {
		o.problems.Add(report.ProblemOf(e.Local, err))
		return false
	}

	o.walked[e.Path] = e
	o.files++
	return true
}

func (o *offerJob) openWalked(root *os.Root, e disk.WalkEntry) (io.ReadCloser, error) {
	f, err := root.Open(e.Local)
	if errors.Is(err, fs.ErrNotExist) {
		err = seal.ErrChanged
	}
	if err != nil {
		return nil, err
	}
	return o.newReader(f, e.Info), nil
}

// unchangedReader reads a file, and returns ErrChanged at its end if the file was modified since info was read.
type unchangedReader struct {
	meteredReader
	file *os.File
	info fs.FileInfo
}

func (o *offerJob) newReader(f *os.File, info fs.FileInfo) unchangedReader {
	return unchangedReader{meteredReader{o.job, f}, f, info}
}

func (r unchangedReader) Close() error { return r.file.Close() }

func (r unchangedReader) Read(p []byte) (int, error) {
	n, err := r.meteredReader.Read(p)
	if errors.Is(err, io.EOF) {
		now, statErr := r.file.Stat()
		if statErr != nil || now.Size() != r.info.Size() || !now.ModTime().Equal(r.info.ModTime()) {
			return n, seal.ErrChanged
		}
	}
	return n, err
}
