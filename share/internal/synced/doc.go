// Package synced keeps a folder the same on several devices, which all may edit it. It never destroys a file: the loser of a
// conflict becomes a copy, and what it replaces or deletes goes to the directory .p2pshare-old.
//
// It compares three versions of each path: the one on the disk, the one that was there when this device last looked (type
// localFile), and the one that the folder should have (package index). A difference between the first two is a change of the
// user, and a difference between the last two is a change of another device.
//
// Begin with folder.updateOnce in folder.go, which calls the other steps.
//
//	syncer.go, join.go     the list of folders; how a device begins, joins and leaves
//	scan.go, walk.go       finds the user's changes
//	read.go, enter.go      hashes the files that were found, and enters the changes into the index
//	question.go            holds them back if most files have vanished
//	apply.go, download.go  makes the disk like the index, with package placing
//	missing.go             gives up content that no device has any more
//	local.go, names.go     what is on this disk, and under which names
//	ignore.go              which files stay on this device; with exclude.go and stignore.go
//	git.go                 tells a person's work in a repository from git's housekeeping
//	inuse.go               which files must wait, because a program is using them
//	journal.go             stores the index, in the data directory and in the folder
//	members.go, addrs.go   the signed changes of the set of devices, and where each was last reached
//	pull.go, serve.go      the two sides of the protocol, whose lines are in wire.go
//	status.go              what the user sees
//
// The protocol carries only the index; cli/manual/protocols-sync.md describes it. Files are downloaded by /p2pshare/data/1 like
// any other content, but only from and by the devices of the folder.
package synced
