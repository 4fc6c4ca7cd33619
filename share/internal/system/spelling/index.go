package spelling

import (
	"maps"
	"path/filepath"
	"slices"
	"sync"
)

// Index knows the links and miscased names in the paths that it was given. Its lookups do not read the disk. Its methods
// are safe for concurrent use.
//
// An alias is the beginning of a given path, up to a link or a miscased name. So all shares in ~/Documents have one alias, and most
// paths have none.
type Index struct {
	silent silentPaths

	mu      sync.RWMutex         // guards the fields below
	given   map[string]bool      // the given paths; a plain file is represented by its directory
	dirs    map[string]*knownDir // by their real paths
	targets map[string]entry     // the links and miscased names
	at      map[string][]string  // the aliases by each of their forms
	below   map[string][]string  // the aliases by each directory above one of their forms

	fileDirs map[string]stamp // the directories of the given plain files, each as it was before RefreshFiles last listed it
}

// knownDir is a directory on the way to a given path.
type knownDir struct {
	entries  map[string]bool // the paths of the entries on such ways, except plain files
	branches map[string]bool // those that have such entries themselves
	stamp    stamp           // from before the entries were last read
}

// NewIndex returns an index without paths.
func NewIndex() *Index {
	return &Index{
		given:   map[string]bool{},
		dirs:    map[string]*knownDir{},
		targets: map[string]entry{},
		at:      map[string][]string{},
		below:   map[string][]string{},

		fileDirs: map[string]stamp{},
	}
}

// Find returns the forms of a path, as far as its links are known.
func (x *Index) Find(path string) Forms {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return x.findForms(path)
}

// FindEntry is like Find, but does not follow a link at the end of the path.
func (x *Index) FindEntry(path string) Forms {
	x.mu.RLock()
	defer x.mu.RUnlock()

	forms := x.findForms(path)
	for i, form := range forms {
		if x.targets[form].kind == link {
			return forms[:i+1]
		}
	}
	return forms
}

func (x *Index) findForms(path string) Forms {
	if len(x.targets) == 0 {
		return Forms{path}
	}
	forms, _ := resolve(path, x.findTarget)
	return forms
}

func (x *Index) findTarget(path string) entry { return x.targets[path] }

// FindAlias returns the longest alias with which a path begins, or "".
func (x *Index) FindAlias(path string) string {
	x.mu.RLock()
	defer x.mu.RUnlock()
	_, alias := resolve(path, x.findTarget)
	return alias
}

// ListSpellings returns the known paths of a place, beginning with its forms.
func (x *Index) ListSpellings(place Forms) []string {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return x.listSpellings(place)
}

func (x *Index) listSpellings(forms Forms) []string {
	if len(x.at) == 0 {
		return forms
	}

	var others []string
	for _, form := range forms {
		for dir := range steps(form) {
			for _, alias := range x.at[dir] {
				others = append(others, filepath.Join(alias, form[len(dir):]))
			}
		}
	}

	others = slices.DeleteFunc(others, func(other string) bool { return slices.Contains(forms, other) })
	return slices.Concat(forms, sortUnique(others))
}

// ListAround says where to look for the given paths that overlap a place. Those above it are in above. The others are in roots,
// or lie below one of them.
func (x *Index) ListAround(place Forms) (above, roots []string) {
	x.mu.RLock()
	defer x.mu.RUnlock()

	for _, form := range place {
		for dir := range steps(filepath.Dir(form)) {
			above = append(above, x.listSpellings(x.findForms(dir))...)
		}
	}
	roots = slices.Concat(x.listSpellings(place), x.below[place.Real()])
	return sortUnique(above), sortUnique(roots)
}

func sortUnique(paths []string) []string {
	slices.Sort(paths)
	return slices.Compact(paths)
}

// Add reads paths that the caller is about to use, so it waits for their disks.
func (x *Index) Add(paths ...string) {
	paths = cleanAll(paths)
	r := newReader()
	r.readPaths(paths)
	if x.store(r, paths) {
		x.reload()
	}
}

