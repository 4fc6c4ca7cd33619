package fetch

import (
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/claims"
	"github.com/p2pshare/p2pshare/share/report"
)

// SourceOptions configures a SourceSet. With the zero value, a download uses all of this peer's own files and every
// peer that it finds, and tells the sources that it does not pass the content on.
type SourceOptions struct {
	// Private restricts the download to the peers passed to TryPeer. Nothing is searched for, and no other peer
	// learns about the download.
	Private bool
	// Audience is who may get the content from this peer. See SetAudience if that is not known yet.
	Audience Audience

	// OwnFiles is the source of this peer's own files; nil: that of the Engine.
	OwnFiles Source
	// SkipsOwnFiles makes the download ignore this peer's own files.
	SkipsOwnFiles bool

	// Table is that of the command, if this is one of its downloads; nil: a new one.
	Table *claims.Table
	// Patience is claims.Terms.Patience.
	Patience time.Duration
	// InBackground means that nobody waits for the download, so it leaves most of a busy line to others.
	InBackground bool
	// Pace limits the data from peers, in addition to the limit for all downloads of this peer. It may be nil.
	Pace *Limiter

	// Trail records the sources that are tried. It may be nil.
	Trail *report.Trail
}

// Audience is who may get the downloaded content from this peer. It decides which sources the download may use.
type Audience struct {
	// IncludesOthers means that the content will be shared with other peers. The download then leaves out content that
	// only certain peers may download, even if this peer already has it.
	IncludesOthers bool
	// IsScoped means that not all peers may download the content.
	IsScoped bool
}

// SetAudience is for a download that learns its audience from its sources. Call it before any data is requested.
// Once the audience includes others, it always does.
func (ss *SourceSet) SetAudience(a Audience) {
	ss.scoped.Store(a.IsScoped)
	if a.IncludesOthers {
		ss.leaveOutScopedFiles()
	}
}

func (ss *SourceSet) leaveOutScopedFiles() {
	ss.forOthers.Store(true)

	ss.mu.Lock()
	defer ss.mu.Unlock()
	if i := slices.Index(ss.live, ss.engine.local(false)); i >= 0 {
		ss.live[i] = ss.engine.local(true)
	}
}

// RestrictToSender makes the download private, as SourceOptions.Private does, because its content comes from one
// peer. Call it before the first TryPeer.
func (ss *SourceSet) RestrictToSender() { ss.options.Private = true }

// ExpectFile records that the download is this single file, so that peers that have sent invalid data for it are
// skipped. Call it before the first TryPeer or search.
func (ss *SourceSet) ExpectFile(id content.ID) { ss.about = id }

// IsPrivate reports whether the download only uses the peers passed to TryPeer.
func (ss *SourceSet) IsPrivate() bool { return ss.options.Private }

// Terms returns the terms on which the download waits for its peers.
func (ss *SourceSet) Terms() claims.Terms { return claims.Terms{Patience: ss.options.Patience} }

// Trail returns SourceOptions.Trail, which may be nil.
func (ss *SourceSet) Trail() *report.Trail { return ss.options.Trail }

// Restricted reports whether a source refused a request because it allows this peer to download the content,
// but not to share it with others.
func (ss *SourceSet) Restricted() bool { return ss.restricted.Load() }

// AcceptScoped allows ss to download content that this peer must not share with everybody. It returns false if
// no source has refused to send the content for this reason, or if AcceptScoped was called before.
func (ss *SourceSet) AcceptScoped() bool { return ss.Restricted() && !ss.scoped.Swap(true) }

// mayShareWithAll reports whether the downloaded content may be shared with every peer.
func (ss *SourceSet) mayShareWithAll() bool { return ss.forOthers.Load() && !ss.scoped.Load() }
