package sealed

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/seal"
)

var (
	// ErrOtherVersion is returned by Stage if the group has another version, or an unrelated content of the
	// same name.
	ErrOtherVersion = errors.New("the group already has encrypted copies of another version")
	// ErrUnknownReaders is returned by Stage if the readers of the version in the group are unknown.
	ErrUnknownReaders = errors.New("the readers of the version in the group are unknown")
	// ErrBusy is returned by Stage if a content with the same name is being sealed for the same group.
	ErrBusy = errors.New("it is being encrypted already")
)

// StageOptions are the options of Stage.
type StageOptions struct {
	Group string // local name of the group
	Path  string // absolute path of the file or directory to seal

	Name share.Name // what its readers call it; empty: the last component of Path

	// Readers are the peers that can open the content, besides this one and the owner of the recovery phrase.
	// Nil: those of the version that was sealed last.
	Readers  []peer.ID
	Replace  bool                 // an earlier version in the group may be replaced
	Hidden   bool                 // include hidden files even if the earlier versions lack them
	Progress func(share.Progress) // may be nil

	Repetition coord.Repetition
}

// Staged is a sealed content that can be pinned. No other Stage uses Dir before Release is called.
type Staged struct {
	Pin  share.Name // name in the group
	Dir  string     // directory to share and to pin under its name
	Head seal.Head
	// Pinned is the version that the group had when Stage began, or the zero value.
	Pinned  share.Indexed
	Ready   bool            // the group has this version for these readers already, so Dir does not exist
	Removed []peer.ID       // readers of the version in the group that can't open this one
	Problem []share.Problem // files that are missing, for example because they could not be read
	LeftOut int64           // number of these files
	Omitted []string        // as in share.SealingResult

	Files, PinnedFiles iter.Seq[share.Entry] // PinnedFiles is nil if this peer does not remember them

	// Look describes the user's files as they are now.
	Look func(context.Context) (share.SealingResult, error)
	// LacksPacks reports whether a member needs a pack of the pinned version that nobody can supply. Another Stage then seals
	// its parts again.
	LacksPacks func(context.Context) bool
	Release    func()
}

// Stage encrypts a file or directory into a directory below Config.Dir. It encrypts only the parts that the version in the group
// lacks, so new readers need only a new file "keys". But if a reader was removed, it encrypts everything again.
//
// Errors: ErrNoOwner, ErrBusy, ErrOtherVersion, ErrUnknownReaders, share.ErrModified and share.ErrNotShareable.
func (x *Index) Stage(ctx context.Context, o StageOptions) (s Staged, err error) {
	owner, err := x.Owner()
	if err != nil {
		return s, err
	}
	group, err := x.cfg.Coord.FindKnown(o.Group)
	if err != nil {
		return s, err
	}
	info, err := os.Stat(o.Path)
	if err != nil {
		return s, err
	}
	o.Name, err = share.ParseName(cmp.Or(string(o.Name), filepath.Base(o.Path)))
	if err != nil {
		return s, err
	}
	kind := share.KindFile
	if info.IsDir() {
		kind = share.KindDir
	}
	s.Pin = seal.PinName(seal.Key(owner.NameKey), kind, o.Name)
	s.Dir = x.sealedDir(group, s.Pin)
	release, ok := x.reserveSealedDir(s.Dir)
	if !ok {
		return s, ErrBusy
	}
	defer func() {
		if s.Release == nil { // also after a panic
			release()
		}
	}()

	next := &nextVersion{Index: x, group: group, options: o, owner: owner, staged: &s}
	if err := next.prepare(ctx); err != nil {
		return Staged{}, err
	}
	s.Release = release
	return s, nil
}

// sealedDir returns the path of the sealed files for a name in a group.
func (x *Index) sealedDir(k coord.Known, pin share.Name) string {
	return filepath.Join(x.cfg.Dir, k.ID.String(), string(pin))
}

// GroupOf returns the ID of the group for which a directory was sealed.
func GroupOf(dir string) string { return filepath.Base(filepath.Dir(dir)) }

// lastPinned describes the last version of a content that this peer has pinned. So the content can be pinned again
// when the members have lost it, and an older version is not mistaken for the current one.
type lastPinned struct {
	Pinned content.ID `json:"pinned"` // ID of the sealed directory
	ID     content.ID `json:"id"`     // ID of the plain content
	choice
	Later choice `json:"later,omitzero"` // after going back: that of the version that this peer has sealed last

	ReaderRemoved time.Time `json:"reader_removed,omitzero"` // when this peer has last made a version for fewer readers
}

func (l lastPinned) lastChoice() choice { return l.Later.orLater(l.choice) }

const lastVersionPrefix = "last-"

// lastVersionPath returns the path of the file with the last version. dir is that of the sealed files.
func lastVersionPath(dir string) string {
	return filepath.Join(filepath.Dir(dir), lastVersionPrefix+filepath.Base(dir))
}

func readLastVersion(dir string) (l lastPinned) {
	text, _ := os.ReadFile(lastVersionPath(dir))
	if json.Unmarshal(text, &l) != nil {
		return lastPinned{} // without a valid file, any version of the owner is accepted
	}
	return l
}

// lastVersionBytesMax is enough for more than 100,000 readers.
const lastVersionBytesMax = 8 << 20

// setAsideDamagedLastVersions checks the last versions of all groups in dir. readLastVersion leaves a damaged file in place, because
// Bound may replace it with an intact one at the same time.
func setAsideDamagedLastVersions(dir string) {
	files, _ := fs.Glob(os.DirFS(dir), "*/"+lastVersionPrefix+"*") // the pattern is valid
	for _, file := range files {
		if pin := strings.TrimPrefix(filepath.Base(file), lastVersionPrefix); IsSealed(pin) {
			osfile.LoadJSON[lastPinned](filepath.Join(dir, file), lastVersionBytesMax) // status and doctor report the result
		}
	}
}

