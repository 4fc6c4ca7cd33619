package replicas

import (
	"context"
	"errors"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// The replica of a directory may also have lists with the times and modes of its files. They are the parts that its listing
// does not name. Other members may lack them, so a missing list never makes a replica damaged or unproven.

// AddAttrs adds such a list to a replica; see Library.HoldAttrs of package share.
func (s *Store) AddAttrs(ctx context.Context, dir, attrs content.ID, o Options) (report.Held, error) {
	leave, err := s.lockReplica(ctx, dir)
	if err != nil {
		return report.Held{}, err
	}
	defer leave()
	held, complete, err := s.Get(dir)
	switch {
	case err != nil || held.Adopted: // a share has its own list
		return held, err
	case !complete:
		return held, report.ErrNotHeld
	}
	stored, there, err := s.Catalog.Replicas.GetStored(attrs)
	switch {
	case err != nil:
		return held, err
	case there:
		return held, s.Catalog.Replicas.AddParts(dir, []catalog.Part{{ID: attrs, PartRecord: catalog.PartRecord{Size: stored.Size}}})
	}
	return s.fetchReplica(ctx, dir, attrs, o)
}

func (h *replicaDownload) downloadAttrs(ctx context.Context) error {
	f, err := h.downloadToIncompleteDir(ctx, h.attrs, &spaceReservation{replicaDownload: h, max: listing.SizeMax})
	if err != nil {
		return err
	}
	return h.commitFiles([]catalog.HashedFile{f}, func(*catalog.ReplicaRecord) {})
}

// selectAttrs returns those of the given parts of a replica that are lists of times and modes. It returns none if the
// listing is damaged.
func (s *Store) selectAttrs(ctx context.Context, dir content.ID, parts ...content.ID) map[content.ID]bool {
	unlisted := map[content.ID]bool{}
	for _, id := range parts {
		unlisted[id] = true
	}
	delete(unlisted, dir)
	stored, there, _ := s.Catalog.Replicas.GetStored(dir)
	if len(unlisted) == 0 || !there {
		return nil
	}
	f, err := osfile.Open(s.storedFilePath(dir))
	if err != nil {
		return nil
	}
	defer f.Close()
	if id, _, err := disk.Hash(ctx, f, stored.Size, false, func(int) {}); err != nil || id != dir {
		return nil
	}
	for e, err := range listing.NewFile(f, stored.Size).Entries() {
		if err != nil {
			return nil
		}
		delete(unlisted, e.ID)
	}
	return unlisted
}

// dropAttrs removes a list that can't be repaired.
func (s *Store) dropAttrs(dir, attrs content.ID) error {
	removed, _, err := s.removeFileBatch(dir, attrs, nil)
	return errors.Join(err, s.Catalog.Replicas.ForgetRemoved(removed))
}
