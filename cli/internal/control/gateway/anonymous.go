package gateway

import (
	"context"
	"errors"
	"net/http"

	"github.com/p2pshare/p2pshare/share"
)

type refuseKey struct{}

var errNeedsLogin = errors.New("restricted content needs a login or the token")

// AsAnonymous marks a request that has neither a login nor the token. It gets only content that is for anybody.
// For all other content, the gateway calls refuse to answer it.
func AsAnonymous(r *http.Request, refuse func(http.ResponseWriter)) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), refuseKey{}, refuse))
}

// findRefusal returns the argument of AsAnonymous, or nil for other requests.
func findRefusal(r *http.Request) func(http.ResponseWriter) {
	refuse, _ := r.Context().Value(refuseKey{}).(func(http.ResponseWriter))
	return refuse
}

// checkAudience returns errNeedsLogin if an anonymous request must not get m.
func (g *Gateway) checkAudience(r *http.Request, m share.Meant) error {
	if findRefusal(r) != nil && g.isRestricted(m) {
		return errNeedsLogin
	}
	return nil
}

// checkExists returns the reason why a file can't be opened. Look also returns an ID that no peer has, and a login would not help then.
func (g *Gateway) checkExists(r *http.Request, m share.Meant, o share.OpenOptions) error {
	if m.Kind == share.KindDir {
		return nil
	}

	opened, err := g.cfg.Library.OpenMeant(r.Context(), m, o)
	if err != nil {
		return err
	}
	return opened.Close()
}

// isRestricted is also true after an error.
func (g *Gateway) isRestricted(m share.Meant) bool {
	isForAnybody, err := g.cfg.Library.IsForAnybody(m)
	return !isForAnybody || err != nil
}
