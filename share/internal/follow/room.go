package follow

import (
	"context"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/placing"
)

// listWanted implements placing.Archive.Wanted.
func (u *Update) listWanted() placing.Contents {
	wanted := placing.Contents{}
	for _, t := range u.Targets {
		wanted[t.Entry.ID] = t.Entry.Size
	}
	return wanted
}

// findRoom prepares a download that does not fit. It takes back the old versions that the publisher has returned to, and then lets
// others give way.
func (u *Update) findRoom(ctx context.Context) error {
	if len(u.Targets) == 0 || u.MeasureLack(u.SumTargets()) <= 0 {
		return nil
	}
	paths := map[content.ID]string{}
	for at, file := range u.Find(ctx, u.listWanted()) {
		paths[file.Record.ID] = at
	}
	if err := u.RestoreOld(ctx, paths); err != nil || len(u.Targets) == 0 {
		return err
	}
	u.MakeRoom(u.SumTargets(), 0)
	return nil
}
