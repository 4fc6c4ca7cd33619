package offers

import (
	"errors"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
)

func TestCodeIsDoubtedOnlyIfANetworkHasAnsweredWithoutASender(t *testing.T) {
	withoutIPFS := &share.UnaskedError{Absent: node.Absent{IPFS: true}}
	for name, row := range map[string]struct {
		err         error
		searchesDHT bool
		want        string
	}{
		"another network answers": {withoutIPFS, true, checkCodeHint + "\n" + fault.IPFSRemedy},
		"no network answers":      {withoutIPFS, false, fault.IPFSRemedy},
		"the sender was seen":     {errors.Join(withoutIPFS, report.ErrSenderSeen), true, fault.IPFSRemedy},
	} {
		if got := doubtCode(row.err, fault.Of(row.err), row.searchesDHT).Hint; got != row.want {
			t.Errorf("%s: the hint is %q, want %q", name, got, row.want)
		}
	}
}
