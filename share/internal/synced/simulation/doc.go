// Package simulation runs the histories of package synclab on the real engines of sync and follow, with real files, in virtual time
// and on a simulated network. Each change of a disk passes a gate, which checks it, and can halt or kill its device before it.
//
// It has only tests, and they run on Linux. Begin with TestHistories. TestHistoriesFindBrokenRules checks that it can fail. A kill
// loses nothing that was written, so power failures are not covered. All devices have the same clock, and the ctimes of files are real.
package simulation