// IsFirst reports whether this peer has pinned no sealed content in the same group before.
func (x *Index) IsFirst(s Staged) bool {
	old, _ := filepath.Glob(lastVersionPath(filepath.Join(filepath.Dir(s.Dir), "*")))
	return len(old) == 0
}

// AcceptEarlier must be called when the user has pinned an earlier version of a sealed directory again. Open refuses such a
// version if another member has pinned it. Later versions keep the readers that were chosen last.
func (x *Index) AcceptEarlier(ctx context.Context, group coord.Known, pin share.Name, id content.ID) error {
	dir := x.sealedDir(group, pin)
	if readLastVersion(dir).Made.IsZero() { // this peer has sealed no version
		return nil
	}
	entries, err := x.cfg.Coord.ResolveCurrent(ctx, group.Name, pin)
	if err != nil || entries[0].ID != id {
		return err
	}
	head, err := x.openHead(ctx, entries[0])
	if err != nil {
		return err
	}
	key, err := x.nameKey()
	if key == nil || !head.SealedBy(*key, pin) {
		return err
	}
	return x.Bound(Staged{Dir: dir, Head: head}, id)
}

// OpenUnchecked is like Open, but accepts any version that this peer can decrypt, whoever has sealed it. It is for comparing and
// deleting versions, never for restoring one.
func (x *Index) OpenUnchecked(ctx context.Context, p share.Indexed) (share.Indexed, error) {
	h, err := x.openHead(ctx, p)
	if err != nil {
		return share.Indexed{}, err
	}
	p.Sealed = &share.Sealed{ID: p.ID, Pin: p.Name, Head: h}
	p.Name = h.Name
	p.ID = h.ID
	p.Kind = h.Kind
	p.Size = h.Size
	return p, nil
}

// Bound must be called when the group has the staged version. id is that of the sealed directory. From then
// on, earlier versions are refused.
func (x *Index) Bound(s Staged, id content.ID) error {
	x.Forget()
	last := lastPinned{Pinned: id, ID: s.Head.ID, choice: choiceOf(s.Head)}
	before := readLastVersion(s.Dir)
	if before.lastChoice().Made.After(last.Made) {
		last.Later = before.lastChoice()
	}
	last.ReaderRemoved = before.ReaderRemoved
	if len(s.Removed) > 0 {
		last.ReaderRemoved = last.Made
	}

	text, err := json.Marshal(last)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(s.Dir), 0o700); err != nil {
		return err
	}
	return osfile.WriteFile(lastVersionPath(s.Dir), text)
}

// reserveSealedDir reserves a sealed directory on this disk. It returns false if another caller uses it. Otherwise the
// caller must call release.
func (x *Index) reserveSealedDir(dir string) (release func(), ok bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.busy[dir] {
		return nil, false
	}
	x.busy[dir] = true
	return func() {
		x.mu.Lock()
		defer x.mu.Unlock()
		delete(x.busy, dir)
	}, true
}

// Unstage stops sharing a sealed directory, and removes it.
func (x *Index) Unstage(ctx context.Context, dir string) error {
	if _, err := x.cfg.Library.Remove(ctx, dir); err != nil && !errors.Is(err, share.ErrNotShared) {
		return err
	}
	x.Forget()
	return x.cfg.Library.EndSealing(dir, readLastVersion(dir).Pinned)
}

// Forget makes the next call read the groups' pins again.
func (x *Index) Forget() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.forgetCount++
	for id, l := range x.lists {
		l.expire = time.Time{}
		x.lists[id] = l
	}
}

// Collect removes the sealed directories of interrupted pins for which the function unneeded returns true. It
// skips those that are being sealed or pinned now. It returns the freed bytes.
func (x *Index) Collect(ctx context.Context, unneeded func(dir string) bool) (freed int64, err error) {
	dirs, err := fs.Glob(os.DirFS(x.cfg.Dir), "*/"+seal.PinPrefix+"*")
	for _, name := range dirs {
		n, failed := x.deleteIfUnneeded(ctx, filepath.Join(x.cfg.Dir, filepath.FromSlash(name)), unneeded)
		freed += n
		err = errors.Join(err, failed)
	}
	return freed, err
}

func (x *Index) deleteIfUnneeded(ctx context.Context, dir string, unneeded func(dir string) bool) (freed int64, err error) {
	release, ok := x.reserveSealedDir(dir)
	if !ok {
		return 0, nil
	}
	defer release()
	if !unneeded(dir) {
		return 0, nil
	}
	files, _ := os.ReadDir(dir) // Unstage reports the error
	for _, f := range files {
		if info, err := f.Info(); err == nil {
			freed += info.Size()
		}
	}
	return freed, x.Unstage(ctx, dir)
}

// ForgetUnpinned removes the file names and keys that this peer remembers of the names that are not pinned any more. It asks no
// other peer.
func (x *Index) ForgetUnpinned(ctx context.Context) error {
	return x.cfg.Library.ForgetSealings(func(dir string) bool {
		k, err := x.cfg.Coord.FindKnown(GroupOf(dir))
		if err == nil {
			_, _, err = x.cfg.Coord.Client(k.ID).Resolve(ctx, filepath.Base(dir), coord.ReadOptions{Stale: true, Local: true})
		}
		return errors.Is(err, coord.ErrNoGroup) || errors.Is(err, coord.ErrRemoved) || errors.Is(err, coord.ErrNotFound)
	})
}
