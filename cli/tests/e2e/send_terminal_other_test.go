//go:build !linux

package e2e

import (
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

func sendToTerminal(t *testing.T, _, _ *lab.Peer) { t.Skip("terminals are made on Linux only") }
