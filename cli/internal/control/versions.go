package control

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord/sealed"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
)

// This file has the hints that lead from a failed download to another version of a pin.

func explainMissingVersion(what share.What, err error) *fault.Error {
	what, _ = what.AsVersion() // any other request stays as it is
	name := share.What{Group: what.Group, Name: what.Name}
	e := fault.Of(err).WithHint("p2pshare pins %s lists the versions, and the members that do not answer", fault.QuoteForShell(name.String()))
	if what.Group == "" && what.At.IsZero() {
		e = e.AddHint("if you mean a stranger's file of this name, add --any")
	}
	return e
}

func explainLockedVersion(what share.What, err error) *fault.Error {
	e := fault.Of(err).WithKey("restore.needs_phrase", nil)
	unopened, namesVersion := errors.AsType[*share.UnopenedError](err)
	if !namesVersion {
		return e.WithHint("%s", groups.AdviseRestore(time.Time{}))
	}
	e = e.WithHint("%s", groups.AdviseRestore(unopened.Version.At))
	if unopened.IsSelected {
		return e
	}
	return e.AddHint(explainMissingVersion(what, err).Hint)
}

const (
	historyWait = 20 * time.Second // for looking into all versions of a name
	listingWait = 4 * time.Second  // for the next data of one listing
)

// explainMissingPath names the newest version of a pin that has the path p, and says where it could not look.
func (x *explainer) explainMissingPath(ctx context.Context, what share.What, p share.Path, e *fault.Error) *fault.Error {
	ctx, cancel := context.WithTimeout(ctx, historyWait)
	defer cancel()
	versions := x.listVersionsOf(ctx, what)
	if len(versions) == 0 {
		return e
	}
	found := x.searchVersions(ctx, versions, p)
	if v := found.newest; v != nil {
		request := nameVersion(*v, versions) + "/" + string(p)
		e = e.WithHint("the version of %s has it: p2pshare get %s", formatVersionDate(v.At), fault.QuoteForShell(request))
	}
	if v := found.locked; v != nil {
		e = e.AddHint("an encrypted version that this device can't open may have it, such as that of " + formatVersionDate(v.At) + "; " + groups.AdviseRestore(v.At))
	}
	if found.unread > 0 {
		e = e.AddHint(report.Count(found.unread, "version") + " could not be read now, and may have it")
	}
	if silent := len(versions[0].Silent); silent > 0 {
		e = e.AddHint(report.Count(silent, "member") + " did not answer, and may have further versions")
	}
	return e
}

// listVersionsOf returns nothing unless what is a pinned name, or a version of one. It ignores errors, because it serves a hint.
func (x *explainer) listVersionsOf(ctx context.Context, what share.What) []share.Indexed {
	mayBePin := what.ID.IsZero() && what.Publisher == "" && what.Petname == ""
	if !mayBePin || x.sealed == nil {
		return nil
	}
	version, hasPrefix := what.AsVersion()
	versions, _ := x.sealed.Versions(ctx, what.Group, version.Name)
	if len(versions) == 0 && hasPrefix { // the digits are a part of the name
		versions, _ = x.sealed.Versions(ctx, what.Group, what.Name)
	}
	return versions
}

// pathSearch is the result of searchVersions, which ends at the first version that has the path.
type pathSearch struct {
	newest *share.Indexed // that version, or nil
	locked *share.Indexed // the first version that needs the recovery phrase, or nil
	unread int            // number of versions that could not be read for another reason
}

func (x *explainer) searchVersions(ctx context.Context, versions []share.Indexed, p share.Path) (found pathSearch) {
	for _, v := range versions {
		if len(v.Copies) == 0 && !v.IsEarlier { // an earlier one is damaged, and has intact files
			continue
		}
		err := v.Unopened
		if err == nil {
			_, err = x.library.LookIn(ctx, share.MeantOf(v), p, share.OpenOptions{StallMax: listingWait})
		}
		switch {
		case err == nil:
			found.newest = &v
			return found
		case errors.Is(err, sealed.ErrLocked):
			found.locked = cmp.Or(found.locked, &v)
		case !errors.Is(err, share.ErrNotInside):
			found.unread++
		}
	}
	return found
}

// nameVersion returns @GROUP/NAME#PREFIX, with a prefix that no other version has.
func nameVersion(v share.Indexed, all []share.Indexed) string {
	what := share.What{Group: v.Group, Name: v.Name, Prefix: v.ID.Short()}
	looksSame := func(other share.Indexed) bool { return other.ID != v.ID && other.ID.Short() == v.ID.Short() }
	if slices.ContainsFunc(all, looksSame) {
		what.Prefix = v.ID.Hex()
	}
	return what.String()
}

func formatVersionDate(t time.Time) string { return t.Local().Format("Mon 2006-01-02 15:04") }
