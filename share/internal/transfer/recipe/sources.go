package recipe

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	// attemptsMax is how many times the search of one file may fail without progress, for example because a peer is busy.
	attemptsMax = 16
	// falseGroupsMax is the number of wrongly assembled groups after which a peer is no longer asked for recipes.
	falseGroupsMax = 3
	// A peer is too slow if this peer has waited for its answers slowAfter longer than they take at the lowest upload limit.
	slowAfter = 20 * time.Second
	// sizeAnswerMax is how long another peer may take to say that it has the content.
	sizeAnswerMax = 5 * time.Second
	// dialWaitMax is how long to wait for another device of a synced folder, if those asked are still downloading the file.
	dialWaitMax = 5 * time.Second
)

var (
	errFalseRecipes = errors.New("too many recipes were false")
	errOffline      = errors.New("the device is offline")
	errTooSlow      = errors.New("the device is too slow")
)

// searchWithAnyPeer searches with one peer after the other until all groups were tried, beginning with first. If all peers
// with recipes fail, the ordinary download gets the missing groups.
func (s *search) searchWithAnyPeer(ctx context.Context, first fetch.Source) {
	var failed []fetch.Source
	wasRefused := false
	for attempts := 0; attempts < attemptsMax && ctx.Err() == nil; {
		live, more, changed := s.Sources.Current()
		peers := slices.DeleteFunc(append([]fetch.Source{first}, live...), func(source fetch.Source) bool {
			return slices.Contains(failed, source) || !s.Sources.HasRecipes(source, s.ID)
		})
		if len(peers) == 0 && more && !slices.ContainsFunc(live, isOnNetwork) { // the last peer is being dialled again
			chans.Await(ctx, changed)
			continue
		}
		expectsDevice := len(peers) == 0 && more && wasRefused && s.Sources.IsPrivate()
		if expectsDevice {
			select {
			case <-changed:
				attempts++
				continue
			case <-time.After(dialWaitMax):
			case <-ctx.Done():
			}
		}
		if len(peers) == 0 {
			return
		}
		peer := peers[0].(*fetch.Remote)
		hadGroups := s.have.Count()
		hadIndex := s.old.index != nil
		err := s.searchWithPeer(ctx, peer, s.searchAllGroups)
		advanced := s.have.Count() > hadGroups || (!hadIndex && s.old.index != nil)
		if err == nil || s.saveErr != nil || ctx.Err() != nil {
			return
		}
		wasRefused = wasRefused || errors.Is(err, fetch.ErrAnswered)
		switch err = s.explainFailure(ctx, peer, err); {
		case errors.Is(err, fetch.ErrBusy) && !slices.ContainsFunc(peers, func(other fetch.Source) bool { return other != peers[0] }):
			s.Sources.AwaitBusy(ctx, peer, err)
		case isAboutAnswers(err) || err == errOffline || !advanced:
			failed = append(failed, peer)
		default: // a peer resets a stream that was idle during a long copy, so open another one
		}
		if !advanced {
			attempts++
		}
	}
}

func isOnNetwork(s fetch.Source) bool { return s.Via() != report.ViaLocal }

// isAboutAnswers reports whether err concerns what a peer has answered, and not the connection to it.
func isAboutAnswers(err error) bool {
	return slices.ContainsFunc([]error{errFalseRecipes, errTooSlow, wire.ErrMalformed, report.ErrCorrupt, fetch.ErrAnswered, fetch.ErrBusy, fetch.ErrNotHeld},
		func(target error) bool { return errors.Is(err, target) })
}

// explainFailure asks a peer on its data stream why the stream for recipes has broken. A peer that is about to stop says that it is
// busy. One that does not answer is dropped, so that the download waits for its return.
func (s *search) explainFailure(ctx context.Context, peer *fetch.Remote, failure error) error {
	if isAboutAnswers(failure) {
		return failure
	}
	_, err := peer.Size(ctx, s.ID)
	switch {
	case errors.Is(err, fetch.ErrBusy):
		return err
	case err == nil || isAboutAnswers(err) || ctx.Err() != nil:
		return failure
	}
	s.Sources.Drop(peer, err)
	return errOffline
}

func (s *search) searchWithPeer(ctx context.Context, peer *fetch.Remote, fn func(context.Context) error) error {
	if peer.IsDistant() {
		s.Budget.setSpeed(lineSlow) // no chunk group can arrive within the time that fastRate allows
	}
	if s.exchange != nil && s.exchange.peer.Peer() != peer.Peer() {
		s.falseGroups = 0
	}
	s.exchange = &exchange{peer: peer, budget: s.Budget, id: s.ID, size: s.Outboard.Size(), checkPace: func(stream *fetch.RecipeStream) error {
		return s.checkPace(ctx, peer, stream)
	}}
	defer s.exchange.close()
	err := fn(ctx)
	if errors.Is(err, wire.ErrMalformed) {
		s.Sources.ReportFalseRecipe(peer, s.ID, err.Error())
	}
	return err
}

// checkPace returns errTooSlow the first time that a peer is too slow, if another peer has the content. Otherwise one peer
// could delay a download that has fast sources.
func (s *search) checkPace(ctx context.Context, peer *fetch.Remote, stream *fetch.RecipeStream) error {
	if s.foundSlow || stream.Waited < slowAfter+time.Duration(stream.Received/fetch.LimitMin)*time.Second {
		return nil
	}
	s.foundSlow = true
	ctx, cancel := context.WithTimeout(ctx, sizeAnswerMax)
	defer cancel()
	live, _, _ := s.Sources.Current()
	for _, other := range live {
		if other == fetch.Source(peer) {
			continue
		}
		if _, err := other.Size(ctx, s.ID); err == nil {
			return errTooSlow
		}
	}
	return nil
}
