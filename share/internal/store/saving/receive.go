package saving

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// ErrTooLarge means that an upload has more bytes than allowed.
var ErrTooLarge = errors.New("too large")

const (
	// receiveNames is how many files with the same name can be saved under different numbers. The limit is
	// high because iPhones name every picture taken for an upload "image.jpg".
	receiveNames = 10_000
	// receiveStep is how many bytes are received between two checks of the free disk space.
	receiveStep = 16 << 20
	// ReceivedTemp is the beginning of the temporary names of unfinished uploads. These files are directly in
	// the root directory.
	ReceivedTemp = ".p2pshare-upload"
)

// IncomingFile has the same fields as share.Incoming, which documents them.
type IncomingFile struct {
	Path     names.Path
	Size     int64
	Max      int64
	Unsynced bool
}

// Receive saves an upload under r.Path. If a file with this name exists, it adds the first free number, for
// example "talk (2).mp4". The file gets its name when it is complete, so a crash leaves only a temporary
// file, see ReceivedTemp. For foreign, see Job.Foreign.
//
// beforeNaming, which may be nil, is called with the free name that the file is about to get. Its error ends the upload.
func Receive(root *os.Root, sys disk.System, r IncomingFile, foreign bool, in io.Reader, beforeNaming func(name string) error) (saved string, size int64, err error) {
	p := &partialFile{root: root, name: numberedName(sys, r.Path, 1), foreign: foreign}
	named := func(try func() error) error {
		for i := 1; i <= receiveNames; i++ {
			p.name = numberedName(sys, r.Path, i)
			if err := try(); !errors.Is(err, fs.ErrExist) {
				return err
			}
		}
		return report.Explainf(report.ErrRefused, "%s: %d files with this name already exist", names.Escape(path.Base(string(r.Path))), receiveNames)
	}
	if r.Size < 0 || r.Size > receiveStep { // check before a long upload whether this disk supports the name
		if err := named(func() error { return checkCreatable(root, p.name) }); err != nil {
			return "", 0, disk.NoSpace(err)
		}
	}
	// The name is random, so that moveToFreeName can't rename the file of another upload.
	p.temp = ReceivedTemp + " " + rand.Text() + disk.PartialSuffix
	p.file, err = root.OpenFile(p.temp, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return "", 0, disk.NoSpace(err)
	}
	size, err = receiveBytes(p.file, in, r.Max)
	if err == nil && r.Size >= 0 && size != r.Size {
		err = fmt.Errorf("only %d of %d bytes arrived", size, r.Size)
	}
	if err == nil {
		err = p.setModeAndTime(false)
	}
	if err == nil && !r.Unsynced {
		err = disk.SyncOpen(p.file)
	}
	if err == nil {
		err = named(func() error { return p.moveToFreeName(beforeNaming) })
	}
	if err != nil {
		p.removeAndClose()
		return "", 0, err
	}
	p.close()
	if r.Unsynced {
		return p.name, size, nil
	}
	return p.name, size, disk.SyncRoot(root, path.Dir(p.name))
}

// moveToFreeName renames the temporary file to p.name if that name is free. Without hard links, it reserves the
// name first, because another upload may try the same one.
func (p *partialFile) moveToFreeName(beforeNaming func(name string) error) error {
	if beforeNaming != nil {
		if _, err := p.root.Lstat(p.name); err == nil {
			return fs.ErrExist
		}
		if err := beforeNaming(p.name); err != nil {
			return err
		}
	}

	err := p.root.Link(p.temp, p.name)
	if err == nil {
		return p.root.Remove(p.temp)
	}
	if errors.Is(err, fs.ErrExist) {
		return err
	}
	f, err := p.root.OpenFile(p.name, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	f.Close()
	if err := p.moveToTarget(true); err != nil {
		return errors.Join(err, p.root.Remove(p.name))
	}
	return nil
}

func checkCreatable(root *os.Root, name string) error {
	f, err := root.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), root.Remove(name))
}

func receiveBytes(f *os.File, in io.Reader, max int64) (size int64, err error) {
	in = io.LimitReader(in, max+1)
	for {
		if err := disk.CheckSpace(f, receiveStep); err != nil {
			return size, err
		}
		disk.StartWriteback(f, false)
		n, err := io.CopyN(f, in, receiveStep)
		size += n
		if size > max {
			return size, fmt.Errorf("it has more than %d bytes: %w", max, ErrTooLarge)
		}
		if errors.Is(err, io.EOF) {
			return size, nil
		}
		if err != nil {
			return size, disk.NoSpace(err)
		}
	}
}

// numberedName returns p with a file name that sys supports. If number is 2 or more, it is added to the name.
func numberedName(sys disk.System, p names.Path, number int) string {
	dir, base := path.Split(string(p))
	local, _ := sys.Name(names.Name(disk.NumberedName(base, number)))
	return dir + local
}
