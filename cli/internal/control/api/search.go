package api

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"github.com/p2pshare/p2pshare/share"
)

// timeoutHeader has the seconds after which the client gives up. A search without a result continues until shortly
// before that time.
const timeoutHeader = "P2pshare-Timeout"

// verdictTime is how long before a timeout a search ends, so that the client learns why nothing was found.
const verdictTime = 2 * time.Second

func setTimeoutHeader(r *http.Request) {
	if end, ok := r.Context().Value(ownEndKey{}).(time.Time); ok && !end.IsZero() {
		r.Header.Set(timeoutHeader, strconv.FormatFloat(time.Until(end).Seconds(), 'f', 3, 64))
	}
}

// applyTimeoutHeader returns r with the search deadline that its client has asked for.
func applyTimeoutHeader(r *http.Request) *http.Request {
	seconds, err := strconv.ParseFloat(r.Header.Get(timeoutHeader), 64)
	if err != nil || !(seconds > 0 && seconds <= TimeoutMax.Seconds()) {
		return r
	}
	return r.WithContext(withSearchTime(r.Context(), time.Duration(seconds*float64(time.Second))))
}

func withSearchTime(ctx context.Context, timeout time.Duration) context.Context {
	return share.WithSearchDeadline(ctx, time.Now().Add(timeout-min(timeout/3, verdictTime)))
}

// watchedHeader says that a person waits for the answer in a terminal.
const watchedHeader = "P2pshare-Watched"

type watchedKey struct{}

// WithWatcher returns a context for a Client whose downloads a person waits for; see share.WithWatcher.
func WithWatcher(ctx context.Context) context.Context {
	return context.WithValue(ctx, watchedKey{}, true)
}

func setWatchedHeader(r *http.Request) {
	if r.Context().Value(watchedKey{}) != nil {
		r.Header.Set(watchedHeader, "1")
	}
}

func applyWatchedHeader(r *http.Request) *http.Request {
	if r.Header.Get(watchedHeader) == "" {
		return r
	}
	return r.WithContext(share.WithWatcher(r.Context()))
}

// Obstacle is a reason why fewer people can reach this peer than its settings allow.
type Obstacle struct {
	Local   bool   `json:"local,omitempty"`  // true: it cuts this peer off from the local network; false: from other networks
	Message string `json:"message"`          // what is in the way; one line without control characters
	Remedy  string `json:"remedy,omitempty"` // what the user can do; left out: wait

	Key    string       `json:"key,omitempty"`    // key of Message and Remedy, for programs that show their own messages
	Values share.Values `json:"values,omitempty"` // the numbers and names for the text of Key
}

// KeyOnlyLoopback is the key of the obstacle that only programs on this machine can connect to this peer.
const KeyOnlyLoopback = "doctor.only_loopback"

// KeyClosed is the key of the obstacle that only members of a closed network find this peer.
const KeyClosed = "reach.closed"

// KeyMostHomes is the key of the obstacle that a code works only if the receiver's router allows a direct connection.
const KeyMostHomes = "reach.most_homes"

// KeyViaBootstrap is the key of the obstacle that devices on other networks must have joined this peer's bootstrap peer.
const KeyViaBootstrap = "reach.via_bootstrap"

// SameObstacle reports whether a and b tell the user the same.
func SameObstacle(a, b Obstacle) bool { return a.Message == b.Message }
