package synced

import (
	"io/fs"
	"os"
	"path"

	"github.com/p2pshare/p2pshare/share/internal/shares/inuse"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/readings"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// A new file that was at rest from the walk to the end of its reading is entered without another walk. A later change is then found
// like that of any other file in the index.

// readyFiles collects the entries for a scan without a walk.
type readyFiles struct {
	*scanner
	state   *state.Folder
	root    *os.Root
	found   []*foundFile
	checked map[names.Path]bool // the directories that prepareDir has accepted
}

// prepareWithoutWalk returns what a walk would find of the files that were read. ok is false if any of them needs that walk.
func (sn *scanner) prepareWithoutWalk(root *os.Root, done []*readings.File) (found []*foundFile, ok bool) {
	r := &readyFiles{scanner: sn, state: sn.store.state, root: root, checked: map[names.Path]bool{}}
	for _, file := range done {
		p := r.state.ParseLocalPath(file.Local)
		wasAtRest := file.Err == nil && file.Hashed.Record.Identity == file.Found && inuse.IsAtRest(file.Found)
		if !wasAtRest || !r.isSimplyNew(p, file.Local) || !r.prepareDir(index.Parent(p)) {
			return nil, false
		}
		info := namedInfo{file.Info, path.Base(file.Local)}
		r.found = append(r.found, &foundFile{place: place{path: p, local: file.Local, info: info}})
	}
	return r.found, true
}

// namedInfo gives the name back to a result of disk.CompactInfo.
type namedInfo struct {
	fs.FileInfo
	name string
}

func (i namedInfo) Name() string { return i.name }

// isSimplyNew reports whether nothing else is known about an entry than that a walk has found it.
func (r *readyFiles) isSimplyNew(p names.Path, local string) bool {
	_, hasProblem := r.unread.problems[local]
	isUnknown := r.state.Get(p) == index.Version{} && r.state.Here.Get(p) == state.LocalFile{}
	hasChanged := r.late[local] || r.written[local]
	isRenamedHere := r.state.FindLocalPath(p) != local
	return isUnknown && !hasProblem && !hasChanged && !isRenamedHere
}

// prepareDir reports whether new files may be entered in a directory. It adds those that holdBackUnreadDirs has left out.
func (r *readyFiles) prepareDir(dir names.Path) bool {
	if r.checked[dir] {
		return true
	}
	local := r.state.FindLocalPath(dir)
	if (dir != "." && !r.prepareDir(index.Parent(dir))) || r.isIgnoreFileChanging(r.root, dir, local) {
		return false
	}

	if dir != "." && r.state.Here.Get(dir).ID != index.Dir {
		info, err := disk.LstatIn(r.root, local)
		if err != nil || !info.IsDir() || !r.isSimplyNew(dir, local) {
			return false
		}
		r.found = append(r.found, &foundFile{place: place{path: dir, local: local, info: info}})
	}
	r.checked[dir] = true
	return true
}
