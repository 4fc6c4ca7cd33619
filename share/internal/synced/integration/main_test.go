// Package integration tests synced folders with whole peers. Start with the type device in devices_test.go.
//
// These tests can't be beside the unit tests of package synced: Go would compile package share once more for them.
package integration

import (
	"flag"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

func TestMain(m *testing.M) {
	testset.SpeedUp()
	flag.Set("test.parallel", "16") // each edit waits for watch.Quiet
	m.Run()
}
