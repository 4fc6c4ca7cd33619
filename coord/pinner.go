package coord

import (
	"context"
	"iter"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/pins/pinning"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	sharereport "github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/seal"
)

// This file only forwards to package pinning, which has the life of a pin.

// PinPathOptions are the options of Client.PinPath. The zero value pins a new name, and does not wait.
type PinPathOptions struct {
	Name share.Name // empty: the name of the path's pin; for a first pin, that of its share, or else its last component

	Replicas int       // 0: 3 for a new name, and no change for an existing one; ReplicasAll: one on each member
	Expires  time.Time // zero: never
	Hidden   bool      // include hidden files even of a shared or home directory, or if everyone may read the group; also in later versions
	Adopt    bool      // the files themselves count as this peer's replica

	Replace    bool // the name may get a new version, fewer replicas or an earlier end
	AllowEmpty bool // with Replace: a directory without files may replace one with files

	Wait     bool                     // return only when the members have proved their replicas
	Copies   int                      // with Wait: number of replicas to wait for; 0: all
	Progress func(report.PinProgress) // with Wait: is called after each change; may be nil
}

// PinPath pins a file or directory as it is now, with its modes and times, like the command p2pshare pin. If files change before
// the members have copied them, the peer pins their new state. If the name has the last version of another device or path, that
// version stays pinned under a second name. The Coord must come from Start.
//
// Errors: ErrConflict if the name has another content and o.Replace is false; share.ErrRefused for a restricted share, for a path
// whose pin is encrypted, for a directory that needs o.Hidden, and for an empty directory that would replace a full one;
// share.ErrNoSpace if the wait ends with too few replicas; and those of Pin.
func (cl *Client) PinPath(ctx context.Context, path string, o PinPathOptions) (_ Pinned, err error) {
	ctx, end, err := cl.c.life.Use(ctx)
	if err != nil {
		return Pinned{}, err
	}
	defer end(&err)

	return cl.c.pinner.pins.PinPath(ctx, cl.group, path, pinning.PathOptions(o))
}

// Pinner looks after the pins of this peer: it records a path, protects the versions that it replaces, waits for the replicas,
// and pins files again that change too early. Package pinning does the work. Other programs call Client.PinPath.
type Pinner struct{ pins *pinning.Pinner }

// PinnerConfig has what a Pinner needs besides the groups. Only Library must be set.
type PinnerConfig struct {
	Library *share.Library
	// Sealed is the index of package sealed, which imports this package.
	Sealed interface {
		HasOwn(ctx context.Context, group string, name share.Name) bool
		PinName(share.Kind, share.Name) (share.Name, error)
		OpenUnchecked(context.Context, share.Indexed) (share.Indexed, error)
	}
	Aliases func() map[peer.ID]string // returns what the members call themselves
	Quote   func(string) string       // quotes a word of a command in a hint

	UserHome string // the user's home directory; empty: that of this process
}

// PinError is an error of a Pinner. Its fields are:
//
//	Cause              the error that it matches; may be nil
//	Message, Hint      what has failed, and what a user of the commands can do
//	Parts              Message with its values; may be nil
//	Kind, Key, Values  as in the errors of the HTTP API
type PinError = pinning.Error

func newPinner(c *Coord) *Pinner {
	return &Pinner{pinning.NewPinner(pinningGroups{c}, c.me, c.config.Dir)}
}

// ConfigurePinner returns the one Pinner of c. Call it before the Pinner is used or runs.
func (c *Coord) ConfigurePinner(cfg PinnerConfig) *Pinner {
	c.pinner.pins.Configure(pinning.Config(cfg))
	return c.pinner
}

// Run looks after the pins that have no copies yet, and ends the records that pins no longer need, until ctx ends. This includes
// those of earlier runs.
func (pn *Pinner) Run(ctx context.Context) { pn.pins.Run(ctx) }

// PinOrder is a request to pin something.
type PinOrder struct {
	PinPathOptions
	Target PinTarget
	Sealed *SealedOrder // nil: the members can read the target
	Brief  bool         // without Wait: leave the replicas and the verdict out of the result, which is then faster

	MayMeanPath bool // the target is a content, but the user's text may be that of a path that is gone

	Except content.ID // BeginPin returns ErrUnchanged if the path has this content; zero: it pins any

	Repetition Repetition
}

// ErrUnchanged is returned for PinOrder.Except.
var ErrUnchanged = pinning.ErrUnchanged

// ErrLacksPacks is returned by PinJob.Complete for a sealed version that can't be completed. The next version can.
var ErrLacksPacks = pinning.ErrLacksPacks

// PinTarget is a path, or else a content.
type PinTarget struct {
	Path       string     // absolute
	Name       share.Name // for Path: the answer of Pinner.NamePath
	Content    PinOptions
	IsInGroup  bool // the content is a pin of the group, or an earlier version
	IsUnlisted bool // peers find the content only by its exact name or ID
}

// SealedOrder describes the user's file or directory, if the target is its encrypted form.
type SealedOrder struct {
	Path          string
	Head          seal.Head
	Files         iter.Seq[share.Entry] // those of this version
	Earlier       content.ID            // a sealed directory whose files need not be read from the members
	EarlierFiles  iter.Seq[share.Entry] // may be nil
	Omitted       []string              // as in share.SealingResult
	Seen          Expect                // log index of the name's binding before the sealing; no other version is replaced
	LeftOut       int64                 // number of files that could not be sealed
	CannotRestore bool                  // the recovery phrase may not read the group; may be set until PinJob.Complete

	// Look describes Path as it is now.
	Look func(context.Context) (share.SealingResult, error)
	// LacksPacks reports whether a member needs a pack that nobody can supply. The wait then ends with ErrLacksPacks.
	LacksPacks func(context.Context) bool
}

