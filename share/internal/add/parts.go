package add

// This file builds the parts of a job. They get the facts that they need, and each other, but never the job. They are fields of
// the job, because AddMany makes a job for each file, and each would otherwise be one more allocation.

// buildParts prepares the job for reading files. It needs a.previous, a.isDir and a.watch.
func (a *addJob) buildParts() {
	a.recorder = a.newRecorder()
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
