// Package replicas stores the replicas that this peer has for groups, separately from the files that its user
// shares. A [Store] downloads a file or directory (Replicate), verifies and repairs it (Scrub), checks that this
// peer and others really have their replicas (Prove, Challenge), and removes it (Release). [Open] cleans up
// after a crash.
//
// The package knows nothing of groups, and does not decide which peer stores what: package coord does. Begin
// with store.go, which describes the files, and then replicate.go. chain.go explains how the versions of a large file
// share their data. Most of its tests are in package share, because they need real peers.
package replicas
