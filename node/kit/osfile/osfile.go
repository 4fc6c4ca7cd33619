// Package osfile opens and renames files like package os, so that Windows behaves like other systems: an open
// file can be renamed, replaced and deleted, and a virus scanner that reads a new file does not stop that.
// All packages use it instead of the functions of package os with the same names. durable.go writes files that
// survive a crash.
//
// Two rules of Windows remain for callers. A directory can't be renamed while a file in it is open. And only
// files can be locked, but not directories.
package osfile

import (
	"crypto/rand"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// Open is like os.Open.
func Open(name string) (*os.File, error) { return OpenFile(name, os.O_RDONLY, 0) }

// CreateTemp is like os.CreateTemp, but dir must be given.
func CreateTemp(dir, pattern string) (*os.File, error) {
	random := rand.Text()[:10]
	name := pattern + random
	if i := strings.LastIndexByte(pattern, '*'); i >= 0 {
		name = pattern[:i] + random + pattern[i+1:]
	}
	return OpenFile(filepath.Join(dir, name), os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
}

// Quote is like strconv.Quote, for a path in a message. It does not double the backslashes of Windows, as %q would.
func Quote(path string) string {
	quoted := strconv.Quote(path)
	if filepath.Separator == '\\' {
		return strings.ReplaceAll(quoted, `\\`, `\`)
	}
	return quoted
}

// ReadJSON decodes the JSON value at the start of a file into v. It reads at most limit bytes. After an error, v may
// have a part of the value.
func ReadJSON(name string, limit int64, v any) error {
	f, err := Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	return json.NewDecoder(io.LimitReader(f, limit)).Decode(v)
}
