package sealing

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/lookup/reader"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/system/packs"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// stagedMaxDefault is the default of Config.StagedMax.
const stagedMaxDefault = 1 << 30

// Version is the next version of a sealed pin, while it is being made. It is used by one goroutine, and must be closed. Package
// share documents its exported methods.
type Version struct {
	stages *Stages
	dir    string
	pinned content.ID // the version that the group has; zero: none

	record    *record
	isPending bool     // the record is that of the files in dir
	isLoaded  bool     // the record describes pinned, or a version that was made from it
	hasNews   bool     // it knows more about the user's files than when it was loaded
	written   []string // the packs that are staged, but belong to no version yet
}

// Members has the same fields as share.SealingMembers, which documents them.
type Members struct {
	HaveAll  bool
	Online   []peer.ID
	AnyNeeds bool

	IsFirstDeleted func() bool
}

// Begin begins a version in the sealed directory dir.
func (st *Stages) Begin(dir string, pinned content.ID) *Version {
	v := &Version{stages: st, dir: dir, pinned: pinned, isLoaded: true}

	pending := loadRecord(pathBeside(dir, pendingPrefix))
	if pending != nil && (pending.ID == pinned || pending.Base == pinned) {
		v.record = pending
		v.isPending = true
		return v
	}

	v.record = loadRecord(pathBeside(dir, knownPrefix))
	if v.record == nil || v.record.ID != pinned {
		v.record = cmp.Or(pending, v.record)
		v.StartOver()
		return v
	}
	for i := range v.record.Ledger.Packs {
		v.record.Ledger.Packs[i].IsStaged = false
		v.record.Ledger.Packs[i].Making = nil
	}
	return v
}

func (v *Version) StartOver() {
	v.record = v.record.withOnlyHashes()
	v.isPending = false
	v.isLoaded = false
}

func (v *Version) LastKeys() (keys []byte, isPinned bool) {
	return v.record.Keys, v.record.ID == v.pinned
}
func (v *Version) HasTable() bool  { return v.record.HasTable }
func (v *Version) Secrets() []byte { return v.record.Ledger.Secrets.Encode() }

func (v *Version) ListPinnedFiles() iter.Seq[names.Entry] {
	if !v.isLoaded || v.record.ID != v.pinned {
		return nil
	}
	return listFiles(v.record.Ledger.Files)
}

func (v *Version) IsAwaited(path string) bool {
	return v.isPending && v.record.ID == v.pinned && v.record.Path == path
}

func (v *Version) ShareWith(ctx context.Context, pinned report.Indexed, secrets []byte) error {
	if len(v.record.Ledger.Packs) > 0 || !pinned.Sealed.Head.HasPacks() {
		return nil
	}
	plain, err := v.stages.Open(ctx, pinned)
	if err != nil {
		return err
	}
	defer plain.Close()

	list, err := plain.ListPacks()
	if err != nil {
		return err
	}
	ledger, err := packs.ReadLedger(plain.Tree, list)
	if err != nil {
		return err
	}

	for i, f := range ledger.Files {
		if hashed := packs.FindFile(v.record.Ledger.Files, f.Path); hashed != nil && hashed.ID == f.ID {
			ledger.Files[i].Identity = hashed.Identity
		}
	}
	ledger.Secrets, v.record.HasTable = packs.DecodeSecrets(secrets)
	if !v.record.HasTable {
		ledger.Secrets = v.record.Ledger.Secrets
	}
	v.hasNews = true
	v.record.Ledger = ledger
	v.record.Plain = identifyPlain(pinned.Sealed.Head)
	return nil
}

// Remember saves what was learnt about files that the pinned version has too.
func (v *Version) Remember() error {
	isOtherVersion := v.isLoaded && v.record.ID != v.pinned
	if isOtherVersion || (v.isLoaded && !v.hasNews) {
		return nil
	}

	v.record.ID = v.pinned
	if v.isPending {
		return v.record.save(pathBeside(v.dir, pendingPrefix))
	}
	return v.record.save(pathBeside(v.dir, knownPrefix))
}

