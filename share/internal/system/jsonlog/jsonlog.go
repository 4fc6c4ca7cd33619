// Package jsonlog stores files of JSON lines that grow at their end, and are rewritten now and then: the journals and the
// history of folders, and the activity list. A crash leaves at most a last line that is cut off, which Read leaves out.
//
// What the lines mean, and what happens to a damaged file, is left to its owner.
package jsonlog

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"io"
	"os"
	"path"
	"sync"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// File is the place of a log, which only its owner can read. One goroutine at a time may write to it.
type File struct {
	Root *os.Root // nil: Name is a path in the data directory
	Name string
}

// ErrLineTooLong means that a log is damaged.
var ErrLineTooLong = errors.New("a line is too long")

const bufferBytes = 64 << 10

// Read calls visit with each whole line, including its line break, until visit returns an error. The line is valid only during
// the call. Read returns the length of the lines that visit has accepted.
func (f File) Read(lineMax int, visit func(line []byte) error) (size int64, err error) {
	file, _, err := disk.OpenShared(f.open)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	lines := bufio.NewScanner(file)
	lines.Buffer(make([]byte, min(bufferBytes, lineMax)), lineMax)
	lines.Split(splitWholeLines)
	for lines.Scan() {
		if err := visit(lines.Bytes()); err != nil {
			return size, err
		}
		size += int64(len(lines.Bytes()))
	}
	if lines.Err() == bufio.ErrTooLong {
		return size, ErrLineTooLong
	}
	return size, lines.Err()
}

func splitWholeLines(data []byte, _ bool) (advance int, line []byte, err error) {
	if end := bytes.IndexByte(data, '\n') + 1; end > 0 {
		return end, data[:end], nil
	}
	return 0, nil, nil
}

// Append writes lines after the first size bytes, waits until they are on the disk, and returns the new size. After an error, it
// takes the lines back. write may ignore the errors of its writer.
func (f File) Append(size int64, write func(io.Writer) error) (int64, error) {
	return f.appendLines(size, write, disk.SyncOpen)
}

// AppendUnsynced is like Append, for lines that a power failure may take.
func (f File) AppendUnsynced(size int64, write func(io.Writer) error) (int64, error) {
	return f.appendLines(size, write, func(*os.File) error { return nil })
}

func (f File) appendLines(size int64, write func(io.Writer) error, sync func(*os.File) error) (int64, error) {
	err := f.takeStep(func() error {
		file, err := f.open(os.O_WRONLY)
		if err != nil {
			return err
		}
		defer file.Close()
		end, err := writeFrom(file, size, write)
		if err = cmp.Or(err, sync(file)); err != nil {
			return errors.Join(err, file.Truncate(size))
		}
		size = end
		return nil
	})
	return size, err
}

// writeFrom replaces all that a file has from an offset on, and returns its new size.
func writeFrom(file *os.File, offset int64, write func(io.Writer) error) (int64, error) {
	if end, err := file.Seek(0, io.SeekEnd); err != nil || end != offset {
		_, err = file.Seek(offset, io.SeekStart)
		if err := cmp.Or(err, file.Truncate(offset)); err != nil {
			return 0, err
		}
	}
	out := writers.Get().(*bufio.Writer)
	defer writers.Put(out)
	out.Reset(file)
	if err := cmp.Or(write(out), out.Flush()); err != nil {
		return 0, err
	}
	return file.Seek(0, io.SeekCurrent)
}

var writers = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, bufferBytes) }}

// Rewrite replaces or creates the log, and returns its size. A crash leaves either the old or the new log. write may read the
// old one, and may ignore the errors of its writer.
func (f File) Rewrite(write func(io.Writer) error) (size int64, err error) {
	temp := File{f.Root, f.Name + ".new"}
	err = f.takeStep(func() error {
		temp.remove() // left by a crash
		file, err := temp.open(os.O_WRONLY | os.O_CREATE | os.O_EXCL)
		if err != nil {
			return err
		}
		defer temp.remove() // after an error
		size, err = writeFrom(file, 0, write)
		if err != nil {
			return errors.Join(err, file.Close())
		}
		return f.replaceWith(file, temp.Name)
	})
	return size, err
}

// replaceWith closes a file, and gives it the name of the log.
func (f File) replaceWith(file *os.File, name string) error {
	if f.Root == nil {
		return osfile.ReplaceFile(f.Name, file)
	}
	if err := cmp.Or(disk.SyncOpen(file), file.Close()); err != nil {
		return err
	}
	if err := osfile.RenameIn(f.Root, name, f.Name); err != nil {
		return err
	}
	return disk.SyncRoot(f.Root, path.Dir(f.Name))
}

func (f File) takeStep(take func() error) error {
	dir := ""
	if f.Root != nil {
		dir = f.Root.Name()
	}
	return disk.Change(disk.StepWrite, dir, f.Name, take)
}

func (f File) open(flag int) (*os.File, error) {
	if f.Root == nil {
		return osfile.OpenFile(f.Name, flag, 0o600)
	}
	return f.Root.OpenFile(f.Name, flag, 0o600)
}

func (f File) remove() error {
	if f.Root == nil {
		return os.Remove(f.Name)
	}
	return f.Root.Remove(f.Name)
}
