package main

import (
	"crypto/sha256"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

func TestOnlyTheSlowSubtestIsNamed(t *testing.T) {
	testset.Slow(t)
	t.Setenv("TESTLOG_SAMPLE", "yes")
	var named []string
	err := judgeTest(os.Args[0], "TestSample", quickMax, func(test string, _ time.Duration) { named = append(named, test) })
	if got := strings.Join(named, " "); err != nil || got != "TestSample/computes" {
		t.Errorf("judgeTest names %q, %v, want only the subtest that computes", got, err)
	}
}

func TestSample(t *testing.T) {
	if os.Getenv("TESTLOG_SAMPLE") == "" {
		t.Skip("only as a child process")
	}
	t.Run("idles", func(*testing.T) {})
	t.Run("computes", func(*testing.T) {
		var sum [sha256.Size]byte
		for range 20_000_000 { // a second or more on any processor
			sum = sha256.Sum256(sum[:])
		}
	})
}