// Commit makes the result of Seal the version in the sealed directory. A kill at any step leaves a record whose staged packs the
// next version checks, or files that the next version removes.
func (v *Version) Commit(keys []byte) error {
	r := v.record
	keysEntry := names.Entry{Path: reader.SealedKeys, Kind: names.KindFile, ID: content.Root(keys), Size: int64(len(keys))}
	r.ID = hashListing(append(r.Ledger.Entries(), keysEntry))
	r.Base = v.pinned
	r.Keys = keys

	if err := os.MkdirAll(v.dir, 0o700); err != nil {
		return disk.NoSpace(err)
	}
	if err := r.save(pathBeside(v.dir, pendingPrefix)); err != nil {
		return disk.NoSpace(err)
	}
	v.written = nil
	v.stages.replace(v.dir, newStage(r))

	if err := osfile.WriteFile(filepath.Join(v.dir, string(reader.SealedKeys)), keys); err != nil {
		return disk.NoSpace(err)
	}
	return v.removeOtherFiles()
}

func (v *Version) removeOtherFiles() error {
	isNeeded := map[string]bool{string(reader.SealedKeys): true}
	for _, p := range v.record.Ledger.Packs {
		isNeeded[string(p.Name.Path())] = p.IsStaged
	}

	files, err := os.ReadDir(v.dir)
	for _, f := range files {
		if !isNeeded[f.Name()] {
			err = errors.Join(err, osfile.RemoveAll(filepath.Join(v.dir, f.Name())))
		}
	}
	return err
}

// Close removes the packs of a version that was not committed.
func (v *Version) Close() {
	for _, path := range v.written {
		os.Remove(path) // otherwise the next version or gc removes it
	}
	v.written = nil
	os.Remove(v.dir) // only if it is empty
}

func (v *Version) packPath(p packs.Pack) string { return filepath.Join(v.dir, string(p.Name.Path())) }

// newStageFunc returns a function that stages packs in half of the room that is left. So the next version, which has the files that
// changed before the members could copy them, finds room too.
func (v *Version) newStageFunc() packs.StageFunc {
	room := cmp.Or(v.stages.StagedMax, stagedMaxDefault)
	for _, p := range v.record.Ledger.Packs {
		if p.IsStaged {
			room -= p.Size
		}
	}
	if free := disk.FreeSpace(v.stages.Dir); free >= 0 {
		room = min(room, free)
	}
	room /= 2

	return func(p packs.Pack, data []byte, isRequired bool) (isStaged bool, _ error) {
		if p.Size > room && !isRequired {
			return false, nil
		}
		room -= p.Size

		if err := os.MkdirAll(v.dir, 0o700); err != nil {
			return false, disk.NoSpace(err)
		}
		v.written = append(v.written, v.packPath(p))
		return true, disk.NoSpace(os.WriteFile(v.packPath(p), data, 0o600))
	}
}

// findDamagedStaged reads the staged packs, because they are not synced. It returns the IDs of those that are missing or damaged.
func (v *Version) findDamagedStaged(ctx context.Context) map[content.ID]bool {
	damaged := map[content.ID]bool{}
	for _, p := range v.record.Ledger.Packs {
		if p.IsStaged && ctx.Err() == nil {
			data, _ := os.ReadFile(v.packPath(p)) // after an error, the ID differs
			damaged[p.ID] = content.Root(data) != p.ID
		}
	}
	return damaged
}

// spotCheckMax limits the questions to members of which one says that it has everything. It may not have noticed a lost file yet, and
// does when it is asked.
const spotCheckMax = 10 * time.Second

// findLacking returns the files that none of the members has intact. It reorders its argument.
func (st *Stages) findLacking(ctx context.Context, m Members, files []names.Entry) []names.Entry {
	if m.HaveAll {
		rand.Shuffle(len(files), func(i, j int) { files[i], files[j] = files[j], files[i] })
	}

	for _, member := range m.Online {
		ctx := ctx
		if m.HaveAll {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, spotCheckMax)
			defer cancel()
		}
		if len(files) > 0 {
			files = st.FindLacking(ctx, member, files)
		}
	}
	return files
}

func (v *Version) LacksPacks(ctx context.Context, m Members) bool {
	s := v.stages.find(v.dir)
	elsewhere := slices.DeleteFunc(slices.Clone(v.record.Ledger.Packs), func(p packs.Pack) bool {
		return s != nil && (p.IsStaged || (p.Making != nil && !s.isSpoilt(p.ID)))
	})
	files := (&packs.Ledger{Packs: elsewhere}).Entries()
	return m.AnyNeeds && len(v.stages.findLacking(ctx, m, files)) > 0
}
