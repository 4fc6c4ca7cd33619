package words

import (
	"encoding/json"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/lookup/reader"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	// shownName is the file in the data directory with a shownFile. The next command may run in another process.
	shownName     = "shown.json"
	shownMax      = 2000    // rows; the oldest ones go first
	shownBytesMax = 8 << 20 // enough for rows with the longest names
	shownLife     = 24 * time.Hour
	shownRecent   = 30 * time.Minute // for so long, the user has "just seen" a row
	shownRefresh  = 10 * time.Minute // a row that is shown again within this time causes no write
)

type shownFile struct {
	Version int        `json:"v"` // 1
	Rows    []shownRow `json:"rows"`
}

type shownRow struct {
	listedShare
	At time.Time `json:"at"`
	// IsOfDevice is true for a row of a device's list. A short ID is looked up in the current lists instead.
	IsOfDevice bool `json:"of_device,omitempty"`
}

// shownShares remembers the results of searches and the directories that were listed, so that their short IDs can be typed.
// It also knows which shares the user has just seen.
type shownShares struct {
	file string // empty: the rows are only kept in memory
	log  *slog.Logger

	mu       sync.Mutex // guards the fields below, and the file
	rows     []shownRow // newest first
	isLoaded bool
}

func (s *shownShares) setFile(c Config) {
	s.log = c.Log
	if !c.KeepsNoHistory {
		s.file = filepath.Join(c.Dir, shownName)
	}
}

// RememberHits records the results of a search.
func (in *Interpreter) RememberHits(hits []report.Hit) {
	var shares []listedShare
	for _, h := range hits {
		s := listedShare{Name: h.Name, ID: h.ID, Kind: h.Kind}
		if len(h.Publishers) == 1 {
			s.Publisher = h.Publishers[0]
		}
		if at := h.Inside; at != nil {
			s = listedShare{Name: at.Folder, ID: at.FolderID, Kind: names.KindDir, Holder: at.Device}
		}
		if !slices.Contains(shares, s) {
			shares = append(shares, s)
		}
	}
	in.shown.add(shares, false)
}

// RememberSeen records the shares in the lists of devices.
func (in *Interpreter) RememberSeen(listed []report.Listed) {
	var shares []listedShare
	for _, l := range listed {
		shares = append(shares, listedShare{Name: l.Name, ID: l.ID})
	}
	in.shown.add(shares, true)
}

// RememberListed records a file or directory whose entries were listed.
func (in *Interpreter) RememberListed(r reader.Resolved) {
	if holder, ok := reader.FindHolder(r); ok {
		in.shown.add([]listedShare{{Name: r.Name, ID: r.ID, Kind: r.Kind, Holder: holder}}, false)
	}
}

// ForgetShown deletes all rows.
func (in *Interpreter) ForgetShown() {
	s := &in.shown
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dropOldRows()
	if len(s.rows) > 0 {
		s.rows = nil
		s.save()
	}
}

func (s *shownShares) add(shares []listedShare, isOfDevice bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dropOldRows()
	var fresh []shownRow
	for _, share := range shares {
		isSame := func(r shownRow) bool { return r.listedShare == share && r.IsOfDevice == isOfDevice }
		i := slices.IndexFunc(s.rows, isSame)
		if i < 0 || time.Since(s.rows[i].At) >= shownRefresh {
			s.rows = slices.DeleteFunc(s.rows, isSame)
			fresh = append(fresh, shownRow{share, time.Now(), isOfDevice})
		}
	}
	if len(fresh) > 0 {
		s.rows = slices.Concat(fresh, s.rows)
		s.rows = s.rows[:min(len(s.rows), shownMax)]
		s.save()
	}
}

func (s *shownShares) list() (shares []listedShare) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dropOldRows()
	for _, r := range s.rows {
		if !r.IsOfDevice {
			shares = append(shares, r.listedShare)
		}
	}
	return shares
}

func (s *shownShares) hasRecent(name names.Name, id content.ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dropOldRows()
	return slices.ContainsFunc(s.rows, func(r shownRow) bool {
		return r.ID == id && r.Name.Lookup() == name.Lookup() && time.Since(r.At).Abs() < shownRecent
	})
}

// dropOldRows first reads the file if that was not done yet. The caller holds s.mu.
func (s *shownShares) dropOldRows() {
	if !s.isLoaded && s.file != "" {
		saved, _ := osfile.LoadJSON[shownFile](s.file, shownBytesMax) // a damaged file is set aside, and reported then
		s.rows = saved.Rows
		s.isLoaded = true
	}
	s.rows = slices.DeleteFunc(s.rows, func(r shownRow) bool { return time.Since(r.At).Abs() > shownLife })
}

// save only logs an error, because a search must work on a full disk. The caller holds s.mu.
func (s *shownShares) save() {
	if s.file == "" {
		return
	}
	data, err := json.Marshal(shownFile{Version: 1, Rows: s.rows})
	if err == nil {
		err = osfile.WriteFile(s.file, data)
	}
	if err != nil {
		s.log.Warn("saving the results of searches failed", "err", err)
	}
}
