package follower

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/node/kit/strictjson"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// Each followed group has a directory below Config.Dir. Each file is a sealedFile.
//
//	<64 hex>/follow.json   followFile; without it the directory is ignored
//	<64 hex>/names.json    cachedAnswers: resolved names, status and members
//	<64 hex>/pins.json     cachedPins: the list of pins
const (
	followFileName = "follow.json"
	namesFileName  = "names.json"
	pinsFileName   = "pins.json"
	followFormat   = 1
	cacheFileMax   = 64 << 20
)

// Limits of the cache of one group.
const (
	cachedNamesMax = 4096           // the oldest answers are removed first
	cachedPinsMax  = 20_000         // only the beginning of a longer list is cached
	cachedPinBytes = 16 << 20       // maximum total length of the names in a cached list
	cacheSaveWait  = 12 * time.Hour // time between two writes that only update the age of answers
)

type sealedFile struct {
	V    int             `json:"v"`
	Sum  string          `json:"sum"` // BLAKE3 of the bytes of Body, in hex
	Body json.RawMessage `json:"body"`
}

// followFile has what is needed to reach a followed group.
type followFile struct {
	ID      record.GroupID       `json:"id"`
	Name    string               `json:"name"` // the local name
	Epoch   uint64               `json:"epoch"`
	Members []record.KnownMember `json:"members"` // the members to ask, voters first
}

// cachedAnswers are the last answers of members, except for the list of pins.
type cachedAnswers struct {
	Names   map[string]cachedName `json:"names,omitempty"` // the keys are lookup forms, see share.LookupForm
	Status  *report.Status        `json:"status,omitempty"`
	Members []report.Member       `json:"members,omitempty"`
	At      int64                 `json:"at"` // when Status arrived, in Unix milliseconds
}

type cachedName struct {
	Binding *pinset.Binding `json:"binding,omitempty"` // nil: the name was not found
	Index   uint64          `json:"index"`
	At      int64           `json:"at"`
}

type cachedPins struct {
	Pins  []report.Pin `json:"pins"`
	More  bool         `json:"more,omitempty"` // the group has more pins than these
	Index uint64       `json:"index"`
	At    int64        `json:"at"` // Unix milliseconds; 0: nothing is cached
}

// resolveNameFromCache returns the binding of a name, given its lookup form (see names.LookupForm), from the newer
// of the two caches. It returns wire.ErrNotFound if the name had no binding, and ErrNotCached if neither
// cache covers the name.
func resolveNameFromCache(names cachedAnswers, pins cachedPins, lookup string) (b pinset.Binding, index uint64, at int64, err error) {
	n, asked := names.Names[lookup]
	listed := pins.At > n.At || (!asked && pins.At > 0)
	if listed {
		i := slices.IndexFunc(pins.Pins, func(p report.Pin) bool { return findPinDisplayName(p, lookup) != "" })
		switch {
		case i < 0 && !pins.More:
			return b, pins.Index, pins.At, wire.ErrNotFound
		case i >= 0:
			p := pins.Pins[i]
			b = pinset.Binding{Name: findPinDisplayName(p, lookup), ID: p.ID, Kind: p.Kind, Size: p.Size, By: p.By, Index: p.Index}
			if asked && n.Binding != nil && n.Binding.ID == p.ID {
				b = *n.Binding // the cached name, unlike the pin, has the log index of the binding and the peer that made it
			}
			return b, pins.Index, pins.At, nil
		}
	}
	switch {
	case asked && n.Binding == nil:
		return b, n.Index, n.At, wire.ErrNotFound
	case asked:
		return *n.Binding, n.Index, n.At, nil
	}
	return b, 0, 0, ErrNotCached
}

var ErrNotCached = errors.New("there is no cached answer")

func findPinDisplayName(p report.Pin, lookup string) string {
	for _, n := range p.Names {
		if l, err := share.LookupForm(n); err == nil && l == lookup {
			return n
		}
	}
	return ""
}

// add adds an answer, and removes the oldest one if there are too many.
func (k *cachedAnswers) add(lookup string, n cachedName) {
	names := map[string]cachedName{} // a copy, because another goroutine may be writing the old map to disk
	oldest := ""
	for l, x := range k.Names {
		names[l] = x
		if oldest == "" || x.At < names[oldest].At {
			oldest = l
		}
	}
	if _, known := names[lookup]; !known && len(names) >= cachedNamesMax {
		delete(names, oldest)
	}
	names[lookup] = n
	k.Names = names
}

// isPlausibleBinding reports whether a member's answer is within the limits of a group's state. This function
// and those below prevent a hostile member from filling the disk.
func isPlausibleBinding(b pinset.Binding) bool {
	return len(b.Name) <= pinset.NameBytesMax && len(b.By) <= pinset.PeerBytesMax && !b.ID.IsZero()
}

func isPlausiblePin(p report.Pin) bool {
	return len(p.Names) <= pinset.NamesPerPinMax && len(p.By) <= pinset.PeerBytesMax &&
		!slices.ContainsFunc(p.Names, func(n string) bool { return len(n) > pinset.NameBytesMax })
}

func isPlausibleMember(m report.Member) bool {
	return record.ValidPeer(m.Peer) && len(m.Zone) <= pinset.ZoneBytesMax && len(m.By) <= pinset.PeerBytesMax &&
		len(m.Addrs) <= pinset.AddrsMax &&
		!slices.ContainsFunc(m.Addrs, func(a string) bool { return len(a) > pinset.AddrBytesMax })
}

func isPlausibleStatus(s report.Status) bool {
	return len(s.Name) <= pinset.NameBytesMax && len(s.Leader) <= pinset.PeerBytesMax &&
		len(s.Peer) <= pinset.PeerBytesMax && len(s.Voters) <= pinset.MembersMax &&
		!slices.ContainsFunc(s.Voters, func(p pinset.Peer) bool { return len(p) > pinset.PeerBytesMax })
}

// writeChecksummed replaces a file. A crash leaves either the old or the new one.
func writeChecksummed(dir, name string, v any) error {
	body, err := json.Marshal(v)
	if err != nil {
		return err
	}
	data, err := json.Marshal(sealedFile{V: followFormat, Sum: content.Root(body).Hex(), Body: body})
	if err != nil {
		return err
	}
	return osfile.WriteFile(filepath.Join(dir, name), data)
}

var errDamaged = errors.New("damaged")

// readChecksummed decodes a file that writeChecksummed has written. The error matches fs.ErrNotExist if there is no
// file, and errDamaged if its content is wrong.
func readChecksummed(dir, name string, v any) error {
	path := filepath.Join(dir, name)
	info, err := os.Stat(path)
	if err == nil && info.Size() > cacheFileMax {
		err = fmt.Errorf("%s is %w: it is too long", path, errDamaged)
	}
	if err != nil {
		return err
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	var f sealedFile
	if err := strictjson.Decode(data, &f); err != nil {
		return fmt.Errorf("%s is %w: %w", path, errDamaged, err)
	}
	switch {
	case f.V != followFormat:
		return fmt.Errorf("%s is of version %d, this program reads %d: use a newer p2pshare", path, f.V, followFormat)
	case f.Sum != content.Root(f.Body).Hex():
		return fmt.Errorf("%s is %w: its checksum is wrong", path, errDamaged)
	}
	if err := strictjson.Decode(f.Body, v); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

func readCacheFile(dir, name string, v any) error {
	err := readChecksummed(dir, name, v)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
