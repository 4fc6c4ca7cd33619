package synclab

import (
	"testing"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// ReplaceFreeSpace lets measure say how many bytes are free on the disk of a directory, for all peers of this process, until the
// test ends. Writes still succeed. No peer may be running.
func ReplaceFreeSpace(t *testing.T, measure func(dir string) int64) {
	disk.SetGate(spaceGate(measure))
	t.Cleanup(func() { disk.SetGate(nil) })
}

type spaceGate func(dir string) int64

func (spaceGate) Pass(_ disk.Step, take func() error) error { return take() }

func (g spaceGate) FreeSpace(dir string) int64 { return g(dir) }
