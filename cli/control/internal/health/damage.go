package health

import (
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/control/access"
	"github.com/p2pshare/p2pshare/cli/control/aliases"
	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/control/jobs"
	"github.com/p2pshare/p2pshare/cli/control/links"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/sealed"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/osfile"
	"github.com/p2pshare/p2pshare/share"
)

// A damaged file in the data directory is handled in one of two ways. If the peer can continue without it, the reader of
// the file sets it aside (osfile.SetAside). If that would lose a block, a key or a vote, the file stays, and the part that
// needs it stops. GET /status and GET /doctor report both kinds, by findDamage.

// listenPortName is the file in which package node stores the port for other peers.
const listenPortName = "port"

// Files of package health in the data directory.
const (
	LabelsFile = "blocked-names.json"
	HomesFile  = "user-homes.json"
)

// lostWith says what the user misses after a file was set aside, by the name of the file.
var lostWith = map[string]string{
	"catalog.db":          "shares and followed folders may be missing",
	"trust.txt":           "contacts and blocks may be missing",
	"offers.json":         "earlier codes have ended, and the inbox was emptied",
	"follow.json":         "a group is no longer followed",
	share.ActivityFile:    "past transfers and messages may be missing from the activity list",
	jobs.TransfersName:    "background downloads have to be started again",
	links.OfferLinksName:  "links for browsers from before the last start have ended",
	links.LinkSharesName:  "files of ended links may still be listed as shared with this device",
	access.SessionsName:   "browsers have to log in again",
	aliases.FileName:      "devices have no names until they are online again",
	LabelsFile:            "blocked devices are listed without their names",
	listenPortName:        "this device gets a new port, which firewall rules and saved addresses do not have",
	node.BootstrapIDsFile: "an earlier change of a bootstrap peer's ID is no longer reported",
	HomesFile:             "shares are not found again if your home folder has moved",
}

