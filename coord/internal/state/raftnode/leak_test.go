package raftnode

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

func TestMain(m *testing.M) {
	testset.SpeedUp()
	goleak.VerifyTestMain(m)
}
