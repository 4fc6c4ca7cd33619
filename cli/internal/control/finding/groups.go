package finding

import (
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/coord"
)

// Texts that package groups also uses outside findings.
const (
	LedElsewhereText   = "the other members have a leader, but this device has no contact with it: another device may run with the same identity"
	NoAdminRemedy      = "start an admin's device; if all admins are permanently lost, run on the leader: p2pshare group recover --key FILE, with the recovery key that group create printed"
	NewAddressesRemedy = "if they are running, their addresses may have changed: run p2pshare daemon --peer ADDRESS (p2pshare id prints the address there)"
	RepairDiskRemedy   = coord.RepairDiskRemedy
)

const checkMembersRemedy = "check that the members are running and reachable: p2pshare group status"

// Whether a group can make changes.
var (
	GroupWorks = declare(Kind{area: AreaGroup, key: "doctor.group", weight: api.OK,
		text: "{up} of {voters} voters are up, and {spare} more may fail"})
	GroupFails = declare(Kind{area: AreaGroup, weight: api.Fail,
		text:   "{cause}",
		remedy: checkMembersRemedy})
	GroupUnreachable = declare(Kind{area: AreaGroup, key: "doctor.group_unreachable", weight: api.Fail,
		text:   "no member responds",
		remedy: checkMembersRemedy})
	GroupLedElsewhere = declare(Kind{area: AreaGroup, key: "group.led_elsewhere", weight: api.Fail,
		text:   LedElsewhereText,
		remedy: "run this command again in a moment; if the problem lasts, check the connection to the leader, and run p2pshare doctor there; if two devices have copies of one data directory, stop p2pshare on one of them"})
	GroupElecting = declare(Kind{area: AreaGroup, key: "doctor.group_electing", weight: api.Fail,
		text:   "the group has no leader, although {up} of {voters} voters are up: it may be electing one",
		remedy: "run this command again in a moment; if the problem lasts, p2pshare group status shows the state of each member"})
	GroupWithoutLeader = declare(Kind{area: AreaGroup, key: "group.no_leader", weight: api.Fail,
		text:   "the group has no leader: {up} of {voters} voters are up",
		remedy: "start the offline members; " + NewAddressesRemedy + "; only if a majority of the voters is permanently lost: p2pshare group recover, which removes all unreachable members from the group"})
	GroupAtRisk = declare(Kind{area: AreaGroup, key: "doctor.group_at_risk", weight: api.Warn,
		text:   "{up} of {voters} voters are up: if one more fails, the group can't make changes",
		remedy: "start the offline members, or invite new ones and then remove those that are permanently lost"})
	GroupWithoutAdmin = declare(Kind{area: AreaGroup, key: "group.no_admin", weight: api.Warn,
		text:   "no admin is online, so members can't be invited or removed",
		remedy: NoAdminRemedy})
)

// DeviceBehind is about a member that has lacked committed changes for longer than a moment. It replaces the findings
// about the quorum and the pins, because the member can't judge these.
var DeviceBehind = declare(Kind{area: AreaGroup, key: "group.behind", weight: api.Warn,
	text:   "this device is behind the group: it has not received the latest changes yet",
	remedy: "leave it running, because it catches up automatically; if the problem lasts, use a faster connection, or update p2pshare on the other members"})