// Load is like Add for stored paths. It leaves a disk that does not respond to a later Refresh.
func (x *Index) Load(paths []string) {
	if len(paths) == 0 {
		return
	}
	r := x.silent.read(func(r *reader) { r.readPaths(paths) })
	x.store(r, paths)
}

func cleanAll(paths []string) []string {
	clean := make([]string, len(paths))
	for i, path := range paths {
		clean[i] = filepath.Clean(path)
	}
	return clean
}

func (r *reader) readPaths(paths []string) {
	for _, path := range paths {
		resolve(path, r.readEntry)
	}
}

// reload is called after a link has changed, because the paths through it now lead to entries that were never read.
func (x *Index) reload() { x.Load(x.listGiven()) }

func (x *Index) listGiven() []string {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return slices.Collect(maps.Keys(x.given))
}

// store enters what r has read, and the paths for which it has done so. It reports whether a known entry has another target now.
func (x *Index) store(r *reader, paths []string) (hasChanged bool) {
	x.mu.Lock()
	defer x.mu.Unlock()

	hasNewTarget := false
	for path, e := range r.entries {
		wasKnown, isDifferent := x.storeEntry(path, e)
		hasChanged = hasChanged || (wasKnown && isDifferent)
		hasNewTarget = hasNewTarget || isDifferent
	}
	for dir, now := range r.stamps {
		x.dirs[dir].stamp = now
	}

	for _, path := range paths {
		if !filepath.IsAbs(path) {
			continue
		}
		forms, alias := resolve(path, x.findTarget)
		if alias != path && r.entries[forms.Real()].kind == file {
			path = filepath.Dir(path)
			x.enterFileDir(path)
		}
		x.given[path] = true
	}

	mayRedirectOthers := hasNewTarget && r.watch != nil // the reader has followed stored paths
	if hasChanged || mayRedirectOthers {
		clear(x.at)
		clear(x.below)
		paths = slices.Collect(maps.Keys(x.given))
	}
	for _, path := range paths {
		x.storeAliases(path)
	}
	return hasChanged
}

// storeEntry reports whether the entry was known, and whether its target differs from the one that was assumed.
func (x *Index) storeEntry(path string, e entry) (wasKnown, isDifferent bool) {
	parent := parentOf(path)
	if e.kind == file {
		x.enterFileDir(parent)
	}
	if e.kind == file && x.dirs[parent] == nil {
		return false, false
	}

	dir := x.enterDir(parent)
	wasKnown = dir.entries[path]
	if e.kind == file {
		delete(dir.entries, path)
		delete(x.given, path)
	} else {
		dir.entries[path] = true
	}

	isDifferent = e.kind != unknown && e.target != x.targets[path].target
	if isDifferent || e.kind == unknown {
		dir.stamp = stamp{}
	}
	switch {
	case !isDifferent:
	case e.target == "":
		delete(x.targets, path)
	default:
		x.targets[path] = e
	}
	return wasKnown, isDifferent
}

// aboveRoots is the key in Index.dirs of an imagined directory that has the roots of all volumes.
const aboveRoots = ""

func parentOf(path string) string {
	if dir := filepath.Dir(path); dir != path {
		return dir
	}
	return aboveRoots
}

// enterDir returns the record of a directory, and creates it if necessary.
func (x *Index) enterDir(path string) *knownDir {
	if dir := x.dirs[path]; dir != nil {
		return dir
	}

	if path != aboveRoots {
		x.enterDir(parentOf(path)).branches[path] = true
	}
	x.dirs[path] = &knownDir{entries: map[string]bool{}, branches: map[string]bool{}}
	return x.dirs[path]
}

func (x *Index) storeAliases(path string) {
	_, alias := resolve(path, x.findTarget)
	if alias == "" || slices.Contains(x.at[alias], alias) {
		return
	}

	var above []string
	for _, form := range x.findForms(alias) {
		x.at[form] = append(x.at[form], alias)
		above = slices.AppendSeq(above, steps(filepath.Dir(form)))
	}
	for _, dir := range sortUnique(above) {
		x.below[dir] = append(x.below[dir], alias)
	}

	x.storeAliases(filepath.Dir(alias))
}