// SetAsideDamagedLists checks the files that a peer reads only when it needs them. So the peer of a short command, such as
// status, finds the same damage as a daemon.
func SetAsideDamagedLists(home string) {
	const sizeMax = 64 << 20 // at least the limit of each reader
	for _, name := range []string{jobs.TransfersName, access.SessionsName, LabelsFile, HomesFile, node.BootstrapIDsFile} {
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
		findings = append(findings, api.Finding{Check: "damage", Subject: "owner.json", State: api.Fail, Key: "doctor.sealed_owner",
			Message: "this device can't seal files, or find sealed ones by name: " + fault.OneLine(err.Error()),
			Remedy:  "restore that file from a backup, or delete it and run p2pshare pin --sealed with your --recovery-file"})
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
	return []api.Finding{{Check: "trust", Subject: "lines", State: api.Warn, Key: "doctor.trust_lines",
		Message: "a part of trust.txt is ignored: " + fault.OneLine(trust.Problems[0]),
		Remedy:  "correct or remove that line of trust.txt; p2pshare trust lists what can't be read"}}
}

// UnreadableTrustFinding returns the finding for a trust book that can't be read. This peer then does not know which
// peers are blocked.
func UnreadableTrustFinding(err error) api.Finding {
	return api.Finding{Check: "trust", Subject: "blocks", State: api.Fail, Key: "doctor.trust",
		Message: "this device refuses all uploads and downloads: " + fault.OneLine(err.Error()),
		Remedy:  cmp.Or(fault.Of(err).Hint, "make trust.txt in the data directory readable for this device")}
}

// examineActivity sets a damaged activity list aside for findSetAsideFiles, and reports one that can't be read at all.
func (p *Peer) examineActivity() []api.Finding {
	err := p.Library.CheckActivity()
	if err == nil {
		return nil
	}
	at := filepath.Join(p.Home, share.ActivityFile)
	return []api.Finding{{Check: "damage", Subject: share.ActivityFile, State: api.Warn, Key: "doctor.activity", Values: share.Values{"path": at},
		Message: "the activity list can't be read: " + fault.OneLine(err.Error()), Remedy: "make " + share.Escape(at) + " readable, or delete it"}}
}

func findSetAsideFiles(home string) (findings []api.Finding) {
	for _, dir := range []string{".", "followed/*"} {
		kept, _ := fs.Glob(os.DirFS(home), path.Join(dir, "*"+osfile.DamagedMark+"*")) // the pattern is valid
		for _, file := range kept {
			name, _, _ := strings.Cut(path.Base(file), osfile.DamagedMark)
			if lostWith[name] == "" {
				continue // a file of the user
			}
			at := filepath.Join(home, filepath.FromSlash(file))
			key := "doctor.set_aside"
			if name == listenPortName {
				key = "doctor.new_port"
			}
			findings = append(findings, api.Finding{Check: "damage", Subject: name, State: api.Warn, Key: key, Values: share.Values{"path": at},
				Message: name + " was damaged, so " + lostWith[name],
				Remedy:  "when you miss nothing any more, delete the damaged file: " + share.Escape(at)})
		}
	}
	return findings
}

// findUnloadedSyncs reports the records of synced folders that can't be loaded. They stay in place, because they may be
// intact, for example if a newer version has written them.
func (p *Peer) findUnloadedSyncs() (findings []api.Finding) {
	reasons := p.Library.UnloadedSyncs()
	for _, at := range slices.Sorted(maps.Keys(reasons)) {
		name := "synced/" + share.Escape(filepath.Base(at))
		findings = append(findings, api.Finding{Check: "damage", Subject: name, State: api.Fail, Key: "doctor.sync_record", Values: share.Values{"path": at},
			Message: "a folder is no longer synced, because " + name + " is damaged or unreadable (" + fault.OneLine(reasons[at].Error()) + ")",
			Remedy:  "join the folder again with a new code from another device; or restore " + share.Escape(at) + " from a backup and restart the daemon; or delete that file"})
	}
	return findings
}

// findSetAsideSyncFiles reports the records and journals without which synced folders have continued.
func (p *Peer) findSetAsideSyncFiles() (findings []api.Finding) {
	for _, f := range p.Library.Syncing() {
		for _, file := range f.SetAside {
			findings = append(findings, api.Finding{Check: "damage", Subject: share.Escape(f.Dir), State: api.Warn, Key: "doctor.sync_set_aside", Values: share.Values{"path": file.Path},
				Message: "a file about the synced folder " + share.Escape(f.Dir) + " was replaced, because " + share.Escape(file.Why),
				Remedy:  "if no file is missing in the folder, delete " + share.Escape(file.Path)})
		}
	}
	return findings
}

func (p *Peer) findDamagedFollowJournals() (findings []api.Finding) {
	for _, at := range p.Library.DamagedFollowJournals() {
		dir := share.Escape(filepath.Dir(filepath.Dir(at)))
		findings = append(findings, api.Finding{Check: "damage", Subject: dir, State: api.Warn, Key: "doctor.follow_journal", Values: share.Values{"path": at},
			Message: "a journal of the followed folder " + dir + " is damaged, so files from a backup may be taken for your edits",
			Remedy:  "delete " + share.Escape(at) + "; the next update writes a new one if that is needed"})
	}
	return findings
}

// FindDamagedListing reports a shared directory whose listing is damaged.
func FindDamagedListing(sh share.Share) []api.Finding {
	if len(sh.Problems) == 0 || !sh.Problems[0].IsDamagedListing() {
		return nil
	}
	dir := share.Escape(sh.Path)
	return []api.Finding{{Check: "damage", Subject: share.Escape(string(sh.Name)), State: api.Fail, Key: "doctor.listing", Values: share.Values{"path": sh.Path},
		Message: "nobody can download " + dir + ": " + sh.Problems[0].Why,
		Remedy:  "add " + dir + " again with p2pshare add, and with the same flags as before"}}
}

// findDamagedGroups returns the groups whose files on this peer are damaged.
func (p *Peer) findDamagedGroups() (findings []api.Finding) {
	if p.Coord == nil {
		return nil
	}
	for _, g := range p.Coord.Groups() {
		if err := g.Err(); errors.Is(err, coord.ErrDamaged) || errors.Is(err, coord.ErrUnreadable) {
			e := fault.Of(err)
			findings = append(findings, api.Finding{Check: "group", Subject: share.Escape(g.Name()), State: api.Fail, Key: e.PlainKey(),
				Message: "group " + share.Escape(g.Name()) + ": " + e.Message, Remedy: e.Hint})
		}
	}
	return findings
}

// IsAboutDamage reports whether f is one of the findings of this file.
func IsAboutDamage(f api.Finding) bool {
	isDamagedGroup := f.Check == "group" && strings.HasPrefix(f.Message, "group "+f.Subject+": ")
	return f.Check == "damage" || f.Check == "trust" || isDamagedGroup
}
