// Package synced keeps a folder the same on several devices, which all may edit it. It never destroys a file: the loser of a
// conflict becomes a copy, and what it replaces or deletes goes to the directory .p2pshare-old.
//
// It compares three versions of each path: the one on the disk, the one that was there when this device last looked (type
// state.LocalFile), and the one that the folder should have (package index). A difference between the first two is a change of the
// user, and a difference between the last two is a change of another device.
//
// Begin with folder.updateOnce in folder.go, which calls the other steps.
//
//	syncer.go, join.go     the list of folders; how a device begins, joins and leaves
//	moved.go, damage.go    how a folder continues at another path, or after a damage of its stored data
//	scan.go, walk.go       finds the user's changes
//	read.go, readings.go   hashes the files that were found, the large ones beside the loop
//	enter.go               enters the changes into the index
//	question.go, backup.go holds some of them back if most files have vanished, or a backup was restored
//	apply.go               makes the disk like the index, with package placing
//	download.go            downloads beside the loop
//	backlog.go             limits the time and memory that a large number of missing files takes
//	modes.go               permissions, in both directions
//	rename.go              renames directories as a whole
//	successor.go           keeps a deleted file until its successor has arrived
//	missing.go             gives up content that no device has any more
//	names.go               chooses the names that entries get on this disk
//	ignore.go              which files stay on this device; with exclude.go and stignore.go
//	git.go                 tells a person's work in a repository from git's housekeeping
//	inuse.go               which files must wait, because a program is using them
//	mounts.go              leaves out the mounts inside the folder
//	old.go                 measures the old versions
//	journal.go             stores the index, in the data directory and in the folder
//	addrs.go               passes on where each device was last reached
//	pull.go, serve.go      the two sides of the protocol
//	abilities.go           what devices of other releases can do
//	runs.go                limits how fast a device may enlarge the sets of stamps
//	pause.go               pauses a folder
//	handle.go, free.go     what package requests needs to undo changes, settle conflicts and free space
//	status.go              decides the state that the user sees
//
// Package requests imports this one. The other packages below it know nothing of a running folder:
//
//	index                  the versions that the folder should have, and how those of two devices are merged
//	pathtree               stores values by path in little memory, and knows the children of each directory
//	state                  what a device remembers about a folder, and the journal that stores it
//	history                the changes of the index, by steps
//	members                the signed changes of the set of devices, and the abilities of a release
//	messages               the lines of the protocol
//	plainjson              writes and reads the most common lines of messages and journals quickly
//	readings               the queue of the files that are hashed beside the loop
//	jobs                   the list of running downloads, and the progress of all work
//	doubts                 the changes that may be accidents, and the question about them
//	inuse                  finds writers, lock files, the logs of SQLite, and files that are still growing
//	excludes, stignore     read the patterns of a device, and the ignore files of Syncthing
//	gitfile                reads the index and the logs of git
//	renames                guesses where vanished files live on
//	modes, chmods          compute with permissions, and find what the user has changed of them
//	problems, kept         the details of the status: why an entry waits, and which old versions never expire
//
// The protocol carries only the index; cli/manual/protocols-sync.md describes it. Files are downloaded by /p2pshare/data/1 like
// any other content, but only from and by the devices of the folder.
package synced
