package requests

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/synced"
	"github.com/p2pshare/p2pshare/share/internal/synced/history"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/messages"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// listMax is how long a device may take to list its versions of a file.
const listMax = 20 * time.Second

// fileVersion is a version that a device has, or may have.
type fileVersion struct {
	state.File
	current, confirmed bool
}

// ListVersions returns the versions of the file at the path of h, the newest first.
func ListVersions(ctx context.Context, h synced.Handle) ([]report.FileVersion, error) {
	p, versions, err := findVersionsAt(ctx, h)
	list := []report.FileVersion{}
	for _, v := range versions {
		list = append(list, v.describe(h, p))
	}
	return list, err
}

func findVersionsAt(ctx context.Context, h synced.Handle) (p names.Path, _ []fileVersion, err error) {
	if h.Local == "." {
		return ".", nil, nil
	}
	if err := h.Read(func(s *state.Folder) { p = s.ParseLocalPath(h.Local) }); err != nil || !messages.IsValidPath(p) {
		return p, nil, err
	}
	return p, findVersions(ctx, h, p), ctx.Err()
}

// findVersions leaves out the versions that are known to be gone.
func findVersions(ctx context.Context, h synced.Handle, p names.Path) (versions []fileVersion) {
	life := h.History.LifeOf(p)
	confirmed, allAnswered := confirmVersions(ctx, h, life)
	var current content.ID
	h.Read(func(s *state.Folder) { // after an error, no version is the current one
		current = s.Get(p).ID
		if index.IsFile(current) {
			life.Versions[current] = cmp.Or(life.Versions[current], state.FileOf(s.Get(p)))
			confirmed[current] = true
		}
		for _, here := range s.Here.All() { // it may live on as a conflict copy, for example
			if _, isVersion := life.Versions[here.ID]; isVersion {
				confirmed[here.ID] = true
			}
		}
	})
	for id, file := range life.Versions {
		if confirmed[id] || !allAnswered {
			versions = append(versions, fileVersion{file, id == current, confirmed[id]})
		}
	}
	rank := map[bool]int{true: 0, false: 1}
	slices.SortFunc(versions, func(a, b fileVersion) int {
		return cmp.Or(cmp.Compare(b.Time, a.Time), rank[a.current]-rank[b.current], bytes.Compare(a.ID[:], b.ID[:]))
	})
	return versions
}

// confirmVersions returns the contents that the devices have at the paths of a file. It adds the versions that this device has
// missed to life.
func confirmVersions(ctx context.Context, h synced.Handle, life history.Life) (confirmed map[content.ID]bool, allAnswered bool) {
	folder := h.Describe()
	online := listOnline(folder)
	confirmed = map[content.ID]bool{}
	allAnswered = len(online) == len(folder.Devices)
	for _, d := range append(online, report.SyncedDevice{Peer: h.Syncer.Node.ID()}) {
		ctx, cancel := patience.WithTimeout(ctx, listMax)
		for i, p := range life.Paths {
			copies, err := h.ListCopies(ctx, d.Peer, p)
			mayBeCut := len(copies) == messages.CopiesMax
			allAnswered = allAnswered && err == nil && !mayBeCut
			for _, c := range copies {
				confirmed[c.ID] = true
				_, known := life.Versions[c.ID]
				isDamaged := !life.Identify(c.Size, c.Time).IsZero() // it has the size and time of another version
				if !known && !isDamaged && i == 0 {                  // the other paths may have had other files too
					life.Versions[c.ID] = state.File{ID: c.ID, Size: c.Size, Mode: c.Mode, Time: c.Time}
				}
			}
		}
		cancel()
	}
	return confirmed, allAnswered
}

func (v fileVersion) describe(h synced.Handle, p names.Path) report.FileVersion {
	saved := time.Unix(0, v.Time)
	return report.FileVersion{Path: p, Name: saved.Format(time.DateOnly) + v.nameSuffix(), ID: v.ID, By: h.NameAuthor(v.By),
		Time: saved.UTC(), Size: v.Size, Current: v.current, Unconfirmed: !v.confirmed}
}

// nameSuffix is the part of a name that counts. The date before it depends on the time zone.
func (v fileVersion) nameSuffix() string { return "-" + hex.EncodeToString(v.ID[:4]) }

// findNamedVersion returns the version with this name as the past of the file at the path of r.
func (r *request) findNamedVersion(ctx context.Context, name string) (history.Past, error) {
	p, versions, err := findVersionsAt(ctx, r.Handle)
	for _, v := range versions {
		if strings.HasSuffix(strings.ToLower(name), v.nameSuffix()) {
			return history.Past{p: {File: v.File}}, nil
		}
	}
	return nil, cmp.Or(err, newFailure(report.ErrNotFound, report.KeySyncVersionGone, "no device can send a version %s of %s",
		names.EscapeCut(name, names.WhatShownMax), names.Escape(filepath.Join(r.Dir, r.Local))))
}

// offerNearest finds other versions for the first of the files in r.unrestored.
func (r *request) offerNearest(ctx context.Context) {
	paths := slices.Sorted(maps.Keys(r.unrestored))
	for _, p := range paths[:min(len(paths), history.ChangesShown)] {
		if v, found := chooseNearest(findVersions(ctx, r.Handle, p), r.unrestored[p]); found && !v.current {
			r.result.Nearest = append(r.result.Nearest, v.describe(r.Handle, p))
		}
	}
}

// chooseNearest returns the last version that was saved up to a time. Later ones may have the mistake that the user wants undone, so
// the first of those comes second. The versions begin with the newest.
func chooseNearest(versions []fileVersion, saved int64) (nearest fileVersion, found bool) {
	for _, v := range versions {
		if !v.confirmed {
			continue
		}
		nearest, found = v, true
		if v.Time <= saved {
			break
		}
	}
	return nearest, found
}
