package control

import (
	"cmp"
	"math"
	"net/http"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/share"
)

// LimitsRequest is the body of POST /limits. Limits that are left out stay the same.
type LimitsRequest struct {
	MaxUp    *int64 `json:"max_up,omitempty"`    // bytes per second for uploads, at least 16384; 0: no limit
	MaxDown  *int64 `json:"max_down,omitempty"`  // bytes per second for downloads, at least 16384; 0: no limit
	CacheMax *int64 `json:"cache_max,omitempty"` // bytes for the cache of files that were opened without saving them, at least 64 MiB; 0: 2 GiB
}

// Limits has the limits for transfers and for disk space.
type Limits struct {
	MaxUp    int64 `json:"max_up"`    // bytes per second for uploads; 0: no limit
	MaxDown  int64 `json:"max_down"`  // bytes per second for downloads; 0: no limit
	CacheMax int64 `json:"cache_max"` // bytes for the cache of files that were opened without saving them
	StoreMax int64 `json:"store_max"` // bytes for replicas, for all groups together; POST /groups/set changes the part for one group
}

func (*Limits) Event() string { return "limits" }

// Kept is the disk space that this peer uses in addition to the user's files.
type Kept struct {
	Store    int64 `json:"store"`     // bytes of replicas for groups, including incomplete ones
	StoreMax int64 `json:"store_max"` // bytes that this peer offers for replicas, for all groups together
	Cache    int64 `json:"cache"`     // bytes in the cache of files that were opened without saving them
	CacheMax int64 `json:"cache_max"` // maximum bytes in the cache

	StoreProblem string `json:"store_problem,omitempty"` // reason why the groups ignore the replicas on this peer at the moment, for example a disk that is not mounted; one line
}

// changeLimits answers POST /limits.
func (s *SettingsServer) changeLimits(_ *http.Request, req LimitsRequest) (api.Event, error) {
	if err := checkRateLimits(req.MaxUp, req.MaxDown); err != nil {
		return nil, err
	}
	if n := req.CacheMax; n != nil && *n != 0 && *n < share.CacheMaxMin {
		return nil, fault.Errorf(fault.Usage, "the cache size of %d bytes is too small: use at least %d bytes, or 0 for the default", *n, share.CacheMaxMin)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	up, down := s.library.Limits()
	up, down = *cmp.Or(req.MaxUp, &up), *cmp.Or(req.MaxDown, &down)
	s.library.SetLimits(up, down)
	if req.CacheMax != nil {
		s.library.SetCacheMax(*req.CacheMax)
	}
	kept, err := measureStorage(s.library, s.coord)
	return &Limits{MaxUp: up, MaxDown: down, CacheMax: kept.CacheMax, StoreMax: kept.StoreMax}, err
}

// rateMax is the highest rate that config.toml can have.
const rateMax = math.MaxInt64 / 2

func checkRateLimits(rates ...*int64) error {
	for _, rate := range rates {
		if rate != nil && *rate != 0 && *rate < share.LimitMin {
			return fault.Errorf(fault.Usage, "the rate limit %s/s is too low: use at least %s/s, or 0 for no limit", SizeText(*rate), SizeText(share.LimitMin)).
				WithKey("error.low_limit", share.Values{"least_bytes": share.LimitMin})
		}
		if rate != nil && *rate > rateMax {
			return fault.Errorf(fault.Usage, "the rate limit of %d bytes a second is too high: use 0 for no limit", *rate).WithKey("error.high_limit", nil)
		}
	}
	return nil
}

// measureStorage returns the disk space of the replicas and the cache. c may be nil.
func measureStorage(library *share.Library, c *coord.Coord) (Kept, error) {
	cache, err := library.CacheUsage()
	store := library.Usage()
	k := Kept{Store: store.Used, Cache: cache.Used, CacheMax: cache.Max}
	if store.NotMounted != nil {
		k.StoreProblem = fault.Of(store.NotMounted).Message
	}
	if c != nil {
		k.StoreMax = c.Capacity()
	}
	return k, err
}