// PinJob is a request whose pin exists, but may have no replicas yet. Complete waits for them, and Close ends the job. Its
// fields are:
//
//	Pinned     the result, as far as it is known
//	Assumed    a note for the user about how the order was understood; may be empty
//	Unchanged  a note for the user if the pin keeps more replicas or a later end than the order has
//	Warnings   about files that the user may not expect to be left out, or to be included
type PinJob = pinning.Job

// BeginPin pins the target. After a success, the caller must close the job.
func (pn *Pinner) BeginPin(ctx context.Context, g Known, o PinOrder) (*PinJob, error) {
	return pn.pins.BeginPin(ctx, g, pinning.Order{
		PathOptions: pinning.PathOptions(o.PinPathOptions),
		Target: pinning.Target{
			Path:       o.Target.Path,
			Name:       o.Target.Name,
			Content:    pinning.PinOptions(o.Target.Content),
			IsInGroup:  o.Target.IsInGroup,
			IsUnlisted: o.Target.IsUnlisted,
		},
		Sealed:      (*pinning.SealedOrder)(o.Sealed), // no copy, because the caller may still set CannotRestore
		Brief:       o.Brief,
		MayMeanPath: o.MayMeanPath,
		Except:      o.Except,
		Repetition:  o.Repetition,
	})
}

// NamePath returns the name and the kind of a path's pin, without reading its files. It refuses a readable pin under the name of a
// sealed one.
func (pn *Pinner) NamePath(ctx context.Context, g Known, req report.NameRequest) (report.NamedPin, error) {
	return pn.pins.NamePath(ctx, g, req)
}

// TargetOf returns the content of a share as a target, or an error if only some peers may download it.
func (pn *Pinner) TargetOf(sh share.Share) (PinTarget, error) {
	t, err := pn.pins.TargetOf(sh)
	return PinTarget{Content: PinOptions(t.Content), IsUnlisted: t.IsUnlisted}, err
}

// RefuseIfNameSealed returns an error if the owner has a sealed pin with the same base name as what.
func (pn *Pinner) RefuseIfNameSealed(ctx context.Context, g Known, what string) error {
	return pn.pins.RefuseIfNameSealed(ctx, g, what)
}

// BackupOf returns what stands in for the unreadable files of a path that is pinned under a name, which may be that of a sealed
// directory.
func (c *Coord) BackupOf(g Known, name share.Name, path string) share.Backup {
	return c.pinner.pins.BackupOf(g.ID, name, path)
}

// ListLeftOut yields the local name of a group and an absolute path for the first files that were left out of each pin, because
// they kept changing.
func (pn *Pinner) ListLeftOut(yield func(group, path string) bool) { pn.pins.ListLeftOut(yield) }

// UnpinOrder has the options of a request that unpins something.
type UnpinOrder struct {
	What string // the user's text, for messages
	// Now deletes the replicas now, instead of after a day. For an admin, the versions of other members go as well.
	Now bool
}

// UnpinName removes a name from the group. The first and the last version of each other member stay under second names. Unless
// this peer is an admin, a name that has only versions of other members is refused with share.ErrRefused.
func (pn *Pinner) UnpinName(ctx context.Context, cl *Client, name share.Name, expect Expect, o UnpinOrder) (*Unpinned, error) {
	return pn.pins.UnpinName(ctx, pinningClient{cl}, name, expect, pinning.UnpinOrder(o))
}

// UnpinContent is UnpinName for the names of a content. If this peer has some of them, those of other devices stay.
func (pn *Pinner) UnpinContent(ctx context.Context, cl *Client, id content.ID, o UnpinOrder) (*Unpinned, error) {
	return pn.pins.UnpinContent(ctx, pinningClient{cl}, id, pinning.UnpinOrder(o))
}

// UnpinCurrentVersion answers a request for NAME#ID if that is the current version. The one before becomes current. If there
// is none, the name is unpinned.
func (pn *Pinner) UnpinCurrentVersion(ctx context.Context, cl *Client, name share.Name, expect Expect, o UnpinOrder) (*Unpinned, error) {
	return pn.pins.UnpinCurrentVersion(ctx, pinningClient{cl}, name, expect, pinning.UnpinOrder(o))
}

// DeleteEarlierVersion answers a request for NAME#ID if that is not the current version. It returns unknown if there is no
// such version.
func (pn *Pinner) DeleteEarlierVersion(ctx context.Context, g Known, what share.What, unknown error, o UnpinOrder) (*Unpinned, error) {
	return pn.pins.DeleteEarlierVersion(ctx, g, what, unknown, pinning.UnpinOrder(o))
}

// SuggestRemedy returns what the user can do for a pin that does not get its replicas automatically. anyStoresNothing is true if
// some member is set to store no replicas.
func SuggestRemedy(p Pin, h PinHealth, anyStoresNothing bool) (_ sharereport.Sentence, key string) {
	return pinning.SuggestRemedy(p, h, anyStoresNothing)
}

// RepairDiskRemedy is the remedy on a member whose disk fails, is read-only or is not mounted.
const RepairDiskRemedy = pinning.RepairDiskRemedy
