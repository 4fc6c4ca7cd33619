package add

// This file builds the parts of a job. They get the facts that they need, and each other, but never the job. They are fields of
// the job, because AddMany makes a job for each file, and each would otherwise be one more allocation.

// loadRules builds the parts that decide what stays out. It needs a.previous and a.isDir.
func (a *addJob) loadRules() error {
	a.filter = a.adder.newFilter(&a.task, a.home)
	a.gate = a.adder.newGate(&a.task, a.isDir, &a.previous, &a.filter.findings)
	if !a.isDir {
		return nil
	}

	if err := a.gate.loadRestrictions(); err != nil {
		return err
	}
	return a.filter.loadExclusions(a.previous)
}

// buildParts builds the parts that read and record files. It must be called after loadRules, and needs a.watch and a.patcher.
func (a *addJob) buildParts() {
	a.previousFiles = newPreviousFiles(a.adder.Catalog, a.previous.Key, a.known, a.watch != nil)
	a.hasher = a.newHasher()
	a.recorder = a.newRecorder()
	if a.dormant.Key != 0 {
		a.previousFiles = previousFiles{catalog: a.adder.Catalog, key: a.dormant.Key, isDormant: true}
		a.recorder.previous = &a.dormant
	}
	a.previousFiles.doubts = a.doubts
	a.walk = a.newTreeWalk()
	a.lister = a.newLister()
}

func (a *addJob) newHasher() hasher {
	return hasher{
		catalog:       a.adder.Catalog,
		files:         a.adder.Files,
		watcher:       a.adder.Watcher,
		progress:      a.progress,
		previousFiles: &a.previousFiles,
		gate:          &a.gate,
		warner:        &a.warner,
		home:          a.home,
		path:          a.path,
		reading:       a.reading,
		writers:       a.writers,
		finishing:     a.finishing,
		isUpdate:      a.updatedKey != 0,
		isComparison:  a.run == runCompare,
		isBackup:      a.patcher.backup != nil,
		isWatched:     a.watch != nil,
		wasWatched:    a.previous.Watch != nil,
		isNotified:    a.enter != nil,
	}
}

func (a *addJob) newRecorder() recorder {
	return recorder{
		catalog:       a.adder.Catalog,
		path:          a.path,
		previous:      &a.previous,
		finishing:     a.finishing,
		isWatched:     a.watch != nil,
		isComparison:  a.run == runCompare,
		keepsOneBatch: a.limits != nil,
	}
}

func (a *addJob) newTreeWalk() treeWalk {
	return treeWalk{
		catalog:       a.adder.Catalog,
		listings:      a.adder.Listings,
		progress:      a.progress,
		backup:        a.patcher.backup,
		filter:        &a.filter,
		gate:          &a.gate,
		warner:        &a.warner,
		previousFiles: &a.previousFiles,
		path:          a.path,
		owner:         a.owner,
		previous:      &a.previous,
		limits:        a.limits,
		enter:         a.enter,
		isUpdate:      a.updatedKey != 0,
		isComparison:  a.run == runCompare,
		watch:         a.watch,
	}
}

func (a *addJob) newLister() lister {
	return lister{
		listings:      a.adder.Listings,
		files:         a.adder.Files,
		progress:      a.progress,
		walk:          &a.walk,
		hasher:        &a.hasher,
		recorder:      &a.recorder,
		patcher:       &a.patcher,
		warner:        &a.warner,
		previousFiles: &a.previousFiles,
		path:          a.path,
		previous:      &a.previous,
		isUpdate:      a.updatedKey != 0,
		isComparison:  a.run == runCompare,
	}
}

// beginPatching returns the patcher of a pin. The caller must close its backup.
func (a *addJob) beginPatching() patcher {
	return patcher{
		recorder: &a.recorder,
		warner:   &a.warner,
		options:  a.forPin,
		isDir:    a.isDir,
		backup:   a.adder.Backups.Begin(a.path, a.forPin, a.progress),
	}
}
