package console

import (
	"cmp"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
)

// People try the names that other programs use for a command. The error then names the right command. These
// names are not aliases, because scripts would begin to depend on them.

// RejectUnknownSubcommand checks the arguments of a command that only has subcommands. Cobra passes arguments here
// only if the first one is not a subcommand, so any argument is an error.
func RejectUnknownSubcommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	e := GeneralUsageError("there is no command %q", args[0])
	if hint := hintForUnknownCommand(cmd, args[0]); hint != "" {
		return e.WithHint("%s", hint)
	}
	return e
}

func hintForUnknownCommand(cmd *cobra.Command, word string) string {
	of := ""
	path := "p2pshare"
	if cmd.HasParent() {
		of = cmd.Name()
		path = cmd.CommandPath()
	}
	lower := strings.ToLower(word)
	if cmd, _, err := cmd.Find([]string{lower}); err == nil && cmd.Name() == lower { // for example RM instead of rm
		return "did you mean " + lower + "?"
	}
	if of == "" {
		lower = cmp.Or(synonyms[lower], lower)
		if hint, ok := wordHints[lower]; ok {
			return hint
		}
	}
	for _, line := range foreignNames[of] {
		name, words, _ := strings.Cut(line, ": ")
		if slices.Contains(strings.Fields(words), lower) {
			return "did you mean " + path + " " + name + "?"
		}
	}
	if of == "" {
		if hint := hintForMissingCommand(word); hint != "" {
			return hint
		}
	}
	if near := fault.Nearest(lower, SubcommandNames(cmd)); len(near) > 0 {
		return "did you mean " + strings.Join(near, " or ") + "?"
	}
	return ""
}

// hintForMissingCommand returns a hint for a path, ID or name in a group, given without a command.
func hintForMissingCommand(word string) string {
	if _, err := os.Stat(word); err == nil {
		return "did you mean p2pshare add " + fault.QuoteForShell(word) + ", for everybody, or p2pshare send " + fault.QuoteForShell(word) + ", for one person?"
	}
	if w, err := share.ParseWhat(word); err == nil && (!w.ID.IsZero() || w.Group != "") {
		return "did you mean p2pshare get " + fault.QuoteForShell(word) + "?"
	}
	return ""
}

// SubcommandNames returns the names of VisibleSubcommands.
func SubcommandNames(cmd *cobra.Command) (names []string) {
	for _, c := range VisibleSubcommands(cmd) {
		names = append(names, c.Name())
	}
	return names
}

// VisibleSubcommands returns the subcommands that the help lists.
func VisibleSubcommands(cmd *cobra.Command) []*cobra.Command {
	return slices.DeleteFunc(slices.Clone(cmd.Commands()), func(sub *cobra.Command) bool { return !sub.IsAvailableCommand() })
}

// foreignNames lists commands, each with the names that other programs use for it: git, rsync, Syncthing,
// croc, magic-wormhole, IPFS, BitTorrent and the shell. The map's key is the parent command, or "" for
// top-level commands.
var foreignNames = map[string][]string{
	"": {
		"add: share publish upload seed host offer put new create-torrent track import watch sync mirror init",
		"rm: unshare remove delete del erase unpublish unseed untrack rmdir unlink",
		"get: download fetch pull clone wget curl cat leech retrieve dl copy cp scp rsync",
		"receive: recv accept take",
		"send: push give transmit transfer wormhole croc code tx mail sendme",
		"ls: list dir files shares shared ll tree library",
		"find: search query lookup locate grep",
		"lan: neighbors neighbours nearby discover devices scan network browse-lan hosts friends",
		"peers: connections swarm",
		"status: info stats state summary",
		"transfers: ps jobs downloads uploads progress queue activity history top tasks",
		"transfers pause: pause suspend",
		"transfers resume: resume continue",
		"transfers cancel: cancel abort",
		"daemon: start run up server listen node background",
		"stop: quit exit shutdown kill down halt end",
		"id: whoami identity addr address addrs me key keys ip",
		"ui: web gui browser open webui page gateway mount dav webdav",
		"config: settings set options configure preferences prefs env",
		"limits: limit throttle bandwidth speed rate",
		"doctor: diagnose diag test ping debug troubleshoot check-network connect",
		"verify: check fsck checksum hash validate",
		"gc: clean cleanup prune purge repo",
		"block: ban deny ignore",
		"serve-link: link url qr http serve-http",
		"pin: keep backup replicate",
		"group create: cluster team",
		"group invite: invite",
		"group join: join",
		"group leave: leave",
		"service install: install enable autostart",
		"service uninstall: disable",
		"version: --version about",
		"help: usage manual docs commands",
	},
	"group": {
		"status: list ls info show",
		"create: new init add make",
		"leave: exit quit delete rm drop destroy",
		"remove: kick expel evict ban",
		"members: users peers who",
		"invite: share token",
		"log: history",
		"join: accept enter",
	},
	"transfers": {"pause: stop suspend", "resume: start continue unpause", "cancel: rm remove delete abort kill"},
	"inbox":     {"accept: take yes get receive", "decline: reject no refuse rm remove delete", "end: stop cancel"},
	"service":   {"install: start enable add create", "uninstall: stop disable remove rm delete", "status: info show"},
}

// wordHints has the hints for unknown commands where the name of the right command is not enough.
var wordHints = map[string]string{
	"update": "did you mean p2pshare add? Adding a path again shares it as it is now; p2pshare itself is updated by putting a new program " +
		"in the place of the old one",
	"login":   "there are no accounts: did you mean p2pshare id?",
	"log":     "did you mean p2pshare transfers? A daemon logs with --log-file FILE",
	"restart": "run p2pshare stop, and then p2pshare daemon; its downloads resume",
	"serve":   "did you mean p2pshare add? p2pshare serve-link is for people who have no p2pshare",
	"edit":    "did you mean p2pshare config? It names the file of settings",
	"rename":  "did you mean p2pshare add --name NAME PATH?",
}

// synonyms maps synonyms to the words of wordHints.
var synonyms = map[string]string{"upgrade": "update", "refresh": "update", "self-update": "update", "rescan": "update", "signup": "login", "register": "login", "logout": "login",
	"logs": "log", "reload": "restart", "mv": "rename", "name": "rename"}
