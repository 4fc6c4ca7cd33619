package webfile

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"time"

	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// A mirror that is busy or has a temporary failure is asked again later, while the download continues with
// other sources. The delay doubles each time, unless the mirror specifies one.
const (
	mirrorPause    = 3 * time.Second
	mirrorPauseMax = time.Minute
	// TriesMax is the maximum number of consecutive failures, which take about a minute and a half. A busy
	// mirror is retried for up to busyMax instead.
	TriesMax = 6
	// busyMax is how long a mirror may be busy and send nothing.
	busyMax = 10 * time.Minute
	// mirrorDials is the maximum number of failures of a mirror that has never answered.
	mirrorDials = 3
)

// mirrorFailures are the consecutive failures of a mirror since its last data.
type mirrorFailures struct {
	answered bool
	count    int
	since    time.Time
	until    time.Time // time of the next attempt
}

// RemainingPause returns the time until the server may be asked again.
func (f *File) RemainingPause() time.Duration {
	f.turn <- struct{}{}
	defer func() { <-f.turn }()
	return max(0, time.Until(f.failures.until))
}

// requestWithRetries calls try(), which sends a request and reports whether any data arrived. If the connection broke,
// it repeats the call once. It returns ErrPaused if the mirror should be asked again later. The caller holds
// f.turn.
func (f *File) requestWithRetries(ctx context.Context, try func() (gotData bool, err error)) error {
	if time.Until(f.failures.until) > 0 {
		return ErrPaused
	}
	for {
		moved, err := try()
		if moved {
			f.failures = mirrorFailures{answered: true}
		}
		var by handlerError
		switch {
		case err == nil:
			return nil
		case errors.As(err, &by):
			return by.error
		case ctx.Err() != nil && context.Cause(ctx) != ErrStalled:
			return ctx.Err()
		}
		pause, final := f.failures.recordFailure(err, time.Now(), f.Pause)
		if final != nil {
			return final
		}
		if pause > 0 {
			f.reportPause(err, pause)
			return ErrPaused
		}
	}
}

// recordFailure records a failure. It returns the time until the next attempt, or an error if the mirror should no
// longer be used. firstPause is the delay after the first failure.
func (f *mirrorFailures) recordFailure(err error, now time.Time, firstPause time.Duration) (pause time.Duration, final error) {
	kind, after := classifyFailure(err)
	f.count++
	if f.count == 1 {
		f.since = now
	}
	f.answered = f.answered || errors.As(err, new(*statusError))
	tries := TriesMax
	if !f.answered {
		tries = mirrorDials
	}
	switch {
	case kind == failurePermanent:
		return 0, err
	case (kind == failureBroken || kind == failureExpired) && f.count == 1 && f.answered:
		return 0, nil
	case kind == failureExpired:
		return 0, err
	case kind != failureBusy && f.count >= tries:
		return 0, fmt.Errorf("%w, %d times in a row", err, f.count)
	}
	pause = after
	if pause == 0 {
		pause = min(firstPause<<min(f.count-1, 10), mirrorPauseMax)
	}
	if left := busyMax - now.Sub(f.since); pause > left {
		return 0, fmt.Errorf("%w; it accepts new requests in %s", err, pauseText(pause))
	}
	f.until = now.Add(pause + rand.N(pause/4+1)) // spread the retries of many clients
	return pause, nil
}

type failureKind int

const (
	failurePermanent failureKind = iota
	failureBusy                  // too many requests
	failureBroken                // the connection broke or was refused
	failureExpired               // the address that the mirror redirected to has expired
	failureTemporary             // any other temporary failure
)

// classifyFailure returns the kind of a failure and the delay that the mirror has asked for, if any.
func classifyFailure(err error) (kind failureKind, after time.Duration) {
	var status *statusError
	var dns *net.DNSError
	var timeout net.Error
	switch {
	case errors.As(err, &status):
		return status.failureKind(), status.after
	case errors.As(err, new(*report.CorruptError)), errors.Is(err, errPrivateAddress), errors.As(err, new(tls.AlertError)):
		return failurePermanent, 0
	case errors.As(err, &dns):
		if dns.IsNotFound {
			return failurePermanent, 0
		}
		return failureTemporary, 0
	case errors.Is(err, ErrStalled), errors.As(err, &timeout) && timeout.Timeout():
		return failureTemporary, 0
	case errors.As(err, new(*net.OpError)), errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return failureBroken, 0
	}
	return failurePermanent, 0
}

func (e *statusError) failureKind() failureKind {
	switch c := e.code; {
	case c == http.StatusTooManyRequests, c == http.StatusServiceUnavailable:
		return failureBusy
	case c == http.StatusRequestTimeout, c == http.StatusTooEarly, c == http.StatusInternalServerError,
		c == http.StatusBadGateway, c == http.StatusGatewayTimeout, c >= 520 && c <= 530: // 520 to 530 are used by Cloudflare
		return failureTemporary
	case e.redirected && (c == http.StatusBadRequest || c == http.StatusUnauthorized || c == http.StatusForbidden ||
		c == http.StatusNotFound || c == http.StatusGone):
		return failureExpired // signed URLs expire
	}
	return failurePermanent
}

// retryAfter returns the delay from the Retry-After header, which has seconds or a time by the server's clock
// (RFC 9110, section 10.2.3). It returns 0 if there is no such header.
func retryAfter(h http.Header, now time.Time) time.Duration {
	text := h.Get("Retry-After")
	if seconds, err := strconv.ParseUint(text, 10, 32); err == nil {
		return max(time.Duration(seconds)*time.Second, time.Second)
	}
	at, err := http.ParseTime(text)
	if err != nil {
		return 0
	}
	if date, err := http.ParseTime(h.Get("Date")); err == nil {
		now = date
	}
	return max(at.Sub(now), time.Second)
}

func (f *File) reportPause(err error, pause time.Duration) {
	if f.Notify == nil {
		return
	}
	if kind, _ := classifyFailure(err); kind == failureBusy {
		f.Notify(fmt.Sprintf("mirror %s is busy; next attempt in %s", f.DisplayURL(), pauseText(pause)))
		return
	}
	f.Notify(fmt.Sprintf("mirror %s failed; next attempt in %s: %s", f.DisplayURL(), pauseText(pause), names.Escape(AddCertOrDNSHint(err).Error())))
}

func pauseText(d time.Duration) string {
	if d < 2*time.Minute {
		return fmt.Sprintf("%d s", int(d.Round(time.Second)/time.Second))
	}
	return fmt.Sprintf("%d min", int(d.Round(time.Minute)/time.Minute))
}

// DisplayURL returns the mirror's URL for messages. It shortens long URLs, which are usually signed.
func (f *File) DisplayURL() string { return names.EscapeCut(f.url, 200) }
