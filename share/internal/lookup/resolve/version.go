package resolve

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// A pinned name means its newest complete version. A request selects another one by the beginning of its ID, by a time, or
// with What.Newest.

const (
	// GroupsMax is the maximum time for looking up a name in the groups. It allows for the election of a new
	// leader, and for asking the members which versions they have.
	GroupsMax = 9 * time.Second
	// versionsMax also allows for opening each version of a sealed name.
	versionsMax = 2 * GroupsMax
)

// FindIndexed returns the entries of the groups for the version of a name that w selects.
func (r *Resolver) FindIndexed(ctx context.Context, w names.What) ([]report.Indexed, error) {
	if r.index == nil {
		return nil, report.ErrNotFound
	}
	newest, err := askIndex(ctx, r.index, w, GroupsMax)
	if r.Versions == nil || !needsVersionList(w, newest, err) {
		return slices.DeleteFunc(slices.Clone(newest), func(e report.Indexed) bool { return !isSelected(w, e) }), err
	}
	all, listErr := askIndex(ctx, r.Versions, w, versionsMax)
	picked := pickVersions(w, newest, all)
	if err := checkOpened(w, picked, all); err != nil {
		return nil, err
	}
	switch {
	case len(picked) > 0:
		return picked, nil
	case len(all) == 0 && err != nil:
		return nil, err
	case listErr != nil:
		return nil, listErr
	case len(all) == 0:
		return nil, nil
	case w.Newest:
		return nil, report.Explainf(report.ErrUnreachable, "its current version can't be opened now")
	}
	return nil, &noVersionError{what: w, oldest: all[len(all)-1]}
}

func askIndex(ctx context.Context, index IndexFunc, w names.What, limit time.Duration) ([]report.Indexed, error) {
	ctx, cancel := patience.WithTimeout(ctx, limit)
	defer cancel()
	return index(ctx, w.Group, w.Name)
}

// needsVersionList reports whether the members must be asked for all versions. newest and err are the answer of the index.
func needsVersionList(w names.What, newest []report.Indexed, err error) bool {
	switch {
	case len(newest) > 0:
		return slices.ContainsFunc(newest, func(e report.Indexed) bool { return !isSelected(w, e) })
	case !w.At.IsZero():
		return true
	case w.Prefix == "":
		return false
	}
	// The name may have been unpinned, or its current version is refused. Any other NAME#PREFIX is not that of a pin.
	return w.Group != "" || errors.Is(err, report.ErrRefused)
}

func isSelected(w names.What, e report.Indexed) bool {
	isTooLate := !w.At.IsZero() && e.At.After(w.At)
	isReplaced := w.Newest && e.IsEarlier
	lacksID := e.NeedsID && w.Prefix == ""
	return strings.HasPrefix(e.ID.Hex(), w.Prefix) && !isTooLate && !isReplaced && !lacksID
}

// pickVersions returns the versions that w selects from all, which has the newest first. A time selects at most one for
// each group. newest has the newest complete version of each group.
func pickVersions(w names.What, newest, all []report.Indexed) (picked []report.Indexed) {
	isByTime := !w.At.IsZero()
	for _, v := range all {
		isComplete := len(v.Copies) > 0 || slices.ContainsFunc(newest, func(e report.Indexed) bool { return e.ID == v.ID })
		isSettled := slices.ContainsFunc(picked, func(e report.Indexed) bool { return e.Group == v.Group && (isByTime || e.ID == v.ID) })
		if isSelected(w, v) && !isSettled && (isComplete || !isByTime) {
			picked = append(picked, v)
		}
	}
	return picked
}

// checkOpened returns an error if w selects a sealed version that this peer can't open. The ID of such a version is unknown, so a
// prefix that matches no other version may mean it.
func checkOpened(w names.What, picked, all []report.Indexed) error {
	isUnopened := func(v report.Indexed) bool { return v.Unopened != nil }
	if i := slices.IndexFunc(picked, isUnopened); i >= 0 {
		return &UnopenedError{Version: picked[i], IsSelected: true}
	}
	isUnknownID := len(picked) == 0 && w.Prefix != ""
	if i := slices.IndexFunc(all, isUnopened); i >= 0 && isUnknownID {
		return &UnopenedError{Version: all[i]}
	}
	return nil
}

// UnopenedError is documented in package share.
type UnopenedError struct {
	Version    report.Indexed
	IsSelected bool // false: Version is the newest of those that the request may mean
}

func (e *UnopenedError) Error() string {
	date := formatVersionDate(e.Version.At)
	if e.IsSelected {
		return fmt.Sprintf("the version of %s is encrypted, and this device can't open it: %v", date, e.Version.Unopened)
	}
	return fmt.Sprintf("it may be an encrypted version that this device can't open, such as that of %s: %v", date, e.Version.Unopened)
}

func (e *UnopenedError) Unwrap() []error { return []error{ErrNoVersion, e.Version.Unopened} }

// ErrNoVersion is documented in package share.
var ErrNoVersion = errors.New("no such version")

// noVersionError also matches ErrNotFound if all members have answered, and otherwise ErrUnreachable.
type noVersionError struct {
	what   names.What
	oldest report.Indexed // the oldest version that there is
}

func (e *noVersionError) Error() string {
	version := "that version"
	if e.what.Prefix == "" {
		version = "a version of that time; the oldest is of " + formatVersionDate(e.oldest.At)
	}
	group := names.Escape(e.oldest.Group)
	if silent := len(e.oldest.Silent); silent > 0 {
		return fmt.Sprintf("%s of %s did not answer, and no other member has %s", report.Count(silent, "member"), group, version)
	}
	return fmt.Sprintf("no member of %s has %s", group, version)
}

func (e *noVersionError) Is(target error) bool {
	if len(e.oldest.Silent) > 0 {
		return target == ErrNoVersion || target == report.ErrUnreachable
	}
	return target == ErrNoVersion || target == report.ErrNotFound
}

// IsEarlierVersion reports whether the content is pinned under a name that has a newer version.
func (c Candidate) IsEarlierVersion() bool { return c.indexed != nil && c.indexed.IsEarlier }

// DescribeVersion says which version of a pinned name the request has led to, or returns "" if c has no date.
func (q *Request) DescribeVersion(c Candidate) string {
	e := c.indexed
	if e == nil || e.At.IsZero() {
		return ""
	}
	text := "version of " + formatVersionDate(e.At)
	switch {
	case !e.IncompleteAt.IsZero():
		text += "; the newer one of " + formatVersionDate(e.IncompleteAt) + " is incomplete on the devices that are online"
	case e.IsEarlier:
		text += ", which is not the current one"
	}
	if !q.what.At.IsZero() && len(e.Silent) > 0 {
		text += "; " + report.Count(len(e.Silent), "member") + " did not answer, and may have one that is closer to that time"
	}
	return text
}

func formatVersionDate(t time.Time) string { return t.Local().Format("Monday, 2006-01-02 15:04") }
