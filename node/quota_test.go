package node

import (
	"testing"

	"github.com/p2pshare/p2pshare/node/internal/reach/capacity"
	"github.com/prometheus/client_golang/prometheus"
)

func TestOnlyARelayHasPlacesAndItsPlanLimitsThem(t *testing.T) {
	plan := capacity.Plan(1000)
	q := quota{limits: limitsForPlan(plan)}
	if got := q.countPlaces(); got != nil {
		t.Errorf("places without a relay = %+v, want nil", got)
	}

	q.createRelay(mockHosts(t, "/ip4/10.0.0.1/tcp/4001")[0], RelayConfig{}, prometheus.NewRegistry())
	defer q.closeRelay()
	want := Places{Total: plan.Places()}
	if got := q.countPlaces(); got == nil || *got != want {
		t.Errorf("places = %+v, want %+v", got, want)
	}
}
