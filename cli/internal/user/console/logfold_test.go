package console

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// An error that occurs three times a second must produce only a few log lines per hour, with the number of
// repetitions.
func TestLogFoldsRepeatedLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		log := slog.New(newRepeatFoldingHandler(slog.NewTextHandler(&out, nil))).With("group", "office")
		total := 0
		hours := testset.Count(4, 24, 24)
		for i := range hours * 3600 * 3 {
			log.Warn("a member can't be reached", "peer", "12D3KooA", "err", fmt.Errorf("dial 10.0.0.1:%d: refused", i))
			total++
			time.Sleep(time.Second / 3)
		}
		if n := strings.Count(out.String(), "\n"); n > hours*25 {
			t.Errorf("%d lines in %d hours, want at most 25 an hour", n, hours)
		}
		time.Sleep(time.Hour)
		log.Info("it is over")
		unfolded := strings.Count(out.String(), "can't be reached")
		for line := range strings.Lines(out.String()) {
			var times int
			if _, after, found := strings.Cut(line, " times="); found {
				fmt.Sscan(after, &times)
				total -= times
				unfolded--
			}
		}
		if total != unfolded {
			t.Errorf("%d single lines and %d repetitions were logged, want %d in all", unfolded, total, unfolded+total)
		}
		if lines := strings.Split(strings.TrimSpace(out.String()), "\n"); !strings.Contains(lines[len(lines)-1], "it is over") || !strings.Contains(lines[len(lines)-2], "times=") {
			t.Errorf("the log ends with %q, want how often it came, and the news", lines[len(lines)-2:])
		}
	})
}

func TestLogKeepsDifferentLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		log := slog.New(newRepeatFoldingHandler(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug})))
		for _, peer := range []string{"A", "B"} {
			for range 3 {
				log.With("peer", peer).Warn("silent", "err", errors.New("refused"))
				log.Debug("asked")
			}
		}
		log.Error("silent", "peer", "A")
		if silent, asked := strings.Count(out.String(), "silent"), strings.Count(out.String(), "asked"); silent != 3 || asked != 6 {
			t.Errorf("%d and %d lines, want 3 and 6:\n%s", silent, asked, &out)
		}
		out.Reset()
		for range 100 { // the neighbor leaves and returns
			log.Info("neighbor joined", "peer", "A")
		}
		if n := strings.Count(out.String(), "\n"); n != foldInfoAfter {
			t.Errorf("%d lines of news that come again, want %d", n, foldInfoAfter)
		}
		out.Reset()
		for i := range 5000 { // each line is different
			log.Warn("can't be verified", "id", strings.Repeat("x", i))
		}
		if n := strings.Count(out.String(), "\n"); n > foldVariants+1 {
			t.Errorf("%d lines of one message, want at most %d", n, foldVariants+1)
		}
	})
}
