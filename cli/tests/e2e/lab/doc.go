// Package lab has the tools that the tests in cli/tests/e2e use for more than one subject. It runs the built program as
// separate processes, and gives them networks, disks, terminals and browsers. Whatever a test creates here is removed when
// the test ends. If the machine lacks something, such as root or a program, the test is skipped.
//
// Begin reading at peer.go. Most tests start like this:
//
//	ann := lab.NewPeer(t, lab.Loopback...)
//	daemon := ann.Serve(t, "daemon")
//	added := ann.AddFile(t, "talk.mp4")
//
// The other files, by what they provide:
//
//	commands  program.go builds the program. process.go, output.go and event.go read what a command prints, and
//	          terminal_linux.go runs a command on a terminal
//	figures   usage.go reads memory and processor time from /proc, and metrics.go reads a daemon's metrics
//	files     files.go writes and compares files, and disk.go mounts small disks and fills them
//	networks  netns.go has hosts and local networks, nat.go homes behind routers, and delay_linux.go slow lines.
//	          traffic.go counts packets, and port.go finds free ports
//	servers   kubo.go starts IPFS nodes, and webserver.go starts nginx and rsync
//	browsers  browser.go has what chromium.go and firefox_linux.go have in common
//	time      wait.go has the timeouts, and clock_linux.go makes the clock of one process wrong
//
// A helper that only one subject needs belongs in the test files of that subject.
package lab
