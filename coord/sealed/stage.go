package sealed

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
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
	Release func()
}

// version is a version that was sealed before: in the group, or by an interrupted Stage.
type version struct {
	known bool // false: there is none, or this peer can't open it, or the owner has not sealed it
	data  bool // its encrypted data is available
	head  seal.Head
}

// isReusableForReaders reports whether the data of v can be used again for these readers. After the removal of a
// reader, a content needs a new key.
func (v version) isReusableForReaders(plain seal.Head, readers []peer.ID) bool {
	attrs := v.head.Original.Attrs // they are part of the data; zero for a file, and in heads of version 0.1.0
	hasSameAttrs := attrs.IsZero() || attrs == plain.Original.Attrs
	return v.data && v.head.ID == plain.ID && hasSameAttrs &&
		!slices.ContainsFunc(v.head.Readers, func(p peer.ID) bool { return !slices.Contains(readers, p) })
}

// hasCurrentHead reports whether the file "keys" of v can stay as well.
func (v version) hasCurrentHead(plain seal.Head, readers []peer.ID) bool {
	return slices.Equal(readers, v.head.Readers) && (plain.Kind == share.KindDir || v.head.Original == plain.Original)
}

// Stage encrypts a file or directory into a directory below Config.Dir. If the group already has the same
// plain bytes, it only writes the file "keys" again for the new readers, and the members copy nothing again. But if
// a reader was removed, it encrypts everything with a new key.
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

	if err := x.prepareSealedVersion(ctx, group, o, owner, &s); err != nil {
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

func (x *Index) prepareSealedVersion(ctx context.Context, group coord.Known, o StageOptions, owner Owner, s *Staged) error {
	left := x.loadInterruptedVersion(ctx, s.Dir, s.Pin, owner)
	pinned, unopened, err := x.openPinnedVersion(ctx, o, s)
	if err != nil {
		return err
	}
	bound := !s.Pinned.ID.IsZero()
	var chosen choice
	switch {
	case pinned.known:
		chosen, unopened = x.findChoice(ctx, group, s.Pinned, pinned.head)
	case bound:
		last := readLastVersion(s.Dir).lastChoice()
		chosen.Hidden = last.Hidden || last.Made.IsZero() // this device has no earlier version to follow
	case left.known:
		chosen.Readers = left.head.Readers
	}
	hadHidden := chosen.Hidden || pinned.head.Original.Hidden
	o.Hidden = includesHidden(o, bound, hadHidden)
	readers := x.chooseReaders(o.Readers, chosen)
	backup := new(x.cfg.Coord.BackupOf(group, s.Pin, o.Path))
	var plain seal.Head
	if pinned.known || left.known {
		now, problems, count, err := x.cfg.Library.SealForPin(ctx, o.Path, o.Hidden, readers, backup, io.Discard, o.Progress)
		if err != nil {
			return err
		}
		plain = now
		s.Problem = problems
		s.LeftOut = count
	}
	if bound && !o.Replace && !(pinned.known && pinned.head.ID == plain.ID) {
		if !pinned.known {
			return ErrOtherVersion
		}
		return fmt.Errorf("%w, made on %s", ErrOtherVersion, pinned.head.Made.Local().Format(time.DateOnly))
	}
	if unopened != nil && o.Readers == nil {
		return fmt.Errorf("%w: %w", ErrUnknownReaders, unopened)
	}
	s.Removed = listRemoved(pinned.head.Readers, readers)
	keepsChoice := unopened == nil && slices.Equal(readers, x.readersWithSelf(chosen.Readers)) // a new one needs a new head
	if plain.Kind == share.KindDir && o.Hidden && !hadHidden {
		keepsChoice = false
	}
	useLeft := left.isReusableForReaders(plain, readers)
	usePinned := pinned.isReusableForReaders(plain, readers)
	switch {
	case useLeft && (!usePinned || left.head.Key == pinned.head.Key):
		s.Head = left.head
		isPinned := pinned.known && pinned.head.Made.Equal(left.head.Made)
		if isPinned && keepsChoice && left.hasCurrentHead(plain, readers) {
			return nil // members are copying this version from here
		}
	case usePinned:
		s.Head = pinned.head
		if keepsChoice && pinned.hasCurrentHead(plain, readers) {
			s.Ready = true
			return nil
		}
		err = x.downloadSealedData(ctx, s.Pinned, s.Dir)
	default:
		err = writeSealedData(s.Dir, func(w io.Writer) (err error) {
			s.Head, s.Problem, s.LeftOut, err = x.cfg.Library.SealForPin(ctx, o.Path, o.Hidden, readers, backup, w, o.Progress)
			return err
		})
	}
	if err != nil {
		return err
	}
	if plain.Kind == share.KindFile && plain.ID == s.Head.ID {
		s.Head.Original = plain.Original
	}
	if plain.Kind == share.KindDir && o.Hidden { // reused data may be from before this choice
		s.Head.Original.Hidden = true
	}
	s.Head.Made = time.Now().UTC().Truncate(time.Second)
	s.Head.Readers = readers
	s.Head.Name = o.Name
	for _, earlier := range []time.Time{chosen.Made, readLastVersion(s.Dir).lastChoice().Made} { // the clock may have been set back
		if !s.Head.Made.After(earlier) {
			s.Head.Made = earlier.Add(time.Second)
		}
	}
	return writeKeysFile(s.Dir, s.Head, owner)
}

// chooseReaders returns the readers that the user has named, or else those of an earlier choice.
func (x *Index) chooseReaders(named []peer.ID, earlier choice) []peer.ID {
	if named == nil {
		named = earlier.Readers
	}
	return x.readersWithSelf(named)
}

// loadInterruptedVersion returns the version that an interrupted Stage has left in dir. It reads and verifies all of
// it, because the files may be damaged after a power failure.
func (x *Index) loadInterruptedVersion(ctx context.Context, dir string, pin share.Name, owner Owner) (v version) {
	keys, err := osfile.Open(filepath.Join(dir, string(share.SealedKeys)))
	if err != nil {
		return v
	}
	defer keys.Close()
	data, err := osfile.Open(filepath.Join(dir, string(share.SealedData)))
	if err != nil {
		return v
	}
	defer data.Close()
	stop := context.AfterFunc(ctx, func() { data.Close() }) // ends a long check
	defer stop()
	v.head, err = x.decryptHead(keys)
	v.known = err == nil && v.head.SealedBy(seal.Key(owner.NameKey), pin) && isIntact(v.head, data)
	v.data = v.known
	return v
}

// isIntact reads the whole encrypted file, and reports whether that file belongs to h and is undamaged.
func isIntact(h seal.Head, data *os.File) bool {
	info, err := data.Stat()
	if err != nil {
		return false
	}
	plain, err := h.Open(data, info.Size())
	if err != nil {
		return false
	}
	_, err = io.Copy(io.Discard, io.NewSectionReader(plain, 0, plain.Size()))
	return err == nil
}

// openPinnedVersion sets s.Pinned to the entry in the group, and opens that version. If this is impossible, unopened is
// the reason: for example, this peer is not one of its readers, or another member has replaced it.
func (x *Index) openPinnedVersion(ctx context.Context, o StageOptions, s *Staged) (v version, unopened, err error) {
	entries, err := x.cfg.Coord.ResolveCurrent(ctx, o.Group, s.Pin)
	if errors.Is(err, share.ErrNotFound) {
		return v, nil, nil
	}
	if err != nil {
		return v, nil, err
	}
	s.Pinned = entries[0]
	copied, err := x.hasReplicas(ctx, s.Pinned)
	if err != nil {
		return v, nil, err
	}
	if l := readLastVersion(s.Dir); l.Pinned == s.Pinned.ID && !copied {
		return version{known: true, head: seal.Head{ID: l.ID, Made: l.Made, Readers: l.Readers, Original: share.Original{Hidden: l.Hidden}}}, nil, nil
	}
	plain, unopened := x.Open(ctx, s.Pinned)
	if unopened == nil && !plain.Sealed.Own {
		unopened = replacedError(o.Name)
	}
	if unopened == nil {
		v = version{true, copied, plain.Sealed.Head}
	}
	return v, unopened, ctx.Err()
}

// hasReplicas reports whether the group has replicas of a pinned content.
func (x *Index) hasReplicas(ctx context.Context, p share.Indexed) (bool, error) {
	k, err := x.cfg.Coord.FindKnown(p.Group)
	if err != nil {
		return false, err
	}
	pins, _, err := x.cfg.Coord.Client(k.ID).PinsOf(ctx, []content.ID{p.ID}, coord.ReadOptions{}, false)
	return len(pins) == 1 && len(pins[0].Copies)+len(pins[0].Unknown) > 0, err
}

// lastPinned describes the last version of a content that this peer has pinned. So the content can be pinned again
// when the members have lost it, and an older version is not mistaken for the current one.
type lastPinned struct {
	Pinned content.ID `json:"pinned"` // ID of the sealed directory
	ID     content.ID `json:"id"`     // ID of the plain content
	choice
	Later choice `json:"later,omitzero"` // after going back: that of the version that this peer has sealed last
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
	if before := readLastVersion(s.Dir).lastChoice(); before.Made.After(last.Made) {
		last.Later = before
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

// writeSealedData writes the file "data" of a sealed directory, and deletes the file "keys", which is written last. So
// a directory without keys is not complete, even after a power failure.
func writeSealedData(dir string, write func(io.Writer) error) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := os.Remove(filepath.Join(dir, string(share.SealedKeys))); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := osfile.OpenFile(filepath.Join(dir, string(share.SealedData)), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	if err := errors.Join(write(f), f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(f.Name())) // it is useless, and the disk may be full
	}
	return nil
}

// downloadSealedData downloads the encrypted data of the version in the group. Adding readers does not change
// this data.
func (x *Index) downloadSealedData(ctx context.Context, pinned share.Indexed, dir string) error {
	return writeSealedData(dir, func(w io.Writer) error {
		_, err := x.cfg.Library.Get(ctx, share.What{ID: pinned.ID, Kind: share.KindDir, Peers: pinned.Holders},
			share.GetOptions{Path: share.SealedData, Output: w, NoServe: true, NoActivity: true})
		return err
	})
}

func writeKeysFile(dir string, h seal.Head, owner Owner) error {
	recovery, err := owner.parseRecipient()
	if err != nil {
		return err
	}
	to := []seal.Recipient{recovery}
	for _, p := range h.Readers {
		r, err := seal.RecipientOf(p)
		if err != nil {
			return fmt.Errorf("reader %s: %w", p, err)
		}
		to = append(to, r)
	}
	temp := filepath.Join(filepath.Dir(dir), "."+filepath.Base(dir))
	f, err := osfile.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	if err := errors.Join(h.Seal(f, seal.Key(owner.NameKey), to), f.Sync(), f.Close()); err != nil {
		return err
	}
	return osfile.Rename(temp, filepath.Join(dir, string(share.SealedKeys)))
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
	return osfile.RemoveAll(dir)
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
	if info, err := os.Stat(filepath.Join(dir, string(share.SealedData))); err == nil {
		freed = info.Size()
	}
	return freed, x.Unstage(ctx, dir)
}
