// Package tests is no floor. It answers: how do tests get files, lying peers and whole libraries?
// Its packages may import all floors, and only tests import them.
// Begin with librarytest/peer.go, which the tests in package integration use.
package tests
