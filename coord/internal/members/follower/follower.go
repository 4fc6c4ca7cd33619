// Package follower stores what this peer knows of the groups that it follows: groups that it reads without
// being a member. For each one it keeps the addresses of members and their last answers, so that names
// resolve while no member answers.
//
// coord.Client asks the members, and adds their answers here.
//
// Start reading with Set and Follower in this file. cache.go has the answers, file.go the files.
package follower

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/members/invite"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"golang.org/x/sync/errgroup"
)

const (
	// Max is the largest number of groups that a peer follows.
	Max = 64

	refreshEvery = time.Minute
	refreshWait  = 30 * time.Second // time limit for refreshing one group, including a long list of pins
	refreshLimit = 4                // groups that are refreshed at the same time
	membersMax   = 16               // members of each group whose addresses are stored
)

// Config of a Set. All fields are required.
type Config struct {
	Dir  string  // parent of the groups' directories
	Self peer.ID // this peer; it sends no requests to itself
	// Refresh asks members of f's group for their state, and adds the answers to f. Run calls it every minute
	// for each group.
	Refresh func(ctx context.Context, f *Follower) error
	Log     *slog.Logger
}

// Set has the groups that this peer follows. Its methods may be called concurrently.
type Set struct {
	config Config

	mu     sync.Mutex
	groups map[record.GroupID]*Follower // guarded by mu
}

// Follower is one followed group. Its methods may be called concurrently.
type Follower struct {
	set *Set
	dir string

	writing sync.Mutex // held while files are written or removed

	mu        sync.Mutex
	file      followFile    // guarded by mu, except ID and Name, which do not change
	names     cachedAnswers // guarded by mu; the map Names is replaced, not modified
	pins      cachedPins    // guarded by mu; the slice Pins is not modified
	saved     time.Time     // guarded by mu: when the cached answers were last written to disk
	pinsSaved time.Time     // guarded by mu: when the pins were last written in this run

	isSilent bool // the last refresh has failed; only Set.Run uses it
}

// Open reads the followed groups from config.Dir. It sets the record of a group aside if it is damaged.
func Open(config Config) (*Set, error) {
	s := &Set{config: config, groups: map[record.GroupID]*Follower{}}
	entries, err := os.ReadDir(config.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, e := range entries {
		id, err := report.ParseGroupID(e.Name())
		if err != nil {
			continue
		}
		f := &Follower{set: s, dir: filepath.Join(config.Dir, e.Name())}
		path := filepath.Join(f.dir, followFileName)
		err = readChecksummed(f.dir, followFileName, &f.file)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err == nil && (f.file.ID != id || f.file.Name == "" || len(f.file.Members) > pinset.MembersMax) {
			err = fmt.Errorf("%s is %w: it is of another group", path, errDamaged)
		}
		if errors.Is(err, errDamaged) && osfile.SetAside(path) == nil {
			config.Log.Warn("a group is no longer followed", "err", err)
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("%w: remove it, and follow the group again", err)
		}
		for name, v := range map[string]any{namesFileName: &f.names, pinsFileName: &f.pins} {
			if err := readCacheFile(f.dir, name, v); err != nil {
				config.Log.Warn("the cache of a followed group is lost", "group", f.file.Name, "err", err)
			}
		}
		s.groups[id] = f
	}
	return s, nil
}

// Run refreshes all groups every minute until ctx ends. A value from the channel starts the next refresh
// immediately.
func (s *Set) Run(ctx context.Context, again <-chan struct{}) error {
	tick := time.Tick(refreshEvery)
	for {
		var tasks errgroup.Group
		tasks.SetLimit(refreshLimit)
		for _, f := range s.All() {
			tasks.Go(func() error {
				wait, cancel := context.WithTimeout(ctx, refreshWait)
				defer cancel()
				err := s.config.Refresh(wait, f)
				if err != nil && ctx.Err() == nil && !f.isSilent {
					s.config.Log.Info("a followed group does not answer", "group", f.file.Name, "err", err)
				}
				f.isSilent = err != nil
				return nil
			})
		}
		tasks.Wait()
		select {
		case <-tick:
		case <-again:
		case <-ctx.Done():
			for _, f := range s.All() {
				f.saveAges()
			}
			return nil
		}
	}
}

// All returns the followed groups in no particular order.
func (s *Set) All() []*Follower {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.groups))
}

