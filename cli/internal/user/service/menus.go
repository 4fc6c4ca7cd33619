package service

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
)

// Menus is the set of entries that show p2pshare in the start menu and the file managers, and let it open links.
// They lead to the data directory that has switched them on last. Entries that p2pshare has not written are never changed.
type Menus struct {
	system, home string
	env          func(string) string
}

// menusRecord is the file menus.json in the data directory. It exists while the menus are switched on.
type menusRecord struct {
	Program  string   `json:"program"`
	Settings []string `json:"settings,omitempty"` // see Menus.DaemonVariables
	Dirs     []string `json:"dirs,omitempty"`     // directories that were made for the entries
}

// FindMenus returns the menus of this user for the data directory home.
func FindMenus(env func(string) string, home string) Menus { return Menus{runtime.GOOS, home, env} }

// IsSupported reports whether this system has a place for the entries.
func (m Menus) IsSupported() bool {
	entries := m.listEntries("")
	return len(entries) > 0 && filepath.IsAbs(entries[0].path)
}

// IsEnabled reports whether there are entries that lead to this data directory.
func (m Menus) IsEnabled() bool {
	return m.IsSupported() && slices.ContainsFunc(m.listEntries(""), m.ownsEntry)
}

func (m Menus) ownsEntry(e entry) bool {
	text, _ := readEntry(e.path) // an entry that can't be read counts as somebody else's
	_, own := m.chooseMarks()
	return strings.Contains(text, own)
}

// DaemonVariables returns the flags and variables that p2pshare had when the menus were switched on, as variables.
// A daemon that an entry starts needs them, because they may restrict who can reach it.
func (m Menus) DaemonVariables() ([]string, error) {
	record, err := m.readRecord()
	return record.Settings, err
}

var proxyVariables = []string{"P2PSHARE_PROXY", "HTTPS_PROXY", "https_proxy", "ALL_PROXY", "all_proxy", "NO_PROXY", "no_proxy"}

// Switch writes or removes the entries, and returns their paths.
func (m Menus) Switch(running *config.Settings, on bool) (paths []string, err error) {
	if !m.IsSupported() {
		return nil, fault.Errorf(fault.Refused, "this system has no menus in which p2pshare could be shown").OfKind(fault.KindSettingLocked)
	}
	record, _ := m.readRecord() // a damaged record is replaced or removed
	if !on {
		return m.removeEntries(record)
	}
	record.Program, err = programPath()
	if err != nil {
		return nil, err
	}
	record.Settings, err = running.OverridesAsVariables()
	if err != nil {
		return nil, err
	}
	for _, name := range proxyVariables { // they may have a password, but only this user can read the record
		if value := m.env(name); value != "" {
			record.Settings = append(record.Settings, name+"="+value)
		}
	}
	paths, err = m.writeEntries(&record)
	if err != nil {
		m.removeEntries(record) // the first error is the one to report
		return nil, err
	}
	return paths, nil
}

func (m Menus) writeEntries(record *menusRecord) (written []string, err error) {
	for _, word := range []string{record.Program, m.home} {
		if hasControlCharacter(word) {
			return nil, fmt.Errorf("%s has a control character", share.Escape(word))
		}
	}
	mark, _ := m.chooseMarks()
	entries := slices.DeleteFunc(m.listEntries(record.Program), func(e entry) bool {
		text, err := readEntry(e.path)
		return !errors.Is(err, fs.ErrNotExist) && !strings.Contains(text, mark)
	})
	if len(entries) == 0 {
		return nil, fault.Errorf(fault.Refused, "%s was not written by p2pshare: remove it first", share.Escape(m.listEntries("")[0].path))
	}
	for _, e := range entries {
		for dir := filepath.Dir(e.path); filepath.IsAbs(dir) && !console.PathExists(dir) && !slices.Contains(record.Dirs, dir); dir = filepath.Dir(dir) {
			record.Dirs = append(record.Dirs, dir)
		}
	}
	if err := m.writeRecord(record); err != nil {
		return nil, err
	}
	for _, e := range entries {
		if err := writeEntry(e); err != nil {
			return written, err
		}
		written = append(written, e.path)
	}
	return written, nil
}

func (m Menus) removeEntries(record menusRecord) (removed []string, err error) {
	for _, e := range m.listEntries("") {
		if !m.ownsEntry(e) {
			continue
		}
		if err := removeEntry(e.path); err != nil {
			return removed, err
		}
		removed = append(removed, e.path)
	}
	slices.Sort(record.Dirs)
	for _, dir := range slices.Backward(record.Dirs) {
		if info, err := os.Lstat(dir); err == nil && info.IsDir() {
			os.Remove(dir) // fails if other programs use it now
		}
	}
	return removed, osfile.RemoveAll(m.recordPath())
}

func (m Menus) recordPath() string { return filepath.Join(m.home, "menus.json") }

// writeRecord sets up a new data directory first, because a peer refuses one that has only unknown files.
func (m Menus) writeRecord(record *menusRecord) error {
	if err := share.CheckMounted(m.home, m.home); err != nil {
		return err
	}
	if !console.PathExists(filepath.Join(m.home, "format")) {
		home, err := node.OpenHome(m.home)
		if err != nil {
			return err
		}
		home.Close()
	}
	data, _ := json.Marshal(record) // can't fail: these are strings
	return osfile.WriteFile(m.recordPath(), data)
}

// readRecord leaves a damaged file in place, so that no daemon starts without its settings.
func (m Menus) readRecord() (record menusRecord, _ error) {
	text, err := readEntryFile(m.recordPath())
	if errors.Is(err, fs.ErrNotExist) {
		return record, nil
	}
	if err != nil || json.Unmarshal([]byte(text), &record) != nil {
		return menusRecord{}, fault.Errorf(fault.Failed, "%s can't be read", share.Escape(m.recordPath())).WithHint("p2pshare ui --menus=on writes it again")
	}
	return record, nil
}
