package health

import (
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/access"
	"github.com/p2pshare/p2pshare/cli/internal/control/aliases"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/control/links"
	"github.com/p2pshare/p2pshare/cli/internal/control/repeating"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/sealed"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
)

// A damaged file in the data directory is handled in one of two ways. If the peer can continue without it, the reader of
// the file sets it aside (osfile.SetAside). If that would lose a block, a key or a vote, the file stays, and the part that
// needs it stops. GET /status and GET /doctor report both kinds, by findDamage.

// listenPortName is the file in which package node stores the port for other peers.
const listenPortName = "port"

// lazyLists are the JSON files that a peer reads only when it needs them.
var lazyLists = []string{
	jobs.TransfersName, access.SessionsName, LabelsFile, HomesFile, node.BootstrapIDsFile, "ipfs-peers.json", "shown.json",
	LastAudienceFile, ElsewhereFile,
}

// Files of package health in the data directory.
const (
	LabelsFile = "blocked-names.json"
	HomesFile  = "user-homes.json"

	LastAudienceFile = "last-audience.json"
	ElsewhereFile    = "elsewhere.json"
)

// lostWith says what the user misses after a file was set aside, by the name of the file. Other files get lostWithOthers.
var lostWith = map[string]string{
	"catalog.db":          "shares and followed folders may be missing",
	"trust.txt":           "contacts and blocks may be missing",
	"offers.json":         "earlier codes have ended, and the inbox was emptied",
	"follow.json":         "a group is no longer followed",
	share.ActivityFile:    "past transfers and messages may be missing from the activity list",
	jobs.TransfersName:    "background downloads have to be started again",
	links.OfferLinksName:  "links for browsers from before the last start have ended",
	"links.json":          "files of ended links may still be listed as shared with this device",
	access.SessionsName:   "browsers have to log in again",
	aliases.FileName:      "devices have no names until they are online again",
	LabelsFile:            "blocked devices are listed without their names",
	ElsewhereFile:         "the web interface no longer suggests the last other folder to save in",
	node.BootstrapIDsFile: "an earlier change of a bootstrap peer's ID is no longer reported",
	HomesFile:             "shares are not found again if your home folder has moved",
	LastAudienceFile:      "the web interface proposes new shares for people with the link again",
	repeating.FileName:    "pins are no longer repeated: run pin --every again",
	"pin-disks.json":      "a pin does not notice a missing disk inside its folder until it has seen that disk again",
	"networks.json":       "shares from before a change of the network key may be held back",
}

const lostWithOthers = "what p2pshare had stored in it is lost"

// replacedFiles are set aside like the lists of lostWith, but the user misses no entries afterwards.
var replacedFiles = []struct{ pattern, result string }{
	{"api.port", "the web interface and the API get a new port, which bookmarks and mounted drives do not have"},
	{access.TokenName, "the API has a new token, which programs and mounted drives need, and browsers have to log in again"},
	{"groups/*/group.json", "the group continues with the copy of that file"},
	{"groups/*/group.json.copy", "the group continues with the original of that file"},
	{"groups/*/ages.json", "pins and invitations of the group may expire late"},
	{"groups/*/deleted-versions.json", "versions that were deleted may be copied back from other members"},
	{"groups/*/displaced-versions.json", "versions that were deleted for room are no longer reported"},
	{"groups/*/lent-room.json", "the copies may stay above the capacity, until you raise it or delete a version"},
	{"sealed/*/last-*", "an earlier version of an encrypted file may be taken for the latest one"},
}

// SetAsideDamagedLists checks lazyLists, so that the peer of a short command, such as status,
// finds the same damage as a daemon.
func SetAsideDamagedLists(home string) {
	const sizeMax = 64 << 20 // at least the limit of each reader
	for _, name := range lazyLists {
		osfile.LoadJSON[json.RawMessage](filepath.Join(home, name), sizeMax) // findDamage reports the result
	}
}

// findDamage returns a finding for each damaged file in the data directory. It asks no other peer.
func (p *Peer) findDamage() []api.Finding {
	findings := slices.Concat(p.examineTrustBook(), p.examineActivity(), findSetAsideFiles(p.Home), findMissingNotes(p.Home), p.findUnloadedSyncs(), p.findSetAsideSyncFiles(),
		p.findDamagedFollowJournals())
	if p.Sealed == nil {
		return findings
	}
	if _, err := p.Sealed.Owner(); err != nil && !errors.Is(err, sealed.ErrNoOwner) {
		findings = append(findings, finding.SealedOwnerUnreadable.Because(quoteError(err)).Report(nil))
	}
	return findings
}

func (p *Peer) examineTrustBook() (findings []api.Finding) {
	if err := share.CheckTrust(p.Home); err != nil {
		return []api.Finding{UnreadableTrustFinding(err)}
	}
	trust, _ := p.Library.Trust() // CheckTrust has just read the book
	if len(trust.Problems) == 0 {
		return nil
	}
	return []api.Finding{finding.TrustLinesIgnored.Because(finding.Cause{Text: fault.OneLine(trust.Problems[0])}).Report(nil)}
}

