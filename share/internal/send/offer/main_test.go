package offer

import (
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

func TestMain(m *testing.M) {
	testset.SpeedUp()
	m.Run()
}
