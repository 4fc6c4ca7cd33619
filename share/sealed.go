package share

import (
	"context"
	"io"
	"os"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/internal/add"
	"github.com/p2pshare/p2pshare/share/internal/reader"
	"github.com/p2pshare/p2pshare/share/internal/sealing"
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
	return l.sealSelection(ctx, path, sealing.Selection{Hidden: includeHidden}, w, progress)
}

// CheckSealReaders returns ErrRefused if SealPathHidden would seal an entry of the directory at path that is restricted, and not
// for all of these readers. This peer may read everything.
//
// It is for p2pshare itself, and may change.
func (l *Library) CheckSealReaders(ctx context.Context, path string, includeHidden bool, readers []peer.ID) error {
	return callIfOpen(l, func() error { return l.checkSealReaders(ctx, path, includeHidden, readers) })
}

func (l *Library) checkSealReaders(ctx context.Context, path string, includeHidden bool, readers []peer.ID) error {
	others := slices.DeleteFunc(slices.Clone(readers), func(p peer.ID) bool { return p == l.node.ID() })
	info, err := os.Stat(path)
	if err != nil || !info.IsDir() || len(others) == 0 {
		return err
	}
	old, _, err := l.catalog.ByPath(path)
	if err != nil {
		return err
	}
	how, _ := add.OptionsOf(old)
	return l.adder.CheckSealable(ctx, path, add.Options{Hidden: includeHidden || how.Hidden, Exclude: how.Exclude, Scope: Scope{}.LimitTo(others...)})
}

// sealSelection completes chosen with the options with which path is shared, and seals path.
func (l *Library) sealSelection(ctx context.Context, path string, chosen sealing.Selection, w io.Writer, progress func(report.Progress)) (h seal.Head, problems []report.Problem, count int64, err error) {
	old, _, err := l.catalog.ByPath(path)
	if err != nil {
		return h, nil, 0, err
	}
	how, _ := add.OptionsOf(old)
	chosen.Hidden, chosen.Exclude = chosen.Hidden || how.Hidden, how.Exclude
	h, left, err := sealing.Seal(ctx, path, chosen, w, progress)
	if err != nil {
		return h, nil, 0, err
	}
	return h, left.First, left.Count, nil
}
