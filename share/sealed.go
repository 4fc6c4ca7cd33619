package share

import (
	"context"
	"iter"
	"os"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/add/backup"
	"github.com/p2pshare/p2pshare/share/internal/add/sealing"
	"github.com/p2pshare/p2pshare/share/internal/lookup/reader"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/seal"
)

// SealedKeys is the name of the file with the head in a sealed directory; see package seal.
const SealedKeys = reader.SealedKeys

// MeantOf returns a Meant for the entry of a group's index, which may be sealed, so that it can be opened
// without Look.
func MeantOf(e Indexed) Meant { return reader.ResolvedFromIndex(e) }

// Sealing makes the next version of a sealed pin, in a directory two levels below "sealed" in the data directory. It is used by one
// goroutine, and only one may exist for a directory. The version shares the parts of the one before, and only changed files are read.
//
//	s := library.BeginSealing(dir, pinned)
//	defer s.Close()
//	result, err := s.Seal(ctx, request, members)
//	err = s.Commit(keys)                   // then the directory can be pinned
//	err = library.EndSealing(dir, version) // when the members have it
type Sealing struct {
	library *Library
	version *sealing.Version
}

// SealingRequest says what a version is made of. It leaves out the same files as a share of the directory, or as Library.Add by
// default. It also leaves out the entries that are restricted and not for all of the readers. This peer may read everything.
type SealingRequest struct {
	Path     string
	Hidden   bool
	Readers  []peer.ID
	Backup   *Backup               // says what stands in for the files that can't be read, and gets those that are found busy; may be nil
	Progress func(report.Progress) // may be nil
}

// SealingMembers says who has the version that is pinned.
type SealingMembers struct {
	HaveAll  bool      // a member that is online has a complete and intact replica
	Online   []peer.ID // the members that are online and may have some of it, including this peer
	AnyNeeds bool      // one of them is to store the next version

	// IsFirstDeleted reports whether a person has deleted the first version, whose packs then have no claim to stay. It may be nil.
	IsFirstDeleted func() bool
}

// SealingResult describes a version.
type SealingResult struct {
	Head     seal.Head        // without Made, Readers and Secrets
	Problems *report.Problems // the files that the version does not have as they are
	Files    iter.Seq[Entry]  // a single file has the empty path
	Omitted  []string         // like the result of Library.OmittedFromShare

	HasOpenDatabase bool // a database is in use, so the version has only its committed rows
}

// BeginSealing begins a version. pinned is the ID of the sealed directory that the group has now, or zero.
func (l *Library) BeginSealing(dir string, pinned content.ID) *Sealing {
	return &Sealing{l, l.stages.Begin(dir, pinned)}
}

// LastKeys returns the file keys of the version that s continues, or nil if this peer has not sealed it. That version is either the
// pinned one, or was made from it and is not pinned.
func (s *Sealing) LastKeys() (keys []byte, isPinned bool) { return s.version.LastKeys() }

// ListPinnedFiles returns the files of the pinned version, or nil if this peer does not remember them. Call it before any other
// method.
func (s *Sealing) ListPinnedFiles() iter.Seq[Entry] { return s.version.ListPinnedFiles() }

// IsAwaited reports whether the pinned version was made from path, and still waits on this device for the members.
func (s *Sealing) IsAwaited(path string) bool { return s.version.IsAwaited(path) }

// StartOver makes s share nothing with earlier versions.
func (s *Sealing) StartOver() { s.version.StartOver() }

// ShareWith reads the table of the pinned version, unless this peer remembers it. The caller must have checked that the owner has
// sealed it. secrets are those of its head, or nil. After an error, s shares nothing.
func (s *Sealing) ShareWith(ctx context.Context, pinned Indexed, secrets []byte) error {
	return s.version.ShareWith(ctx, pinned, secrets)
}

// HasTable reports whether Seal gives unchanged files the same head as the version that s continues.
func (s *Sealing) HasTable() bool { return s.version.HasTable() }

// Secrets returns the secrets for the head.
func (s *Sealing) Secrets() []byte { return s.version.Secrets() }

// Look returns the content that Seal would encrypt. The head has no table.
func (s *Sealing) Look(ctx context.Context, q SealingRequest) (SealingResult, error) {
	return s.read(ctx, q, s.version.Look)
}

