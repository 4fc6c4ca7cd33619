package service

import (
	"io"
	"os"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// entry is something by which a desktop starts p2pshare. Most entries are files. The text of a Windows shortcut or registry
// key is its command line, and that of a macOS app is its script. Each system has its own readEntry, writeEntry and removeEntry.
type entry struct{ path, text string }

const entryBytesMax = 1 << 20

func readEntryFile(path string) (string, error) {
	f, err := osfile.OpenFile(path, os.O_RDONLY, 0)
	if err != nil {
		return "", err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, entryBytesMax))
	return string(data), err
}
