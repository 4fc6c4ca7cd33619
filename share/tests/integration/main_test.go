// Package integration tests the packages below share/internal with whole peers. The name of each file begins with the
// package that it tests.
//
// These tests can't be beside the unit tests of their package: Go would compile everything between that package and
// package share once more for them.
package integration

import (
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

func TestMain(m *testing.M) {
	testset.SpeedUp()
	m.Run()
}
