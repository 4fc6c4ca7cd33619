package sharetest

import "testing"

// The functions in this file ask the system about the temporary directory. They must not use package disk, because a fault there would
// then skip the tests that can find it.

// NeedVisibleWriters skips the test unless the system reveals that a file is open for writing.
func NeedVisibleWriters(t *testing.T) {
	t.Helper()
	need(t, revealsWriters(t), "a system that reveals writers")
}

// NeedBirthTimes skips the test unless the disk records when a file was created.
func NeedBirthTimes(t *testing.T) {
	t.Helper()
	need(t, recordsBirthTimes(t), "a disk that records when a file was created")
}

// NeedChangeTimes skips the test unless files have a precise ctime, which programs can't set.
func NeedChangeTimes(t *testing.T) {
	t.Helper()
	need(t, recordsChangeTimes(t), "a disk with precise ctimes")
}

// NeedDirectWrites skips the test unless writes can bypass the page cache.
func NeedDirectWrites(t *testing.T) {
	t.Helper()
	need(t, takesDirectWrites(t), "a disk that takes direct writes")
}

// NeedExchange skips the test unless two files can swap their names in one step.
func NeedExchange(t *testing.T) {
	t.Helper()
	need(t, exchangesFiles(t), "a disk that can exchange files")
}

// NeedVolumeID skips the test unless the file system has an ID besides its device number.
func NeedVolumeID(t *testing.T) {
	t.Helper()
	need(t, hasVolumeID(t), "a disk with an ID")
}

// NeedDiskSize skips the test unless the file system reports its size.
func NeedDiskSize(t *testing.T) {
	t.Helper()
	need(t, reportsSize(t), "a disk that reports its size")
}

func need(t *testing.T, isPresent bool, what string) {
	t.Helper()
	if !isPresent {
		t.Skip("needs " + what)
	}
}
