package access

import (
	"path/filepath"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// If the user restricts an entry of a shared directory, package add publishes a version without it. That is impossible for a
// download, which another peer has signed, and for a pin, whose group wants this very version. So these directories keep their
// listing, and the entry is withheld from each request. Only the members of the pin's group still get it.

// EndsLater reports whether a share that ends at until, or never if that is zero, outlasts a restriction.
func EndsLater(until time.Time, restriction report.Scope) bool {
	return Exceeds(report.Bounds{Until: until}, report.Bounds{Until: restriction.Bounds.Until})
}

// HasFixedListing reports whether r is a directory of which this peer can't publish another version.
func HasFixedListing(r catalog.Record) bool {
	isDownload := r.Stage == catalog.StageLive && !r.Own
	return r.Kind == names.KindDir && (isDownload || r.IsForPin())
}

// AudienceOfDir returns the people who can get a directory that this peer has with the given scope. A directory for this peer
// alone is passed on by an offer or a link, and so goes to whoever has the code or the link.
func (ru *Rules) AudienceOfDir(scope report.Scope) report.Scope {
	if ru.IsPrivate(scope) {
		return report.Scope{Unlisted: true, ByLink: true}
	}
	return scope
}

// Widens reports whether the directory dir would give an entry with this restriction to more people, or for longer. The limits of a
// private or pinned download do not count, because this device's user has not stated them.
func (ru *Rules) Widens(dir report.Share, restriction report.Scope) bool {
	if ru.IsPrivate(restriction) || restriction.ByID {
		return false
	}
	return ru.AudienceOfDir(dir.Scope).Wider(restriction) || EndsLater(dir.Term.Until, restriction)
}

// DropWithheld returns found without the files that their directories must not give to the asker.
func (ru *Rules) DropWithheld(found catalog.Holders, from Asker) catalog.Holders {
	if !slices.ContainsFunc(found.Shares, mayWithhold) {
		return found
	}

	return found.Without(func(r catalog.Record, f catalog.File) bool {
		if r.Stage == catalog.StageSynced {
			return ru.Synced(r.Path, from.ID) && ru.SyncExcludes(r.Path, f.Path) // strangers must not cause reading
		}
		return ru.isWithheld(r, f) && !ru.copiesPin(r, from)
	})
}

// mayWithhold reports whether some files of a share may be for fewer people than the share itself.
func mayWithhold(r catalog.Record) bool {
	return r.Stage == catalog.StageSynced || r.IsForPin() || HasFixedListing(r)
}

// isWithheld reports whether a file is restricted beyond its directory. After an error it is.
func (ru *Rules) isWithheld(dir catalog.Record, f catalog.File) bool {
	if dir.IsForPin() && ru.isRestrictedSincePin(dir) {
		return true
	}
	if !HasFixedListing(dir) {
		return false
	}
	if f.ID == dir.ID {
		return ru.HasRestrictedShare(dir)
	}
	return ru.isRestrictedEntry(dir, f.Path)
}

// isRestrictedSincePin reports whether the user has added the path of a pin for fewer people. After an error it is true.
func (ru *Rules) isRestrictedSincePin(pin catalog.Record) bool {
	restriction, err := ru.restrictionAt(pin.Path)
	return err != nil || (restriction != nil && ru.Widens(pin.Share, *restriction))
}

// WithholdsEntry reports whether the directory dir gives one of its entries to no asker, except for the members of a group.
func (ru *Rules) WithholdsEntry(dir catalog.Record, e names.Entry) bool {
	return HasFixedListing(dir) && ru.isRestrictedEntry(dir, filepath.Join(dir.Path, filepath.FromSlash(string(e.Path))))
}

// isRestrictedEntry is isRestrictedInside, but true after an error.
func (ru *Rules) isRestrictedEntry(dir catalog.Record, path string) bool {
	isRestricted, err := ru.isRestrictedInside(dir, path)
	return isRestricted || err != nil
}

// WithholdsListing reports whether the asker must not learn what the directory r contains, because that would lead to a
// restricted entry.
func (ru *Rules) WithholdsListing(r catalog.Record, from Asker) bool {
	return HasFixedListing(r) && ru.HasRestrictedShare(r) && !ru.copiesPin(r, from)
}

// HasRestrictedShare reports whether the user shares an entry of dir with fewer people than dir, or for a shorter time.
func (ru *Rules) HasRestrictedShare(dir catalog.Record) bool {
	inside, err := ru.Catalog.SharesInside(dir.Path)
	return err != nil || slices.ContainsFunc(inside, func(r catalog.Record) bool {
		has, err := ru.Catalog.HasFilesAt(dir.Key, r.Path)
		return (has || err != nil) && ru.restricts(r, dir)
	})
}

func (ru *Rules) restricts(r, dir catalog.Record) bool {
	return r.Own && ru.Widens(dir.Share, *r.ScopeOfCopies())
}

// isRestrictedInside reports whether dir widens the restriction of the file at path, or of a directory between the two.
func (ru *Rules) isRestrictedInside(dir catalog.Record, path string) (bool, error) {
	for ; len(path) > len(dir.Path); path = filepath.Dir(path) {
		restriction, err := ru.restrictionAt(path)
		if err != nil {
			return false, err
		}
		if restriction != nil && ru.Widens(dir.Share, *restriction) {
			return true, nil
		}
	}
	return false, nil
}

// restrictionAt returns the limits with which the user has added path, or else the recorded ones, or nil.
func (ru *Rules) restrictionAt(path string) (*report.Scope, error) {
	r, _, err := ru.Catalog.StrictestShareAt(path)
	if err != nil {
		return nil, err
	}
	if ru.isAddedForOthers(r) {
		return r.ScopeOfCopies(), nil
	}
	return ru.Catalog.RestrictedAt(path)
}

// isAddedForOthers reports whether the user has chosen other people for r.
func (ru *Rules) isAddedForOthers(r catalog.Record) bool {
	return r.Own && r.Owner.IsZero() && !ru.IsPrivate(r.Scope)
}

// FindWithheldFile returns the path of a file that the directory r withholds, or "" if there is none.
func (ru *Rules) FindWithheldFile(r catalog.Record) (string, error) {
	if !HasFixedListing(r) {
		return "", nil
	}
	for f, err := range ru.Catalog.FilesOfShare(r.Key) {
		if err != nil {
			return "", err
		}
		isRestricted, err := ru.isRestrictedInside(r, f.Path)
		if isRestricted || err != nil {
			return f.Path, err
		}
	}
	return "", nil
}

// copiesPin reports whether the asker is a member of a group that has pinned the directory r, or is about to.
func (ru *Rules) copiesPin(r catalog.Record, from Asker) bool {
	if r.IsForPin() && isTrue(from.isMember) {
		return true
	}
	return ru.StoresPin != nil && ru.StoresPin(from.ID, r.ID)
}

// isRestrictedInPin reports whether the user has restricted a file that this peer stores only as a part of a pinned directory.
// A replica has no path, so its content decides. After an error the file is restricted.
func (ru *Rules) isRestrictedInPin(id content.ID) bool {
	stored, isStored, err := ru.Catalog.Replicas.GetStored(id)
	if !isStored || stored.Size == 0 {
		return err != nil
	}
	return ru.isRestrictedPart(id)
}

// isRestrictedPart is isRestrictedInPin for a file that is stored, or about to be.
func (ru *Rules) isRestrictedPart(id content.ID) bool {
	if _, isPin, err := ru.Catalog.Replicas.Get(id); isPin || err != nil {
		return err != nil
	}
	pin := report.Share{Scope: report.ScopeOfPins()}
	_, shares, err := ru.Catalog.Files(id)
	if err != nil || slices.ContainsFunc(shares, func(r catalog.Record) bool { return ru.restricts(r, catalog.Record{Share: pin}) }) {
		return true
	}
	known, err := ru.Catalog.Restricted(id)
	return err != nil || (known != nil && ru.Widens(pin, *known))
}
