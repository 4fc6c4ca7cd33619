package sharetest

import (
	"bytes"
	"errors"
	"os"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// Changes are the ways in which a shared file can change between Add and Get. After each of them, the file
// must not be served as the original content.
var Changes = map[string]func(path string, data []byte) error{
	"edited": func(path string, data []byte) error { return os.WriteFile(path, Flipped(data, 300_000), 0o644) },
	"edited, and the time set back": func(path string, data []byte) error {
		info, err := os.Stat(path)
		if err != nil {
			return err
		}
		return errors.Join(os.WriteFile(path, Flipped(data, 5), 0o644), os.Chtimes(path, info.ModTime(), info.ModTime()))
	},
	"truncated": func(path string, data []byte) error { return os.Truncate(path, int64(len(data)-1)) },
	"emptied":   func(path string, _ []byte) error { return os.Truncate(path, 0) },
	"edited and grown": func(path string, data []byte) error {
		return os.WriteFile(path, append(Flipped(data, 5), 1), 0o644)
	},
	"replaced": func(path string, data []byte) error {
		info, err := os.Stat(path)
		if err != nil {
			return err
		}
		return errors.Join(os.WriteFile(path+".new", Flipped(data, 7), 0o644),
			os.Chtimes(path+".new", info.ModTime(), info.ModTime()), osfile.Rename(path+".new", path))
	},
	"deleted": func(path string, _ []byte) error { return os.Remove(path) },
	"swapped for a link": func(path string, data []byte) error {
		return errors.Join(os.WriteFile(path+".other", Flipped(data, 0), 0o644), os.Remove(path), os.Symlink(path+".other", path))
	},
	"swapped for a link to nothing": func(path string, _ []byte) error {
		return errors.Join(os.Remove(path), os.Symlink("nothing", path))
	},
	"swapped for a directory": func(path string, _ []byte) error { return errors.Join(os.Remove(path), os.Mkdir(path, 0o755)) },
	"swapped for a FIFO":      func(path string, _ []byte) error { return errors.Join(os.Remove(path), MakeFIFO(path)) },
}

// Flipped returns a copy of data in which one bit of the byte at this offset differs.
func Flipped(data []byte, at int) []byte {
	b := bytes.Clone(data)
	b[at] ^= 1
	return b
}
