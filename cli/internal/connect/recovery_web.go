package connect

import (
	"context"
	"io"
	"slices"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/share"
)

// restoreSealed implements control.Config.RestoreSealed. The temporary peer has a console of its own, which prints and logs
// nothing. Its data directory is inside this peer's, which can't be shared.
func (st settingsStore) restoreSealed(ctx context.Context, req groups.SealedRestore, send func(api.Event)) (failed []groups.NotRestored, err error) {
	streams := st.con.IO
	streams.Out = io.Discard
	streams.Err = io.Discard
	silent := console.New(streams)
	silent.Version = st.con.Version

	foundAny := false
	restore := Recovery{Phrase: req.Phrase, Links: req.Links, Dir: req.Dir, Scratch: st.Home}
	restore.Report = func(err error) { failed = append(failed, groups.NotRestored{Error: fault.Of(err)}) }
	restore.FromGroup = func(ctx context.Context, use *Session, k coord.Known, dir string) error {
		all, unopened := use.ListSealed(ctx, k)
		if req.Pin != "" {
			all = slices.DeleteFunc(all, func(p share.Indexed) bool { return p.Sealed.Pin != req.Pin })
		}
		if len(all) == 0 {
			return unopened
		}
		foundAny = true
		if unopened != nil && req.Pin == "" {
			restore.Report(unopened)
		}
		for _, p := range all {
			done, err := use.getBeside(ctx, RequestSealed(p, dir, req.At), send)
			switch {
			case ctx.Err() != nil:
				return ctx.Err()
			case err != nil:
				failed = append(failed, groups.NotRestored{Name: p.Name, Error: fault.Of(err)})
			default:
				send(done)
			}
		}
		return nil
	}
	err = restore.Run(ctx, silent, st.Settings)
	isOfOtherPhrase := err == nil && !foundAny && len(failed) == 0
	if isOfOtherPhrase {
		err = fault.Errorf(fault.NotFound, "this recovery phrase opens no pin of that name").WithKey("restore.other_phrase", nil)
	}
	return failed, err
}

// getBeside continues an interrupted restore. If other content is in the way, it saves under a numbered name, because the web
// interface can't ask for another folder without the phrase.
func (use *Session) getBeside(ctx context.Context, req jobs.GetRequest, send func(api.Event)) (*api.Done, error) {
	done, err := use.Get(ctx, req, nil, send)
	switch {
	case err != nil:
		req.Target = fault.Of(err).Beside
	case done.Edited.Count > 0:
		req.Target = share.FreeBeside(done.Path)
	}

	if req.Target == "" {
		return done, err
	}
	return use.Get(ctx, req, nil, send)
}
