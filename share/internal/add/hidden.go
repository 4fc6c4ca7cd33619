package add

import (
	"context"
	"errors"
	"os"
	"path"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// FindHidden returns a hidden entry that Record would include with q.Hidden, or "". It reads no files. If entriesMax is not 0, it
// gives up after that many entries, and isCut is then true.
func (ad *Adder) FindHidden(ctx context.Context, q Request, entriesMax int) (found string, isCut bool, _ error) {
	q.Hidden = true
	t, previous, err := ad.newOwnedTask(q)
	if err != nil {
		return "", false, err
	}
	f := ad.newFilter(&t, dataDirGuard{})
	if err := f.loadExclusions(previous); err != nil {
		return "", false, err
	}

	walkCtx, stop := context.WithCancel(ctx)
	defer stop()

	count := 0
	err = f.walkQuietly(walkCtx, func(w *disk.Walker) {
		w.Inherited.NoteIncluded = func(local string, _ bool) {
			count++
			switch {
			case walkCtx.Err() != nil:
			case isHiddenEntry(w.Root, local):
				found = local
				stop()
			case count == entriesMax:
				isCut = true
				stop()
			}
		}
	})

	if errors.Is(err, context.Canceled) {
		err = ctx.Err()
	}
	return found, isCut, err
}

func isHiddenEntry(root *os.Root, local string) bool {
	if path.Base(local)[0] == '.' {
		return true
	}
	info, err := disk.LstatIn(root, local)
	return err == nil && osfile.IsHidden(info)
}