// Seal encrypts what the members lack. It begins again if a file changes. After an error, s can only be closed.
func (s *Sealing) Seal(ctx context.Context, q SealingRequest, m SealingMembers) (SealingResult, error) {
	return s.read(ctx, q, func(ctx context.Context, q sealing.Request) (sealing.Result, error) {
		return s.version.Seal(ctx, q, sealing.Members(m))
	})
}

func (s *Sealing) read(ctx context.Context, q SealingRequest, run func(context.Context, sealing.Request) (sealing.Result, error)) (SealingResult, error) {
	l := s.library
	return runUntilClose(ctx, l, func(ctx context.Context) (SealingResult, error) {
		if err := l.mounts.Check(q.Path); err != nil {
			return SealingResult{}, err
		}

		chosen, err := sealing.Selection{Hidden: q.Hidden}.AddOptionsOfShare(l.access, q.Path)
		if err != nil {
			return SealingResult{}, err
		}
		chosen.Check, err = l.newReaderCheck(ctx, q.Path, q.Readers)
		if err != nil {
			return SealingResult{}, err
		}
		result, err := run(ctx, sealing.Request{Path: q.Path, Chosen: chosen, Backup: (*backup.Options)(q.Backup), Progress: q.Progress})
		return SealingResult(result), err
	})
}

// Remember takes the place of Commit if the files are those of the pinned version, so that the next version need not read them.
func (s *Sealing) Remember() error { return callIfOpen(s.library, s.version.Remember) }

// Commit completes the directory with the result of Seal and this file keys. A record of the directory then has all packs of the
// version, also those that are not on the disk.
func (s *Sealing) Commit(keys []byte) error {
	return callIfOpen(s.library, func() error { return s.version.Commit(keys) })
}

// LacksPacks reports whether a member needs a pack of the version that neither this peer nor any of the members can supply.
func (s *Sealing) LacksPacks(ctx context.Context, m SealingMembers) bool {
	return s.version.LacksPacks(ctx, sealing.Members(m))
}

// Close removes the packs of a version that was not committed.
func (s *Sealing) Close() { s.version.Close() }

// EndSealing removes a sealed directory. If it has the version pinned, the next one will share its parts.
func (l *Library) EndSealing(dir string, pinned content.ID) error {
	return callIfOpen(l, func() error { return l.stages.End(dir, pinned) })
}

// ForgetSealings removes what this peer remembers of the sealed directories for which isUnpinned returns true.
func (l *Library) ForgetSealings(isUnpinned func(dir string) bool) error {
	return callIfOpen(l, func() error { return l.stages.Forget(isUnpinned) })
}

// VerifySealed downloads and decrypts a sealed content, checks its content ID and those of its files, and saves nothing. It calls
// progress with the size of each file.
func (l *Library) VerifySealed(ctx context.Context, e Indexed, progress func(int64)) (err error) {
	ctx, end, err := l.life.Use(ctx)
	if err != nil {
		return err
	}
	defer end(&err)

	if e.Sealed == nil {
		return report.Explainf(ErrRefused, "it is not encrypted")
	}
	return l.opener.VerifySealed(ctx, e, progress)
}

func (l *Library) openPacked(ctx context.Context, e Indexed) (*reader.Packed, error) {
	return l.opener.OpenPacked(ctx, e.Sealed, e.Holders, reader.Options{})
}

// findLacking returns the files that the replicas of a member lack, or have with damage.
func (l *Library) findLacking(ctx context.Context, member peer.ID, files []Entry) []Entry {
	if member != l.node.ID() {
		return l.engine.FindLacking(ctx, member, files)
	}
	return slices.DeleteFunc(slices.Clone(files), func(e Entry) bool {
		if ctx.Err() != nil {
			return true
		}
		f, err := l.store.Open(e.ID)
		if err != nil {
			return false
		}
		f.Content.Close()

		damage, err := l.catalog.Replicas.DamageOf(e.ID)
		return len(damage) == 0 && err == nil
	})
}

// newReaderCheck returns nil if the readers may get all that is at path.
func (l *Library) newReaderCheck(ctx context.Context, path string, readers []peer.ID) (func(local string, isDir bool) error, error) {
	others := slices.DeleteFunc(slices.Clone(readers), func(p peer.ID) bool { return p == l.node.ID() })
	info, err := os.Stat(path)
	if err != nil || !info.IsDir() || len(others) == 0 {
		return nil, err
	}
	return l.adder.NewReaderCheck(ctx, path, Scope{}.LimitTo(others...))
}
