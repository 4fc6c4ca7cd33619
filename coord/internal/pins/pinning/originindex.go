package pinning

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
)

// Origins are stored by name. This file finds them by path.

// pathOrigins are origins that include a certain path.
type pathOrigins struct {
	Origins
	file string
	path string // as it was spelled for the newest version
	rank int    // see Origin.Rank
}

// listForPath returns the origins of the names that a path has had in any group, the latest first.
func (st *originStore) listForPath(path string) (list []pathOrigins) {
	for _, file := range st.findFiles(path) {
		origins := readOrigins(file)
		if v, found := origins.FindNewestFrom(path); found {
			list = append(list, pathOrigins{origins, file, string(v.Path), v.Rank})
		}
	}

	slices.SortStableFunc(list, func(a, b pathOrigins) int { return cmp.Compare(b.rank, a.rank) })
	return list
}

// findFiles returns the files that may have a path, the last changed first. That orders those of release 0.7.0, which have no ranks.
func (st *originStore) findFiles(path string) (files []string) {
	keys := Origin{Path: []byte(path), Target: readTarget(path)}.listKeys()

	st.mu.Lock()
	st.loadIndex()
	for _, key := range keys {
		for _, name := range st.byBase[key] {
			files = append(files, filepath.Join(st.dir, name))
		}
	}
	st.mu.Unlock()

	slices.Sort(files)
	files = slices.Compact(files)
	slices.SortStableFunc(files, func(a, b string) int { return cmp.Compare(readModTime(b), readModTime(a)) })
	return files
}

func readModTime(file string) int64 {
	info, err := os.Stat(file)
	if err != nil {
		return 0
	}
	return info.ModTime().UnixNano()
}

// readTarget returns the field Origin.Target for a path.
func readTarget(path string) []byte {
	target, err := filepath.EvalSymlinks(path)
	if err != nil || filepath.Base(target) == filepath.Base(path) {
		return nil
	}
	return []byte(filepath.Base(target))
}

// loadIndex reads all files once. The caller holds mu.
func (st *originStore) loadIndex() {
	if st.byBase != nil {
		return
	}

	st.byBase = map[string][]string{}
	entries, _ := os.ReadDir(st.dir) // it is missing before the first pin
	for _, e := range entries {
		for _, v := range readOrigins(filepath.Join(st.dir, e.Name())).Versions {
			st.addToIndex(e.Name(), v)
		}
	}
}

// addToIndex takes the name of a file. The caller holds mu.
func (st *originStore) addToIndex(name string, v Origin) {
	for _, key := range v.listKeys() {
		if !slices.Contains(st.byBase[key], name) {
			st.byBase[key] = append(st.byBase[key], name)
		}
	}
}

func readOrigins(file string) (origins Origins) {
	if osfile.ReadJSON(file, originsBytesMax, &origins) != nil {
		return Origins{} // the next version begins a new file
	}
	return origins
}

func (st *originStore) isFileOf(file string, group report.GroupID, name share.Name) bool {
	return name != "" && st.fileOf(ownedKey{group, name.Lookup()}) == file
}

// listInGroup is listForPath for one group. It leaves out the files of release 0.7.0, which do not tell their group.
func (st *originStore) listInGroup(group report.GroupID, path string) []pathOrigins {
	return slices.DeleteFunc(st.listForPath(path), func(o pathOrigins) bool { return !st.isFileOf(o.file, group, o.Name) })
}

// findRank returns the rank that makes a name the latest of a path. A renewal keeps the rank, because no person has chosen its name.
func (st *originStore) findRank(key ownedKey, path string, isRenewal bool) int {
	own, others := 0, 0
	for _, o := range st.listInGroup(key.group, path) {
		if o.file == st.fileOf(key) {
			own = o.rank
		} else {
			others = max(others, o.rank)
		}
	}

	if isRenewal {
		return own
	}
	return max(own, others+1)
}

// findNameOfRecord returns the name under which a group has got the record of a pin. The record itself has that of its share.
func (st *originStore) findNameOfRecord(group report.GroupID, record share.Share) share.Name {
	for _, o := range st.listInGroup(group, record.Path) {
		if o.PlainName == "" && !IsSecondName(string(o.Name)) {
			return o.Name
		}
	}
	return record.Name
}
