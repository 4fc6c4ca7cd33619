// Package household tests whole commands with random people, in one process and in virtual time. Three or four devices run
// the real p2pshare on real files. Only the networks are simulated, by package wires. People share, download and send files,
// edit them, move between networks, answer questions and follow hints. Strangers try to list and download everything.
//
// The checker knows only what people did, what the screens said and what is on the disks. It shares no code and no rule with
// the program, because it could not see a mistake in that rule.
//
//	world.go      the places, and the course of one history; begin here
//	device.go     a person's computer and files
//	terminal.go   a running command, with its screen and keyboard
//	steps.go      what people do; a new step is a function and a row in the table
//	everyday.go   the steps that must succeed whole, with no question and no added flag
//	owned.go      the rule that a download restricts none of a person's own files, with its step
//	person.go     how a person types a command, and answers its questions
//	hints.go      which commands a person finds on a screen
//	words.go      how a person types the words of one screen into other commands
//	stranger.go   the visits of strangers
//	guest.go      how a guest without p2pshare downloads a link
//	screens.go    what the lines of a screen mean
//	promises.go   who may get which file, according to the screens
//	reading.go    how the checker turns screens into promises
//	checker.go    the checks of what devices list and get
//	disks.go      the checks of what is on the disks
//	agreement.go  the check that status, doctor and the web interface agree, with its steps
//	story.go      the report of a failure
//
// A second kind of history has a family whose laptops pin a folder to a group each night:
//
//	nights.go     the course of such a history, and what people do in it; begin here
//	family.go     the members of the group, and how they sleep and wake
//	folder.go     the files of a pinned folder, with their modes and times
//	jobs.go       one run of pin, and whether its screens call the folder safe
//	restoring.go  how a person gets all versions back on a new laptop
//	ledger.go     the check that all safe versions have come back
//
// In a third kind, one person types add, send, serve-link and pin for the same path:
//
//	onepath.go    the course of such a history, and what that person does; begin here
//	handouts.go   what the audience of each command must get, and may get
//	audiences.go  how strangers, receivers, guests and a group take their files
//
// In a fourth kind, the versions of two pinned folders pile up, while room is short and people unpin:
//
//	keeping_linux.go  the course of such a history, with its disks and time zones; begin here
//	mishaps_linux.go  what people do in it, and what goes wrong
//	listing.go        what pins NAME says
//	register.go       the check that each listed version stays, unless a rule lets it go
//	calendar.go       which versions the calendar keeps
//	room.go           which versions a pin may displace, and which pins must succeed
//
// In a fifth kind, one person hands out folders that contain each other:
//
//	nested_linux.go  the course of such a history, and what each audience may get; begin here
//	moved_linux.go   how a share with an exclusion is moved into another one, and ended
//
// A comparison tells a history twice: with real names, and with paths through symbolic links. Both must have the same outcomes.
//
//	comparison.go  the two tellings, and which outcomes are compared; begin here
//	spelling.go    how people spell a path; the checker still sees its real name
//	athome.go      a history of the whole household without the steps that depend on timing
//
// Another comparison tells fixed stories, with a cut after each of their messages. It begins in interruptions_linux_test.go.
// A third one runs pairs of commands at once and in a row. It begins in atonce_linux_test.go.
//
// A folder with busy, unreadable and unmounted parts is pinned for 60 nights in backup_linux_test.go.
//
// All devices share the working directory of the process, which is changed before each command. So only one history can run
// in a process at a time.
package household
