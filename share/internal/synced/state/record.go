package state

import (
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/synced/excludes"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/messages"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Contact is what the data directory stores about another device.
type Contact struct {
	Addrs    []string  `json:"addrs,omitempty"`
	Seen     time.Time `json:"seen,omitzero"`      // until when this device has had its news
	Can      []string  `json:"can,omitempty"`      // see members.Abilities
	Partial  bool      `json:"partial,omitempty"`  // see messages.Summary.Partial
	Links    int64     `json:"links,omitempty"`    // see messages.Summary.Links
	Excludes bool      `json:"excludes,omitempty"` // see messages.Summary.Excludes; also true if its release does not say

	// Applied and Kept are the changes that the device has confirmed; see ../confirmed.go. Releases up to 0.5.0 store neither.
	Applied *StampDifference `json:"applied,omitempty"`
	Kept    *StampDifference `json:"kept,omitempty"`
}

// ToAddrInfo returns where to dial the device p.
func (c Contact) ToAddrInfo(p peer.ID) peer.AddrInfo {
	return peer.AddrInfo{ID: p, Addrs: ParseAddrs(c.Addrs)}
}

// ParseAddrs returns the valid addresses among the first messages.AddrsMax texts.
func ParseAddrs(texts []string) (addrs []ma.Multiaddr) {
	for _, text := range texts[:min(len(texts), messages.AddrsMax)] {
		if a, err := ma.NewMultiaddr(text); err == nil {
			addrs = append(addrs, a)
		}
	}
	return addrs
}

// FormatAddrs returns the first messages.AddrsMax different addresses as sorted texts.
func FormatAddrs(addrs []ma.Multiaddr) (texts []string) {
	for _, a := range addrs {
		if len(texts) < messages.AddrsMax && !slices.Contains(texts, a.String()) {
			texts = append(texts, a.String())
		}
	}
	slices.Sort(texts)
	return texts
}

// Includes is what a device remembers about the files that one .stignore includes.
type Includes struct {
	Times map[string]int64 `json:"times"`          // a stignore.Included
	Kept  [][]string       `json:"kept,omitempty"` // lists of patterns that have left these files, but that no person has ended
}

// CountStignoreRules returns the number of rules that were taken over from Syncthing.
func (r Record) CountStignoreRules() (n int) {
	for _, lines := range r.Stignores {
		n += len(lines)
	}
	for _, includes := range r.Includes {
		n += len(slices.Concat(includes.Kept...))
	}
	return n
}

// ListPatterns returns the patterns that apply on this device.
func (r Record) ListPatterns() []string { return r.NamedDirs.AddTo(r.Exclude) }

// HasOwnRules reports whether this device leaves files out by rules that the others do not have.
func (r Record) HasOwnRules() bool { return len(r.Exclude)+r.CountStignoreRules() > 0 }

// RecordVersion is the value of Record.V that this release reads and writes.
const RecordVersion = 1

// Record is what the data directory stores about a folder, except for its files.
type Record struct {
	V            int                `json:"v"`
	Dir          string             `json:"dir"`
	Name         names.Name         `json:"name"`
	Exclude      []string           `json:"exclude,omitempty"`
	AlsoSyncedBy string             `json:"also_synced_by,omitempty"`
	Members      []node.Envelope    `json:"members"`
	Contacts     map[string]Contact `json:"contacts,omitempty"` // by peer ID
	// Confirmed has the stamps that at least one of the contacts has applied.
	Confirmed index.Known `json:"confirmed,omitempty"`
	// NamedDirs has the directories that the patterns in Exclude have named; see ../named.go.
	NamedDirs excludes.NamedDirs `json:"named_dirs,omitempty"`
	// Stignores has the patterns of Syncthing's ignore files, by the local paths of their directories.
	Stignores map[string][]string `json:"stignores,omitempty"`
	// Includes has an entry for each of those files that includes others.
	Includes map[string]Includes `json:"includes,omitempty"`
	// Reading is true until the first device has read all of its files. Its index is early until then; see ../early.go.
	Reading bool `json:"reading,omitempty"`
	// EarlyStamp is a stamp of the early index that this device has got, until it has stored the rest. Otherwise it is zero.
	EarlyStamp index.Stamp `json:"early_stamp,omitzero"`
	// Joining is true until the files that were here before were compared with those of the other devices.
	Joining bool `json:"joining,omitempty"`
	// Invited is true while Joining is, if the device has joined by a code. Its empty index does not mean an empty folder.
	Invited bool `json:"invited,omitempty"`
	// Only has the paths that the user has chosen when joining, until the journal has that choice.
	Only map[names.Path]bool `json:"only,omitempty"`
	// Paused is true from the beginning of a pause, which ends at PausedUntil unless that is zero.
	Paused      bool      `json:"paused,omitempty"`
	PausedUntil time.Time `json:"paused_until,omitzero"`
	// Asked is true from the question about vanished files until all are back, or the user has answered.
	Asked bool `json:"asked,omitempty"`
	// LossAccepted is true once the user has accepted a loss. It makes this a working folder; see package losses.
	LossAccepted bool `json:"loss_accepted,omitempty"`
	// AddedSince is the ctime of the first file that was downloaded since a scan has last known all changes;
	// 0: there is none, or the system has no ctimes.
	AddedSince int64 `json:"added_since,omitempty"`
	// RestoredAt is when the folder was restored from a backup, in Unix nanoseconds; see ../backup.go. 0: nothing is left to ask.
	RestoredAt int64 `json:"restored_at,omitempty"`
	// LostSeen is the time of the newest version that was given up, and that the user has taken off the list.
	LostSeen int64 `json:"lost_seen,omitempty"`
	// These numbers of Folder are shown while the folder is not synced.
	Files     int64 `json:"files"`
	Size      int64 `json:"size"`
	AwayFiles int64 `json:"away_files,omitempty"`
	AwaySize  int64 `json:"away_size,omitempty"`
	// OldRemoved is when the directory with the old versions has vanished, until the user dismisses that, or they would have expired.
	OldRemoved time.Time `json:"old_removed,omitzero"`

	// OnlyHere is the last count of the files that no other device keeps.
	OnlyHere int64 `json:"only_here,omitempty"`

	// RenamedTwice has the entries that two devices have renamed differently; see ../twice.go.
	RenamedTwice []report.DoubleRename `json:"renamed_twice,omitempty"`

	// Former has the devices that have left since this one has joined, until the user dismisses them. Their names are untrusted.
	Former []report.FormerDevice `json:"former,omitempty"`

	// SetAside has the files that could not be used; see ../damage.go.
	SetAside []report.SetAsideFile `json:"set_aside,omitempty"`
	catalog.OldVersions
}

// IsPaused reports whether the folder is paused. The pause ends as soon as the wall clock or the monotonic clock says so.
func (r Record) IsPaused(now time.Time) bool {
	return r.Paused && (r.PausedUntil.IsZero() || (now.Before(r.PausedUntil) && now.Round(0).Before(r.PausedUntil)))
}

// LastContact returns until when the folder was last in sync with another device, or zero.
func (r Record) LastContact() (last time.Time) {
	for _, c := range r.Contacts {
		if c.Seen.After(last) {
			last = c.Seen
		}
	}
	return last
}
