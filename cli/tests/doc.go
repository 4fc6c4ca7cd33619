// Package tests is no floor. It has the tests of the whole program: e2e runs it as real processes, household runs its commands in
// virtual time, and checks reads its source.
package tests
