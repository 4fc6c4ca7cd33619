package synced

import (
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/synced/excludes"
	"github.com/p2pshare/p2pshare/share/names"
)

// checkRules returns ErrRefused if it is not clear which files of a new folder must stay on this device.
func checkRules(dir string, exclude []string) error {
	if _, err := excludes.ParsePatterns(exclude); err != nil {
		return newRefusal("sync.bad_pattern", "exclude %v", err)
	}
	return checkStignores(dir, true)
}

// checkStignores returns ErrRefused if the rules of Syncthing for the folder at dir can't be read. A device that joins may lack an
// included file. It then sends nothing, and saves nothing else, until another device has sent that file.
func checkStignores(dir string, mayJoin bool) error {
	for _, at := range excludes.ListStignoreDirs(dir, ".") {
		_, _, _, err := excludes.ReadStignore(dir, at, nil)
		mayArrive := mayJoin && excludes.FindAwaitedInclude(dir, err) != ""
		if err != nil && !mayArrive {
			return newRefusal("sync.bad_stignore", "%v; repair or remove that file, because it may keep private files on this device", err)
		}
	}
	return nil
}

// changePatterns replaces the patterns of this device, unless exclude is empty. The pattern "" stands for none. The loop is
// stopped meanwhile, so that no step sees both lists. The caller holds Syncer.editing.
func (f *folder) changePatterns(exclude []string) error {
	former := f.store.getRecord()
	texts := excludes.WithoutEmpty(exclude)
	if len(exclude) == 0 || slices.Equal(texts, former.Exclude) {
		return nil
	}
	if _, err := excludes.ParsePatterns(texts); err != nil {
		return newRefusal("sync.bad_pattern", "exclude %v", err)
	}

	if len(texts) == len(exclude) {
		if local := excludes.FindExposedFile(f.dir, f.syncer.System, f.store.getLinks(), former.ListPatterns(), f.findNamedDirs(texts).AddTo(texts)); local != "" {
			return newRefusal("sync.other_patterns", "these patterns replace the earlier ones, so %s would be synced: repeat the earlier ones, or add --exclude '' to end them",
				names.Escape(f.makeAbsolute(local)))
		}
	}

	defer f.pauseLoop()()
	defer f.holdings.recheckUploads()
	return f.store.savePatterns(texts, f.findNamedDirs(texts))
}

// pauseLoop ends the goroutines of the folder, and returns a function that starts them again.
func (f *folder) pauseLoop() (resume func()) {
	s := f.syncer
	s.mu.Lock()
	end := f.end
	s.mu.Unlock()
	if end != nil {
		end()
	}
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.start != nil {
			f.board.showResumed()
			s.start(f)
		}
	}
}
