package saving

import "github.com/p2pshare/p2pshare/share/internal/store/catalog"

// IsSameOrigin reports whether a download is the directory that was saved, or another version of it.
func IsSameOrigin(saved, wanted catalog.CopyOf) bool {
	switch {
	case saved.Part != wanted.Part:
		return false
	case saved.ID == wanted.ID:
		return true
	case saved.Name.Digest() != wanted.Name.Digest():
		return false
	case saved.Group != "" || wanted.Group != "":
		return saved.Group == wanted.Group
	}
	return saved.Publisher != "" && saved.Publisher == wanted.Publisher
}

// Kinship is how much a new version has in common with the saved one. A publisher may give a name to another directory, such as
// the next card of a camera, and the saved files may then be the only ones left.
type Kinship int

const (
	KinClose     Kinship = iota
	KinDoubtful          // few saved contents remain, but the paths are the same, little is new, or there are too few files to judge
	KinUnrelated         // few saved contents remain, and most files are new
)

const (
	// A version is close if it still has one in closeShare of the saved files.
	closeShare = 4
	// unrelatedFilesMin is the number of saved files below which an ordinary update often changes all of them.
	unrelatedFilesMin = 3
)

func JudgeKinship(saved, wanted catalog.FileVersions) Kinship {
	if saved.CountAlsoIn(wanted)*closeShare >= len(saved) { // the usual case needs no set of all contents
		return KinClose
	}

	common := saved.CountContentsIn(wanted)
	hasShrunk := common*2 >= len(wanted)
	switch {
	case common*closeShare >= len(saved):
		return KinClose
	case hasShrunk || len(saved) < unrelatedFilesMin || saved.HasSamePaths(wanted):
		return KinDoubtful
	}
	return KinUnrelated
}

// KeepsOutdated reports whether untouched old versions are set aside before they are replaced. In a doubtful case Force keeps none,
// because a nightly download of a single large file in a directory would fill the disk.
func (k Kinship) KeepsOutdated(force bool) bool {
	return k == KinUnrelated || (k == KinDoubtful && !force)
}

// FolderFacts decide what a download does in an existing directory.
type FolderFacts struct {
	Partial   bool // no file differs, and the directory has files of the download, or no visible ones
	Differs   bool // a wanted file is there with other content
	Recorded  bool // an earlier download with the same origin has saved the directory
	Unrelated bool // see KinUnrelated
	Offered   bool // the sender of an offer has chosen the name
	Force     bool
}

type FolderVerdict int

const (
	FolderRefusedForeign   FolderVerdict = iota // the directory is the user's, or that of another download
	FolderRefusedUnrelated                      // the publisher has given the name to another directory
	FolderCompleted                             // files are only added
	FolderUpdated                               // untouched old versions are replaced, and edits stay
	FolderForced                                // all files that differ are replaced
)

func JudgeFolder(f FolderFacts) FolderVerdict {
	switch {
	case f.Force:
		return FolderForced
	case f.Partial:
		return FolderCompleted
	case !f.Recorded || (f.Offered && f.Differs):
		return FolderRefusedForeign
	case f.Unrelated:
		return FolderRefusedUnrelated
	}
	return FolderUpdated
}
