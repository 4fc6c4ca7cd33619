package offer

import (
	"crypto/sha256"
	"encoding/hex"
	"os"
	"path/filepath"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// The paths in the directories of an offer are too many for the book, which is written at each change. So each directory has a
// file, offered/OFFER/DIRECTORY, which lasts as long as its offer is open. The desk does not look into it.
const pathsDirName = "offered"

// digestForFileName returns a file name for any text. The ID of an offer may come from another peer.
func digestForFileName(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:12])
}

func (d *Desk) pathsDir(id string) string {
	return filepath.Join(d.cfg.Dir, pathsDirName, digestForFileName(id))
}

// SavePaths stores the paths that an offer has in the directory dir. The offer need not exist yet.
func (d *Desk) SavePaths(id, dir string, paths []byte) error {
	return d.saveBesideOffer(id, digestForFileName(dir), paths)
}

func (d *Desk) saveBesideOffer(id, name string, data []byte) error {
	if err := os.MkdirAll(d.pathsDir(id), 0o700); err != nil {
		return err
	}
	return osfile.WriteFile(filepath.Join(d.pathsDir(id), name), data)
}

// LoadPaths returns what SavePaths has stored, or fs.ErrNotExist.
func (d *Desk) LoadPaths(id, dir string) ([]byte, error) {
	return os.ReadFile(filepath.Join(d.pathsDir(id), digestForFileName(dir)))
}

// guestsFileName is a further file beside those of the directories. The link of the offer keeps the progress of its guests there.
const guestsFileName = "guests.json"

// SaveGuests stores data for as long as an offer is open.
func (d *Desk) SaveGuests(id string, data []byte) error {
	return d.withOpenOffer(id, func(*sentOffer) error { return d.saveBesideOffer(id, guestsFileName, data) })
}

// LoadGuests returns what SaveGuests has stored, or fs.ErrNotExist.
func (d *Desk) LoadGuests(id string) ([]byte, error) {
	return os.ReadFile(filepath.Join(d.pathsDir(id), guestsFileName))
}

// RemovePaths removes what SavePaths and SaveGuests have stored for an offer. After an error, the next Open tries again.
func (d *Desk) RemovePaths(id string) { os.RemoveAll(d.pathsDir(id)) }

// removeUnusedPaths removes the paths that a killed process has left behind.
func (d *Desk) removeUnusedPaths() {
	used := map[string]bool{}
	for _, s := range d.store.Sent {
		used[digestForFileName(s.ID)] = s.isOpen()
	}
	all := filepath.Join(d.cfg.Dir, pathsDirName)
	entries, _ := os.ReadDir(all) // it exists only after a directory was sent
	for _, e := range entries {
		if !used[e.Name()] {
			os.RemoveAll(filepath.Join(all, e.Name()))
		}
	}
}

// RecordChangedPaths sets the fields LaterFiles and MissingPaths of an offer, if that is open.
func (d *Desk) RecordChangedPaths(id string, later, missing int64) {
	d.withOpenOffer(id, func(s *sentOffer) error {
		if s.LaterFiles == later && s.MissingPaths == missing {
			return nil
		}
		s.LaterFiles = later
		s.MissingPaths = missing
		return d.saveOffers()
	})
}