func (s *Set) Get(id record.GroupID) *Follower {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.groups[id]
}

// New returns a Follower for the group of a link. Add stores it.
func (s *Set) New(l invite.Link, name string) *Follower {
	f := &Follower{set: s, dir: filepath.Join(s.config.Dir, l.Group.String()),
		file: followFile{ID: l.Group, Name: name, Epoch: l.Epoch}}
	for _, m := range l.Members {
		f.file.Members = append(f.file.Members, record.NewKnownMember(m))
	}
	return f
}

// Add stores f, and adds it to the set.
func (s *Set) Add(f *Follower) error {
	if err := os.MkdirAll(f.dir, 0o700); err != nil {
		return err
	}
	if err := errors.Join(writeChecksummed(f.dir, followFileName, f.file), osfile.SyncDir(s.config.Dir)); err != nil {
		return err
	}
	f.mu.Lock()
	f.saved, f.pinsSaved = time.Time{}, time.Time{} // write the next answer to disk, because nothing was written before f was in the set
	f.mu.Unlock()
	s.mu.Lock()
	s.groups[f.file.ID] = f
	s.mu.Unlock()
	return nil
}

// Remove removes a group and its files. It does nothing if the group is not followed.
func (s *Set) Remove(id record.GroupID) error {
	s.mu.Lock()
	f := s.groups[id]
	delete(s.groups, id)
	s.mu.Unlock()
	if f == nil {
		return nil
	}
	f.writing.Lock() // wait for a running write, which would otherwise create a deleted file again
	defer f.writing.Unlock()
	// Remove follow.json first, because Open ignores a directory without it. The process may be killed before
	// the other files are removed.
	return errors.Join(os.Remove(filepath.Join(f.dir, followFileName)), osfile.RemoveAll(f.dir))
}

func (f *Follower) ID() record.GroupID { return f.file.ID }

// Name returns the group's local name.
func (f *Follower) Name() string { return f.file.Name }

// Targets returns the members to ask, voters first, and the Opening for streams to them.
func (f *Follower) Targets() (list []peer.AddrInfo, o wire.Opening) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, k := range f.file.Members {
		if info, err := k.Info(); err == nil && info.ID != f.set.config.Self {
			list = append(list, info)
		}
	}
	return list, wire.Opening{Group: f.file.ID, Epoch: f.file.Epoch}
}

func (f *Follower) AddrsOf(p peer.ID) peer.AddrInfo {
	f.mu.Lock()
	defer f.mu.Unlock()
	known := record.KnownMember{Peer: pinset.Peer(p.String())}
	for _, m := range f.names.Members {
		if m.Peer == known.Peer {
			known.Addrs = m.Addrs
		}
	}
	info, _ := known.Info() // the ID is valid
	return info
}

// updateMembersAndEpoch stores the epoch and the members to ask, if they changed. If members is empty, the stored
// members stay. The epoch never decreases.
func (f *Follower) updateMembersAndEpoch(members []report.Member, epoch uint64) {
	members = slices.Clone(members)
	slices.SortStableFunc(members, func(a, b report.Member) int { return int(b.Vote) - int(a.Vote) })
	f.mu.Lock()
	was := f.file
	f.file.Epoch = max(f.file.Epoch, epoch)
	if len(members) > 0 {
		f.file.Members = nil
		for _, m := range members[:min(len(members), membersMax)] {
			f.file.Members = append(f.file.Members, record.KnownMember{Peer: m.Peer, Addrs: m.Addrs})
		}
	}
	file := f.file
	f.mu.Unlock()
	if file.Epoch == was.Epoch && slices.EqualFunc(file.Members, was.Members, record.KnownMember.Equal) {
		return
	}
	if err := f.writeFileIfFollowed(followFileName, file); err != nil {
		f.set.config.Log.Warn("storing the addresses of a followed group failed", "group", file.Name, "err", err)
	}
}

// writeFileIfFollowed replaces a file of the group. It does nothing before the group is added to the set, or
// after the group was removed.
func (f *Follower) writeFileIfFollowed(name string, v any) error {
	f.writing.Lock()
	defer f.writing.Unlock()
	if f.set.Get(f.file.ID) != f {
		return nil
	}
	return writeChecksummed(f.dir, name, v)
}
