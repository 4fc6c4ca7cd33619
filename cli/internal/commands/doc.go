// Package commands is the floor that answers: what did the person ask, and what do we tell them?
// It imports the floors connect, user, control and fault.
// Begin with sharing/add.go.
//
//	sharing    add, get, ls, rm, find, verify, trust, …
//	following  follow
//	sending    send, receive, inbox
//	syncing    sync
//	grouping   group, pin, unpin, pins
//	running    daemon, ui, status, doctor, lan, …
//	help       help pages, man pages, completion
package commands
