package state

import (
	"bytes"
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
)

// ReadFolderID returns the ID of the folder whose journal is in dir, or "".
func ReadFolderID(dir string) string {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return ""
	}
	defer root.Close()
	head, _, _ := (&Journal{Name: JournalInFolder}).ReadHead(root) // after an error, head is zero
	return head.Folder
}

// ReadRecord reads the file of a Record, and checks it.
func ReadRecord(path string) (Record, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return Record{}, err
	}
	var r Record
	switch err := json.Unmarshal(data, &r); {
	case r.V > RecordVersion:
		return Record{}, ErrTooNew
	case err != nil || r.V != RecordVersion || !filepath.IsAbs(r.Dir) || len(r.Members) == 0:
		return Record{}, cmp.Or(err, ErrDamaged)
	}
	return r, nil
}

// SalvageRecord returns the fields that can be read from a file which ReadRecord refuses.
func SalvageRecord(path string) (r Record) {
	data, _ := os.ReadFile(path) // ReadRecord has reported the error
	if start, _, ok := bytes.Cut(data, []byte(`,"members":`)); ok && !json.Valid(data) {
		data = append(start, '}')
	}
	json.Unmarshal(data, &r) // after an error, it has the fields that could be read
	return r
}
