package replicas

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/replicas/patch"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// pathOf returns the path of a plain file or of a patch.
func (s *Store) pathOf(name catalog.StoredName) string {
	if name.Base.IsZero() {
		return s.storedFilePath(name.ID)
	}
	return s.storedFilePath(name.ID) + "." + name.Base.Hex()
}

func parseStoredName(file string) (name catalog.StoredName, err error) {
	id, base, isPatch := strings.Cut(file, ".")
	name.ID, err = content.Parse(id)
	if err == nil && isPatch {
		name.Base, err = content.Parse(base)
	}
	return name, err
}

// Content is the unverified data of a stored content. It stays readable when its files are replaced or deleted.
type Content struct {
	patch.Data
	files []*os.File // the plain file, then the patches; the last one is the content's own
}

func (c *Content) Close() (err error) {
	for _, f := range c.files {
		err = errors.Join(err, f.Close())
	}
	return err
}

// PlainFile returns the file that has the whole content, or false for a patch. Close either the file or c.
func (c *Content) PlainFile() (*os.File, bool) {
	f, ok := c.Data.(*os.File)
	return f, ok
}

func (c *Content) ownFile() *os.File { return c.files[len(c.files)-1] }

// getTable returns a table without a base for a plain file.
func (c *Content) getTable(id content.ID) (patch.Table, error) {
	if f, isPatch := c.Data.(*patch.File); isPatch {
		return f.Table, nil
	}
	info, err := c.ownFile().Stat()
	if err != nil {
		return patch.Table{}, err
	}
	return patch.Table{ID: id, Size: info.Size()}, nil
}

func (c *Content) dropFromCache() {
	for _, f := range c.files {
		disk.DropFromCache(f)
	}
}

// sync makes the data and the names of the files survive a crash.
func (c *Content) sync(store string) (err error) {
	dirs := map[string]bool{}
	for _, f := range c.files {
		err = errors.Join(err, f.Sync())
		dirs[filepath.Dir(f.Name())] = true
	}
	return errors.Join(err, syncDirs(store, dirs))
}

// unusableError names the content whose file is missing or has a damaged table.
type unusableError struct {
	error
	id content.ID
}

func (e *unusableError) Unwrap() error { return e.error }

// openContent returns report.ErrNotShared if the content has no record. The caller does not hold s.changing.
func (s *Store) openContent(id content.ID) (*Content, error) {
	open := func() (*Content, error) {
		needed, err := s.listNeededFiles(id)
		if err != nil {
			return nil, err
		}
		return s.openFiles(listNames(needed), openForReading)
	}
	if c, err := open(); err == nil || errors.Is(err, report.ErrNotShared) {
		return c, err
	}

	s.changing.RLock() // a file may just have been replaced
	defer s.changing.RUnlock()
	return open()
}

// listNeededFiles returns the bases of a content, beginning with the plain file, and then the content itself.
func (s *Store) listNeededFiles(id content.ID) ([]catalog.StoredFile, error) {
	r, ok, err := s.Catalog.Replicas.GetStored(id)
	if ok && !r.IsPatch() {
		return []catalog.StoredFile{{ID: id, StoredRecord: r}}, nil
	}
	if err != nil {
		return nil, err
	}

	chain, err := s.Catalog.Replicas.Chain(id)
	if err == nil && len(chain) == 0 {
		err = report.ErrNotShared
	}
	return chain[:1+slices.IndexFunc(chain, func(f catalog.StoredFile) bool { return f.ID == id })], err
}

func listNames(files []catalog.StoredFile) (names []catalog.StoredName) {
	for _, f := range files {
		names = append(names, f.Name())
	}
	return names
}

func openForReading(path string) (*os.File, error) {
	f, _, err := disk.OpenSharedPath(path)
	return f, err
}

// openFiles opens a plain file and the patches that follow it. Its error is an *unusableError.
func (s *Store) openFiles(names []catalog.StoredName, open func(path string) (*os.File, error)) (*Content, error) {
	c := &Content{}
	for _, name := range names {
		f, err := open(s.pathOf(name))
		if err == nil {
			err = c.addFile(f, name)
		}
		if err != nil {
			c.Close()
			return nil, &unusableError{err, name.ID}
		}
	}
	return c, nil
}

func (c *Content) addFile(f *os.File, name catalog.StoredName) error {
	c.files = append(c.files, f)
	if name.Base.IsZero() {
		c.Data = f
		return nil
	}

	table, err := patch.ReadTable(f, name.ID, name.Base)
	if err != nil {
		return fmt.Errorf("%s: %w", f.Name(), err)
	}
	c.Data = patch.Open(table, f, c.Data)
	return nil
}

// isOnDisk reports whether the file of a content has the right size, and its bases exist. The caller does not hold s.changing.
func (s *Store) isOnDisk(id content.ID) bool {
	check := func() bool {
		needed, err := s.listNeededFiles(id)
		return err == nil && !slices.ContainsFunc(needed, func(f catalog.StoredFile) bool {
			info, err := os.Stat(s.pathOf(f.Name()))
			return err != nil || (f.ID == id && info.Size() != f.FileSize())
		})
	}
	if check() {
		return true
	}

	s.changing.RLock() // a file may just have been replaced
	defer s.changing.RUnlock()
	return check()
}

// verifyContent returns ErrDamaged if data does not have this ID.
func verifyContent(ctx context.Context, id content.ID, data *io.SectionReader) error {
	found, _, err := disk.Hash(ctx, data, data.Size(), false, func(int) {})
	if err == nil && found != id {
		err = fmt.Errorf("%s: %w", id, ErrDamaged)
	}
	return err
}
