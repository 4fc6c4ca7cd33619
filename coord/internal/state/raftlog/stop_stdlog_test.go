package raftlog

import (
	"log"
	"os"
	"testing"
)

// stderr is the first value of os.Stderr, which go test -json replaces later.
var stderr = os.Stderr

func TestStandardLogIsUnchanged(t *testing.T) {
	if log.Writer() != stderr || log.Flags() != log.LstdFlags || log.Prefix() != "" {
		t.Errorf("log writes to %T with the flags %d and the prefix %q, want os.Stderr and the standard ones", log.Writer(), log.Flags(), log.Prefix())
	}
}
