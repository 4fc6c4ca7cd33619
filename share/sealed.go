package share

import (
	"context"
	"io"
	"os"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/internal/add/backup"
	"github.com/p2pshare/p2pshare/share/internal/add/sealing"
	"github.com/p2pshare/p2pshare/share/internal/lookup/reader"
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

// SealForPin encrypts the file or directory at path, and writes the sealed data to w. It begins again if a file changes, so w must
// be io.Discard or an empty file. The fields Made and Readers of the head are not set. progress may be nil.
//
// It leaves out the same files as a share of the directory, or as Library.Add by default. It also leaves out the entries that are
// restricted and not for all of the readers. This peer may read everything. b, which may be nil, says what stands in for the files
// that can't be read, and gets those that are found busy. problems lists the first files that the version does not have as they
// are, and count is the number of all.
func (l *Library) SealForPin(ctx context.Context, path string, includeHidden bool, readers []peer.ID, b *Backup, w io.Writer, progress func(report.Progress)) (h seal.Head, problems []report.Problem, count int64, err error) {
	err = callIfOpen(l, func() error {
		if err := l.mounts.Check(path); err != nil {
			return err
		}

		chosen, err := sealing.Selection{Hidden: includeHidden}.AddOptionsOfShare(l.access, path)
		if err != nil {
			return err
		}
		chosen.Check, err = l.newReaderCheck(ctx, path, readers)
		if err != nil {
			return err
		}
		head, left, err := sealing.SealForPin(ctx, l.adder.Backups, (*backup.Options)(b), path, chosen, w, progress)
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
