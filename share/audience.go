package share

import (
	"context"

	"github.com/p2pshare/p2pshare/share/internal/add"
)

// AudienceOptions are the options of Library.ChangeAudience. The fields are as in AddOptions.
type AudienceOptions struct {
	Scope       Scope
	Area        Area
	WarnMessage func(Message)
}

// ChangeAudience sets who may download the share of an absolute path. Unlike Add, it reads no file, so the share keeps its files,
// their versions and its other options. A directory only loses the entries that are restricted to fewer people than its new
// audience, with a warning.
//
// It returns ErrNotShared, and ErrRefused for a download, whose audience its publisher chooses.
func (l *Library) ChangeAudience(ctx context.Context, path string, o AudienceOptions) (Share, error) {
	defer l.areas.ScheduleSettling(o.Area)
	return runUntilClose(ctx, l, func(ctx context.Context) (Share, error) {
		return l.adder.ChangeAudience(ctx, l.readPath(path), add.Options{Scope: o.Scope, Area: o.Area, WarnMessage: o.WarnMessage})
	})
}
