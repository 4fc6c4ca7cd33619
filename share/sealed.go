package share

import (
	"context"
	"io"
	"os"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/internal/lookup/reader"
	"github.com/p2pshare/p2pshare/share/internal/shares/sealing"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/seal"
)

// Names of the files in a sealed directory; see package seal.
const (
	SealedKeys = reader.SealedKeys
	SealedData = reader.SealedData
)

// MeantOf returns a Meant for the entry of a group's index, which may be sealed, so that it can be opened
// without Look.
func MeantOf(e Indexed) Meant { return reader.ResolvedFromIndex(e) }

// SealPath encrypts the file or directory at path, and writes the sealed data to w. If l shares the directory, SealPath leaves
// out the same files as that share. Otherwise it leaves out the files that Library.Add leaves out by default. The fields Made and
// Readers of the head are not set. The result problems lists the first files that can't be read, and count is the number of all
// unreadable files. The argument progress may be nil.
//
// If w is a file, SealPath first checks the free space on its disk. It returns ErrNoSpace if there is too
// little, ErrModified if a file changes or disappears in the meantime, and ErrNotShareable for special files.
func SealPath(ctx context.Context, l *Library, path string, w io.Writer, progress func(report.Progress)) (h seal.Head, problems []report.Problem, count int64, err error) {
	return SealPathHidden(ctx, l, path, false, w, progress)
}

// SealPathHidden is SealPath. With includeHidden, it also seals hidden files that l does not share.
//
// It is for p2pshare itself, and may change.
func SealPathHidden(ctx context.Context, l *Library, path string, includeHidden bool, w io.Writer, progress func(report.Progress)) (h seal.Head, problems []report.Problem, count int64, err error) {
	h, left, err := sealing.SealAsShared(ctx, l.catalog, path, sealing.Selection{Hidden: includeHidden}, w, progress)
	if err != nil {
		return h, nil, 0, err
	}
	return h, left.First, left.Count, nil
}

// SealForPin is like SealPathHidden, but one bad file fails alone. It begins again if a file changes, so w must be io.Discard or an
// empty file. It leaves out the entries of a directory that keep changing, and those that are restricted and not for all of the
// readers. This peer may read everything.
//
// It is for p2pshare itself, and may change.
func (l *Library) SealForPin(ctx context.Context, path string, includeHidden bool, readers []peer.ID, w io.Writer, progress func(report.Progress)) (h seal.Head, problems []report.Problem, count int64, err error) {
	err = callIfOpen(l, func() error {
		chosen, err := sealing.Selection{Hidden: includeHidden}.AddOptionsOfShare(l.catalog, path)
		if err != nil {
			return err
		}
		chosen.Check, err = l.newReaderCheck(ctx, path, readers)
		if err != nil {
			return err
		}
		head, left, err := sealing.SealWithRetries(ctx, path, chosen, w, progress)
		if err == nil {
			h = head
			problems = left.First
			count = left.Count
		}
		return err
	})
	return h, problems, count, err
}

// newReaderCheck returns nil if the readers may get all that is at path.
func (l *Library) newReaderCheck(ctx context.Context, path string, readers []peer.ID) (func(local string, isDir bool) error, error) {
	others := slices.DeleteFunc(slices.Clone(readers), func(p peer.ID) bool { return p == l.node.ID() })
	info, err := os.Stat(path)
	if err != nil || !info.IsDir() || len(others) == 0 {
		return nil, err
	}
	return l.adder.NewReaderCheck(ctx, path, Scope{}.LimitTo(others...))
}
