package disk

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// FileProperties holds the properties of an existing file that its replacement gets as well: permissions, owner,
// and extended attributes.
type FileProperties struct {
	mode   fs.FileMode // permission bits; never setuid, setgid or sticky
	owner  fileOwner
	access []byte            // access ACL in the system's format; nil if there is none
	notes  map[string][]byte // extended attributes that users have set
}

// ReadProperties returns the properties of the file at name, or nil if there is no file. It follows symbolic
// links.
func ReadProperties(root *os.Root, name string) (*FileProperties, error) {
	info, err := root.Lstat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	open := func(flag int) (*os.File, error) { return root.OpenFile(name, flag, 0) }
	if info.Mode()&fs.ModeSymlink != 0 {
		at := filepath.Join(root.Name(), filepath.FromSlash(name)) // the link may point outside root
		info, err = os.Stat(at)
		if errors.Is(err, fs.ErrNotExist) {
			return nil, nil
		} else if err != nil {
			return &FileProperties{mode: 0o600}, nil
		}
		if !info.Mode().IsRegular() {
			return nil, nil // the link leads to a directory, which a file never replaces
		}
		open = func(flag int) (*os.File, error) { return osfile.OpenFile(at, flag, 0) }
	}
	r := &FileProperties{mode: info.Mode() & fs.ModePerm, owner: readFileOwner(info)}
	f, _, err := OpenShared(open)
	if err != nil {
		r.mode &^= 0o070 // remove the group's permissions, because they may be the mask of an ACL that can't be read
		return r, nil
	}
	defer f.Close()
	r.access, r.notes = readXattrs(f)
	return r, nil
}

// NewFileProperties returns the properties that a file gets if it is created in dir, such as the group and the ACL that it inherits.
func NewFileProperties(root *os.Root, dir string) (*FileProperties, error) {
	name := newProbeFileName(dir)
	f, err := root.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o666)
	if err != nil {
		return nil, NoSpace(err)
	}
	defer root.Remove(name)
	defer f.Close()

	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	access, _ := readXattrs(f)
	return &FileProperties{mode: info.Mode().Perm(), owner: readFileOwner(info), access: access}, nil
}

// Mode returns the permission bits.
func (p *FileProperties) Mode() fs.FileMode { return p.mode }

// GivesSameRights reports whether two files have the same mode, owner and ACL.
func (p *FileProperties) GivesSameRights(other *FileProperties) bool {
	return p.mode == other.mode && p.owner == other.owner && bytes.Equal(p.access, other.access)
}

// ApplyTo gives f the properties of the file that f replaces. Other users must not be able to read f before the
// call, because ApplyTo sets the permissions last. If mode is 0, f gets the mode of the replaced file. Otherwise
// f gets the given mode, without permissions for users who could not read the replaced file. If a property
// can't be set, f gets fewer permissions.
func (p *FileProperties) ApplyTo(f *os.File, mode fs.FileMode) error {
	if mode == 0 {
		mode = p.mode
	} else {
		mode = mode&0o700 | limitGroupAndOtherBits(mode, p.mode)
	}
	if !p.owner.applyTo(f) || !writeXattrs(f, p.access, p.notes) {
		mode = mode&^0o070 | mode&0o007<<3&mode // the group gets only permissions that all other users also have
	}
	defer p.owner.restoreAttributes(f) // last, because the mode would clear the attribute read-only
	return SetMode(f, mode)
}

// limitGroupAndOtherBits returns the permissions of a new file for its group and for other users. They can read or
// write the file only if both arguments allow it: the intended mode, and the mode of the replaced file. They can
// execute it only if the intended mode allows it and they can read the file.
func limitGroupAndOtherBits(mode, was fs.FileMode) fs.FileMode {
	kept := mode & was & 0o066
	return kept | mode&(kept&0o044>>2)
}

// RenameNew renames a file, or returns fs.ErrExist if the new name is in use. If the system can't do that in one step,
// RenameNew uses a hard link, which never overwrites a file. If the disk has no hard links, it uses a plain rename.
func RenameNew(root *os.Root, from, to string) error {
	var d OpenDir
	defer d.Close()
	return d.RenameNew(root, from, to)
}

// RenameNew is like the function RenameNew, and keeps the directory of from open.
func (d *OpenDir) RenameNew(root *os.Root, from, to string) error {
	return moveEntry(StepMove, root, from, to, func() error { return d.renameNew(root, from, to) })
}

func (d *OpenDir) renameNew(root *os.Root, from, to string) error {
	if d.tryRenameNew(root, from, to) {
		return nil
	}
	err := root.Link(from, to)
	switch {
	case err == nil:
		return root.Remove(from)
	case errors.Is(err, fs.ErrExist), errors.Is(err, fs.ErrNotExist):
		return err
	}
	if _, err := root.Lstat(to); err == nil {
		return fs.ErrExist
	}
	return osfile.RenameIn(root, from, to)
}
