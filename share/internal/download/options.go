package download

import (
	"io"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Options are the options of one download. The zero value saves in the working directory under the content's
// name.
type Options struct {
	// Dir is the absolute directory to save in; empty: the working directory.
	Dir string
	// Target is the absolute path at which the content is saved, and takes precedence over Dir. If it is an
	// existing directory, the content is saved inside it under its own name, unless the directory is an
	// earlier download of the same content or name. In that case the directory is completed or updated.
	Target string
	// Output, if set, receives the bytes of a file in order. Nothing is saved.
	Output io.Writer
	// Force replaces an existing file that has other content.
	Force bool
	// SeedFrom lists absolute paths of directories with similar files, for example an older version of the
	// content. Data that these files have in common with the content is copied and not downloaded. The names
	// of the files do not matter.
	SeedFrom []string
	// From is the only peer whose signed manifests are accepted; empty: manifests of any peer are accepted.
	From peer.ID
	// Path selects one file or subdirectory of the requested directory.
	Path names.Path
	// Include limits the download to files of a directory that match one of these patterns; see
	// CheckIncludes. Such a partial directory is not re-shared. Empty: all files.
	Include []string
	// Peers are asked first. If a peer has no ID, its address is dialled to learn the ID; see
	// node.Node.Learn.
	Peers []peer.AddrInfo
	// Mirrors are URLs of the file on web servers, at most MirrorsMax. They may have private addresses. They
	// can't be used for a directory.
	Mirrors []string
	// AnyMirrors also uses mirrors that are named only by unknown publishers.
	AnyMirrors bool
	// Any accepts the answers of unknown publishers for a name even if a group or a trusted publisher can't
	// be asked.
	Any bool
	// Strict refuses a name that is confirmed only by unknown publishers.
	Strict bool
	// AcceptChange downloads the content that a group or a publisher in the trust book now names, even if the
	// user has chosen different content for the name before. Otherwise Get returns ErrChanged.
	AcceptChange bool
	// Pick selects one of the contents that a name may mean; zero: Get returns ErrAmbiguous if there are
	// several contents.
	Pick content.ID
	// Patience is how long Get waits for sources that have sent data and can't be reached any more. Meanwhile
	// it looks for other sources. 0: five minutes. Negative: it does not wait.
	Patience time.Duration
	// NoServe does not share the download, neither while it runs nor afterwards. A node with node.RoleVisitor
	// shares a download only while it runs, even without NoServe.
	NoServe bool
	// Sync has no effect any more: Get always returns after the data was written to the disk.
	Sync bool
	// Progress, if set, is called from one goroutine at a time.
	Progress func(report.Progress)
	// Resolved, if set, is called as soon as it is known which content is downloaded.
	Resolved func(names.Name, content.ID)
	// Note, if set, receives messages for the user, safe for a terminal.
	Note func(string)
	// Tried, if set, is called for each source that was tried, before Get returns.
	Tried func(report.Tried)
}

// Got is the result of a download.
type Got struct {
	Name         names.Name
	ID           content.ID
	Kind         names.Kind
	Path         string // absolute; empty if the content was written to Output
	Size         int64  // bytes; for a directory: the sum of its files
	Files        int64  // 1 for a file
	BytesFetched int64  // bytes from peers and mirrors
	Took         time.Duration
	Already      bool                // the target had this content already, so nothing was written
	Sources      []report.SourceStat // most bytes first
	Corrupt      []peer.ID           // peers that sent wrong data, now or in an earlier download, and are not asked any more

	CorruptMirrors []string // URLs of mirrors that sent wrong data and are not used any more

	// Shared is the scope with which this peer re-shares the download; nil: this peer does not re-share it.
	// Kept is true if the download is not re-shared because the content is for this peer alone. The user can
	// still share it with Add.
	Shared *report.Scope
	Kept   bool
	// Problems lists the files of a directory that could not be saved (ErrPartial): the first ProblemsMax,
	// sorted by path. All other files are in place.
	Problems     []report.Problem
	ProblemCount int64 // number of all problems
}

// TakeOptions describe where an offer is saved.
type TakeOptions struct {
	// Dir is the absolute path of an existing directory to save in; empty: the directory that was given when
	// the offer was accepted.
	Dir string
	// Target is the absolute path at which the offer's only item is saved; empty: Dir and the item's name.
	Target string
	// Force replaces existing files that have other content. Without Force, these files are kept, and the new
	// file gets a number: "talk (2).mp4".
	Force bool
	// Sync has no effect any more; see Options.Sync.
	Sync bool
	// Output, if set, receives the bytes of the offer's only file. Nothing is saved.
	Output io.Writer
	// Progress, if set, receives the progress of the whole offer. It is called from one goroutine at a time.
	Progress func(report.Progress)
	// Note, if set, receives messages for the user, safe for a terminal.
	Note func(string)
	// Taken, if set, is called for each item that was downloaded.
	Taken func(Got)
}
