package control

import (
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// The end of a name can look like the beginning of an ID.
func TestUnpinRemovesWhatIsNamed(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	o := startOffice(t)
	client := o.client[o.ann]
	names := func() (all string) {
		for p, err := range client.Pins(t.Context(), nil) {
			if err != nil {
				t.Fatal(err)
			}
			all += p.Name + " "
		}
		return all
	}
	const likeCode = "4821-guitar-river-lamp"
	for _, name := range []string{"backup", "backup#20240115", likeCode} {
		o.ann.add(t, name, []byte(name))
		must(client.Pin(t.Context(), groups.PinRequest{What: name, Literal: true}, func(api.Event) {}))(t)
	}
	for what, want := range map[string]fault.Code{"backup#00000000": fault.NotFound, "@home/backup": fault.NotFound} {
		if _, err := client.Unpin(t.Context(), groups.PinRequest{What: what}); fault.Of(err) == nil || fault.Of(err).Code != want {
			t.Errorf("unpin %s: %v", what, err)
		}
	}
	must(client.Unpin(t.Context(), groups.PinRequest{What: "backup#20240115"}))(t)
	must(client.Unpin(t.Context(), groups.PinRequest{What: likeCode}))(t)
	_, owner := newOwner(t)
	_, pin := o.writePlan(t, o.ann, owner)
	sealed := must(pin(false, nil, func(api.Event) {}))(t)
	must(client.Unpin(t.Context(), groups.PinRequest{What: "plan.txt#" + sealed.Sealed.ID.Hex()[:8]}))(t)
	if left := names(); left != "backup " {
		t.Errorf("these pins are left: %s", left)
	}
}