// The pins of a group, and the disks of its members.
var (
	PinsLost = declare(Kind{area: AreaGroup, key: "group.pins_lost", weight: api.Fail,
		text: "lost, with no copy on a member that is online: {cause}"})
	PinsShort = declare(Kind{area: AreaGroup, key: "group.pins_short", weight: api.Warn,
		text:   "too few copies of {cause}",
		remedy: "start the members that are offline"})
	VersionsDisplaced = declare(Kind{area: AreaGroup, key: "group.versions_displaced", weight: api.Warn,
		text:   "earlier versions of {cause} were deleted to make room for newer ones",
		remedy: "to keep more, raise the capacity of the members that store it: p2pshare group set --capacity SIZE"})
	VersionsDamaged = declare(Kind{area: AreaGroup, key: "group.versions_damaged", weight: api.Warn,
		text:   "an earlier version of {cause} is damaged, and no member that is online has all of it",
		remedy: "p2pshare pins NAME shows which; start a member that has it, or get the files that you need and then run p2pshare unpin NAME#ID"})
	PinLacksFile = declare(Kind{area: AreaGroup, key: "group.pin_lacks_file", weight: api.Warn,
		text:   "{path} keeps changing, so the copies have only an earlier or unfinished version of it",
		remedy: "close the program that writes it; it is pinned when it has not changed for a minute"})
	PinsUnknown = declare(Kind{area: AreaGroup, key: "group.pins_unknown", weight: api.Warn,
		text:   "the leader does not answer, so the state of the pins is unknown",
		remedy: "run this command again in a moment"})
	MemberOutdated = declare(Kind{area: AreaGroup, key: "group.member_outdated", weight: api.Warn,
		text:   "{member} needs an update of p2pshare, and may delete versions early",
		remedy: "update it there, and restart its daemon"})
	MemberDiskFull = declare(Kind{area: AreaGroup, key: "group.disk_full", weight: api.Warn,
		text:   "the disk of {member} is full",
		remedy: "free space there; replication then continues automatically"})
	MemberDiskHangs = declare(Kind{area: AreaGroup, key: "group.disk_hangs", weight: api.Warn,
		text:   "the disk of {member} does not respond, so the group's changes wait there",
		remedy: "a disk that wakes up needs a moment; if the problem lasts, check that disk and its cable"})
	MemberDiskAway = declare(Kind{area: AreaGroup, key: "group.disk_away", weight: api.Warn,
		text:   "the disk for the copies of {member} is not mounted, so they do not count",
		remedy: "mount it there"})
	MemberDiskBroken = declare(Kind{area: AreaGroup, key: "group.disk_broken", weight: api.Warn,
		text:   "the disk for the copies of {member} fails or is read-only, so some are missing",
		remedy: "there, " + RepairDiskRemedy})
)

// Pins that this device repeats.
var (
	RepeatOverdue = declare(Kind{area: AreaPin, key: "group.repeat_overdue", weight: api.Fail,
		text:   "this repeated pin has not been found on another device {cause}",
		remedy: "it catches up automatically once that is solved; to end it: p2pshare pin {typed} --every never"})
	RepeatUnpinned = declare(Kind{area: AreaPin, key: "group.repeat_unpinned", weight: api.Warn,
		text:   "this repeated pin has stopped, because its name was unpinned",
		remedy: "to go on, pin it again with --every; to agree: p2pshare pin {typed} --every never"})
	RepeatWarned = declare(Kind{area: AreaPin, key: "group.repeat_warned", weight: api.Warn,
		text:   "in the last run of this repeated pin, {cause}",
		remedy: "this is shown until the next run; to run it now: {again}"})
	PinLacksHidden = declare(Kind{area: AreaPin, key: "group.lacks_hidden", weight: api.Warn,
		text:   "this pin leaves out hidden files{example}, as pins did up to release 0.7.0",
		remedy: "to include them: {again}"})
	HomePinLacksHidden = declare(Kind{area: AreaPin, key: "group.home_lacks_hidden", weight: api.Warn,
		text:   "this pin of a home folder leaves out hidden files{example}",
		remedy: "if all members may read the keys and passwords in them: {again}"})
	OpenPinLacksHidden = declare(Kind{area: AreaPin, key: "group.open_lacks_hidden", weight: api.Warn,
		text:   "this pin leaves out hidden files{example}, and everyone may read its group",
		remedy: "list them in a .p2pignore file, or let everyone read them too: {again}"})
	RepeatsUnreadable = declare(Kind{area: AreaPin, key: "group.repeats_unreadable", weight: api.Fail,
		text:   "no pin is repeated: {cause}",
		remedy: "make that file readable, or update p2pshare; then restart the daemon"})
)
