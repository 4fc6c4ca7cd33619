package control

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
)

// TestManyPathsAreFewRequests checks that the peer accepts each request, no matter how long the paths are.
func TestManyPathsAreFewRequests(t *testing.T) {
	for _, test := range []struct {
		paths, length, want int
	}{{1, 10, 1}, {2_000, 30, 3}, {50_000, 30, 51}, {2_000, 4_000, 63}} {
		req := AddManyRequest{Watch: true}
		for i := range test.paths {
			req.Paths = append(req.Paths, fmt.Sprintf("/%0*d\x01", test.length, i))
		}
		var all []string
		parts := req.splitIntoParts()
		for _, p := range parts {
			all = append(all, p.Paths...)
			if body, err := api.Encode(p); err != nil || len(body) > api.BodyMax || len(p.Paths) > AddManyMax || !p.Watch {
				t.Errorf("a request has %d bytes and %d paths, watch %v, %v", len(body), len(p.Paths), p.Watch, err)
			}
		}
		if len(parts) != test.want || !slices.Equal(all, req.Paths) {
			t.Errorf("%d paths of %d bytes: %d requests with %d of them, want %d", test.paths, test.length, len(parts), len(all), test.want)
		}
	}
	if long := (AddManyRequest{Paths: []string{strings.Repeat("\x01", 4096), "b"}}).splitIntoParts(); len(long) != 1 && len(long) != 2 {
		t.Errorf("%d requests", len(long))
	}
}
