package access

import (
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
)

// IsForAnybody reports whether a content is meant for anybody on this machine who knows its ID, such as another user. That person
// is on the local network, but is no contact, and has neither a code nor a network key. told is the scope that a source has
// reported, or nil.
func (ru *Rules) IsForAnybody(id content.ID, told *report.Scope) (bool, error) {
	if ru.Node.InClosedNetwork() {
		return false, nil
	}

	stranger := ru.NeighborAsker("").ByID()
	found, err := ru.Catalog.FilesOf([]content.ID{id})
	if err != nil {
		return false, err
	}
	if slices.ContainsFunc(ru.DropWithheld(found[id], stranger).Shares, ru.isRecordForAnybody) {
		return true, nil
	}

	isReplica, err := ru.Catalog.Replicas.HasContent(id)
	switch {
	case err != nil:
		return false, err
	case isReplica:
		return ru.MayReadReplica(id, stranger), nil
	case len(found[id].Shares) > 0:
		return false, nil
	}

	scope, err := ru.KnownScope(id, told)
	return scope != nil && scope.To == "", err
}

func (ru *Rules) isRecordForAnybody(r catalog.Record) bool {
	isShareOrPin := r.Stage != catalog.StageSynced && (r.Owner.IsZero() || r.IsForPin())
	return isShareOrPin && r.Scope.To == "" && !r.IsOnHold() && !r.Term.HasExpired(ru.Terms.Now().Now)
}
