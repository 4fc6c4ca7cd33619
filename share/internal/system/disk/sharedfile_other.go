//go:build !linux

package disk

import "os"

// SharedFile is a regular file that is open for reading. Only on Linux is it cheaper than an os.File.
type SharedFile struct{ file *os.File }

// OpenSharedFile is like OpenSharedPath. The caller must close the file.
func OpenSharedFile(path string) (*SharedFile, Identity, error) {
	file, info, err := OpenSharedPath(path)
	if err != nil {
		return nil, Identity{}, err
	}
	return &SharedFile{file}, IdentityOf(info), nil
}

// OSFile returns f as an os.File. Closing one of the two closes both.
func (f *SharedFile) OSFile() *os.File { return f.file }

// ReadAt implements io.ReaderAt.
func (f *SharedFile) ReadAt(b []byte, at int64) (int, error) { return f.file.ReadAt(b, at) }

// Close may be called twice.
func (f *SharedFile) Close() { f.file.Close() }
