package e2e

import (
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

func TestPageMaySendRequestsWhileLeaving(t *testing.T) {
	opened := []string{"http://127.0.0.1:1", "http://127.0.0.1:2"}
	for _, c := range []struct {
		page, address string
		may           bool
	}{
		{"http://127.0.0.1:1/", "http://127.0.0.1:1/api/v1/shares?", true},
		{"http://127.0.0.1:2/#code", "http://127.0.0.1:2/file", true},
		{"http://127.0.0.1:2/", "data:image/png;base64,", true},
		{"http://127.0.0.1:2/", "http://127.0.0.1:1/api/v1/shares", false},
		{"http://127.0.0.1:1/", "http://127.0.0.1:3/", false},
		{"http://127.0.0.1:3/", "http://127.0.0.1:3/", false},
		{"http://127.0.0.1:1/", "http://127.0.0.1:1@example.org/", false},
	} {
		if got := lab.MayRequest(opened, c.page, c.address); got != c.may {
			t.Errorf("MayRequest(%s, %s) = %v, want %v", c.page, c.address, got, c.may)
		}
	}
}
