package placing

import (
	"encoding/hex"
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// The downloaded parts of a large file are staged under the name PATH-CONTENT, which has a key for each. So they are found after a
// rename and after an edit, without a record that a crash could lose. Release 0.5.0 has used the name PATH.
//
// A download verifies the parts that it finds, so a wrong match only costs the time to read them.

const keySeparator = "-"

func makePathKey(t *Target) string { return hashName([]byte(t.Local)) }

func makeContentKey(t *Target) string { return hex.EncodeToString(t.Entry.ID[:stagedNameBytes]) }

// namePartial returns the name of a staged file while it is incomplete.
func namePartial(staged string) string { return disk.PartialPrefix + staged + disk.PartialSuffix }

// trimPartial undoes namePartial, and leaves other names as they are.
func trimPartial(name string) string {
	return strings.TrimSuffix(strings.TrimPrefix(name, disk.PartialPrefix), disk.PartialSuffix)
}

// PassOnParts lets the large ones of the wanted files resume with what has arrived for other targets; see matchParts. The targets of
// running downloads keep what they have.
func (b *Batch) PassOnParts(wanted, running []*Target) {
	if !slices.ContainsFunc(wanted, (*Target).IsLarge) {
		return
	}
	isRunning := map[string]bool{}
	for _, t := range running {
		if t.IsLarge() {
			isRunning[stagedName(t)] = true
		}
	}

	for from, heir := range b.matchParts(disk.NamesIn(b.Root, stagingPath), slices.Concat(running, wanted)) {
		if to := stagedName(heir); to != from && !isRunning[to] {
			b.renameIfStaged(from, to)
			b.renameIfStaged(namePartial(from), namePartial(to))
		}
	}
}

func (b *Batch) renameIfStaged(from, to string) {
	from = path.Join(stagingPath, from)
	if _, err := b.Root.Lstat(from); err == nil {
		disk.Rename(b.Root, from, path.Join(stagingPath, to)) // after an error, the download begins again
	}
}

// matchParts returns the large targets that can use the given entries of the staging directory, by the results of trimPartial.
// A target gets its own parts, or else those of its content, of its path, or of its size. The last case is a file that was
// renamed and edited.
func (b *Batch) matchParts(entries []string, targets []*Target) (heirs map[string]*Target) {
	byName := map[string][]string{}
	byContent := map[string][]string{}
	byPath := map[string][]string{}
	bySize := map[int64][]string{}
	for _, entry := range entries {
		name := trimPartial(entry)
		pathKey, contentKey, _ := strings.Cut(name, keySeparator)
		byName[name] = append(byName[name], name)
		byContent[contentKey] = append(byContent[contentKey], name)
		byPath[pathKey] = append(byPath[pathKey], name)
		if name == entry {
			continue
		}
		if info, err := b.Root.Lstat(path.Join(stagingPath, entry)); err == nil {
			bySize[info.Size()] = append(bySize[info.Size()], name)
		}
	}

	heirs = map[string]*Target{}
	isSupplied := map[content.ID]bool{}
	give := func(t *Target, candidates []string) {
		if i := slices.IndexFunc(candidates, func(name string) bool { return heirs[name] == nil }); i >= 0 {
			heirs[candidates[i]] = t
			isSupplied[t.Entry.ID] = true
		}
	}

	large := slices.DeleteFunc(slices.Clone(targets), func(t *Target) bool { return !t.IsLarge() })
	for _, t := range large {
		give(t, byName[stagedName(t)])
	}
	for _, find := range []func(*Target) []string{
		func(t *Target) []string { return byContent[makeContentKey(t)] },
		func(t *Target) []string { return byPath[makePathKey(t)] },
		func(t *Target) []string { return bySize[t.Entry.Size] },
	} {
		for _, t := range large {
			if !isSupplied[t.Entry.ID] {
				give(t, find(t))
			}
		}
	}
	return heirs
}

// hasParts reports whether staging, the result of OpenStaging, has an incomplete download of a large target.
func hasParts(staging *os.Root, t *Target) bool {
	if !t.IsLarge() {
		return false
	}
	_, err := staging.Lstat(namePartial(stagedName(t)))
	return err == nil
}

// DeleteParts deletes the unfinished downloads of a directory that is no longer followed or synced. None of them may run.
func DeleteParts(dir string) error {
	root, err := os.OpenRoot(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer root.Close()

	b := Batch{Archive: Archive{Root: root}}
	return b.CleanStaging(nil)
}
