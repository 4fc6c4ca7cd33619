package synced

import (
	"io/fs"
	"os"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// parsePatterns parses the patterns of one device. Those of the files that are never synced come last, so that no '!' undoes them.
func parsePatterns(exclude []string) ([]disk.Pattern, error) {
	var list []disk.Pattern
	for _, text := range slices.Concat(withoutEmpty(exclude), neverSynced, []string{stignoreFile}) {
		found, err := disk.ReadPattern(text)
		if err != nil {
			return nil, err
		}
		list = append(list, found...)
	}
	return list, nil
}

func withoutEmpty(texts []string) []string {
	return slices.DeleteFunc(slices.Clone(texts), func(text string) bool { return text == "" })
}

// checkRules returns ErrRefused if it is not clear which files of a new folder must stay on this device.
func checkRules(dir string, exclude []string) error {
	if _, err := parsePatterns(exclude); err != nil {
		return newRefusal("sync.bad_pattern", "exclude %v", err)
	}
	for _, at := range listStignoreDirs(dir, ".") {
		if _, _, err := readStignore(dir, at); err != nil {
			return newRefusal("sync.bad_stignore", "%v; repair or remove that file, because it may keep private files on this device", err)
		}
	}
	return nil
}

// changePatterns replaces the patterns of this device, unless exclude is empty. The pattern "" stands for none. The loop is
// stopped meanwhile, so that no step sees both lists. The caller holds Syncer.editing.
func (f *folder) changePatterns(exclude []string) error {
	former, texts := f.getRecord().Exclude, withoutEmpty(exclude)
	if len(exclude) == 0 || slices.Equal(texts, former) {
		return nil
	}
	patterns, err := parsePatterns(texts)
	if err != nil {
		return newRefusal("sync.bad_pattern", "exclude %v", err)
	}
	if len(texts) == len(exclude) {
		if local := findExposedFile(f.dir, f.syncer.System, former, texts); local != "" {
			return newRefusal("sync.other_patterns", "these patterns replace the earlier ones, so %s would be synced: repeat the earlier ones, or add --exclude '' to end them",
				names.Escape(f.makeAbsolute(local)))
		}
	}
	defer f.pauseLoop()()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.record.Exclude = texts
	if err := f.saveRecord(); err != nil {
		f.record.Exclude = former
		return err
	}
	f.exclude = patterns
	return nil
}

// findExposedFile returns a path in dir that only the former patterns exclude, and that no new pattern with '!' names, or "". The user
// may believe that new patterns are added to the former ones.
func findExposedFile(dir string, sys disk.System, former, now []string) (exposed string) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return "" // a missing folder has no files
	}
	defer root.Close()
	newRules := func(texts []string) *disk.Rules {
		patterns, _ := parsePatterns(texts) // both lists were parsed before
		return disk.NewRules(root, sys.On(root), patterns, func(report.Problem) {})
	}
	replaced, added := newRules(now), newRules(slices.Concat(former, now))
	fs.WalkDir(root.FS(), ".", func(local string, d fs.DirEntry, err error) error { // ignore errors: what can't be read is not sent
		if err != nil || local == "." {
			return nil
		}
		if excluded, _ := replaced.Excludes(local, d.IsDir()); excluded && d.IsDir() {
			return fs.SkipDir
		} else if was, _ := added.Excludes(local, d.IsDir()); was && !excluded {
			exposed = local
			return fs.SkipAll
		}
		return nil
	})
	return exposed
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
			f.withLock(func() { f.status.State, f.status.Err = report.FollowUpdating, nil })
			s.start(f)
		}
	}
}
