//go:build !linux

package e2e

import "testing"

func touchMemory(testing.TB, int64) {}