// UnreadableTrustFinding returns the finding for a trust book that can't be read. This peer then does not know which
// peers are blocked.
func UnreadableTrustFinding(err error) api.Finding {
	cause := quoteError(err)
	cause.Remedy = fault.Of(err).Hint
	return finding.TrustUnreadable.Because(cause).Report(nil)
}

// examineActivity sets a damaged activity list aside for findSetAsideFiles, and reports one that can't be read at all.
func (p *Peer) examineActivity() []api.Finding {
	err := p.Library.CheckActivity()
	if err == nil {
		return nil
	}
	at := filepath.Join(p.Home, share.ActivityFile)
	return []api.Finding{finding.ActivityUnreadable.About(share.ActivityFile).Because(quoteError(err)).Report(share.Values{"path": at})}
}

// folderDepthMax is the depth of the deepest folders with files of ours, such as groups/ID/snapshots.
const folderDepthMax = 3

// contentFolders have up to millions of files, which are checked by their hashes, and never set aside.
var contentFolders = []string{"store", "cache", "listings", "saved"}

// findSetAsideFiles reports each file in the data directory and its folders that osfile.SetAside has renamed.
func findSetAsideFiles(home string) (findings []api.Finding) {
	fs.WalkDir(os.DirFS(home), ".", func(file string, entry fs.DirEntry, err error) error {
		if err != nil { // other checks report a folder that is needed, and can't be read
			return nil
		}
		if original, isSetAside := cutDamagedMark(file); isSetAside {
			findings = append(findings, describeSetAside(original, filepath.Join(home, filepath.FromSlash(file))))
		}
		if entry.IsDir() && (slices.Contains(contentFolders, file) || strings.Count(file, "/") >= folderDepthMax) {
			return fs.SkipDir
		}
		return nil
	})
	return findings
}

// cutDamagedMark returns the name that a file had before it was set aside. A file of the user may have the mark, but not a time
// behind it. For a name that is known to be ours, the mark is enough.
func cutDamagedMark(file string) (original string, isSetAside bool) {
	dir, name := path.Split(file)
	name, rest, hasMark := strings.Cut(name, osfile.DamagedMark)
	const layout = "-20060102-150405"
	_, err := time.Parse(layout, rest[:min(len(rest), len(layout))])
	return dir + name, hasMark && (err == nil || lostWith[name] != "")
}

func describeSetAside(original, keptAt string) api.Finding {
	for _, file := range replacedFiles {
		if matches, _ := path.Match(file.pattern, original); matches { // the patterns are valid
			kind := finding.Replaced.About(share.Escape(path.Base(original))).Because(finding.Cause{Text: file.result})
			return kind.Report(share.Values{"path": keptAt})
		}
	}
	kind := finding.SetAside.Because(finding.Cause{Text: lostWithOthers})
	subject := original
	name := path.Base(original)
	switch {
	case original == listenPortName:
		kind = finding.NewPort
	case lostWith[name] != "":
		kind = finding.SetAside.Because(finding.Cause{Text: lostWith[name]})
		subject = name
	}
	return kind.About(share.Escape(subject)).Report(share.Values{"path": keptAt})
}

// findUnloadedSyncs reports the records of synced folders that can't be loaded. They stay in place, because they may be
// intact, for example if a newer version has written them.
func (p *Peer) findUnloadedSyncs() (findings []api.Finding) {
	reasons := p.Library.UnloadedSyncs()
	for _, at := range slices.Sorted(maps.Keys(reasons)) {
		name := "synced/" + share.Escape(filepath.Base(at))
		findings = append(findings, finding.SyncRecordUnreadable.About(name).Because(quoteError(reasons[at])).Report(share.Values{"path": at}))
	}
	return findings
}

// findSetAsideSyncFiles reports the records and journals without which synced folders have continued.
func (p *Peer) findSetAsideSyncFiles() (findings []api.Finding) {
	for _, f := range p.Library.Syncing() {
		for _, file := range f.SetAside {
			kind := finding.SyncFileSetAside.About(share.Escape(f.Dir)).Because(finding.Cause{Text: share.Escape(file.Why)})
			findings = append(findings, kind.Report(share.Values{"path": file.Path}))
		}
	}
	return findings
}

func (p *Peer) findDamagedFollowJournals() (findings []api.Finding) {
	for _, at := range p.Library.DamagedFollowJournals() {
		dir := share.Escape(filepath.Dir(filepath.Dir(at)))
		findings = append(findings, finding.FollowJournalDamaged.About(dir).Report(share.Values{"path": at}))
	}
	return findings
}

// findDamagedGroups returns the groups whose files on this peer are damaged.
func (p *Peer) findDamagedGroups() (findings []api.Finding) {
	if p.Coord == nil {
		return nil
	}
	for _, g := range p.Coord.Groups() {
		if err := g.Err(); errors.Is(err, coord.ErrDamaged) || errors.Is(err, coord.ErrUnreadable) {
			e := fault.Of(err)
			kind := finding.GroupDamaged.About(share.Escape(g.Name())).Because(finding.Cause{Text: e.Message, Remedy: e.Hint})
			findings = append(findings, kind.Report(nil))
		}
	}
	return findings
}
