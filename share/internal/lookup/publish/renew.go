package publish

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/names"
)

// Renew signs this peer's manifests again where necessary. The new signature makes a share the newest one of
// its name. So if there are newer shares of the same name, Renew then signs their manifests again as well,
// and the newest share stays the newest.
func (pb *Publisher) Renew(ctx context.Context) error {
	for r, err := range pb.Catalog.Shares() {
		if err != nil {
			return err
		}
		if ctx.Err() != nil {
			return nil
		}
		if !r.Own || !needsRenewal(r, time.Now()) {
			continue
		}

		current, ok, err := pb.Catalog.Share(r.Key)
		if err != nil {
			return err
		}
		if !ok || !needsRenewal(current, time.Now()) {
			continue // it was renewed together with another share of the same name
		}

		if err := pb.renewNamesakes(r.Name, func(s catalog.Record) bool { return s.Seq >= r.Seq }); err != nil {
			return err
		}
	}
	return nil
}

// RenewNewerNamesakes is called when the share old has got a new signature, so that the newest share of its name stays the newest.
func (pb *Publisher) RenewNewerNamesakes(old catalog.Record) error {
	return pb.renewNamesakes(old.Name, func(s catalog.Record) bool { return s.Key != old.Key && s.Seq > old.Seq })
}

// renewNamesakes signs the chosen ones of the user's shares with a name again, the oldest first.
func (pb *Publisher) renewNamesakes(name names.Name, isChosen func(catalog.Record) bool) error {
	same, err := pb.Catalog.ByName(name.Digest())
	if err != nil {
		return err
	}
	same = slices.DeleteFunc(same, func(s catalog.Record) bool { return !s.Own || !isChosen(s) })
	slices.SortFunc(same, func(a, b catalog.Record) int { return cmp.Compare(a.Seq, b.Seq) })
	for _, s := range same {
		if err := pb.renewManifest(s); err != nil {
			return err
		}
	}
	return nil
}

// needsRenewal reports whether the manifest of r has less than half of its lifetime left, or would be refused
// by other peers.
func needsRenewal(r catalog.Record, now time.Time) bool {
	return r.Expires.Sub(now) <= manifest.Life/2 || !isAcceptedSeq(r.Seq, now)
}

// renewManifest signs a new manifest for a share that was published before. It reads the share again after it has
// locked the name, because the share's scope may just have changed.
func (pb *Publisher) renewManifest(s catalog.Record) error {
	defer pb.LockName(s.Name.Digest())()
	now, ok, err := pb.Catalog.Share(s.Key)
	if err != nil || !ok {
		return err
	}

	if err := pb.signWithNextSeq(&now); err != nil {
		return err
	}
	return pb.Catalog.Update(now)
}
