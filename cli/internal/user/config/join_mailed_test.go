package config

import (
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/node"
)

func TestJoinLineSurvivesAMail(t *testing.T) {
	t.Parallel()
	key := node.NewNetworkKey().Reveal()
	j, err := ParseJoin("> Echo ‘[2001:db8::1]:4001’\r\n> " + key + " | P2pshare config set bootstrap –")
	if err != nil || j.Key.Reveal() != key || !slices.Equal(j.Bootstrap, []string{"[2001:db8::1]:4001"}) {
		t.Errorf("ParseJoin = %+v, %v", j, err)
	}
}
