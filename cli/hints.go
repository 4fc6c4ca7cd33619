package cli

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/node/osfile"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// checkNameLinkOrID checks the name, link or ID that the user has given. If it is invalid, the error has a hint. A
// publisher that is not in the trust book is left to the peer if it may be a device on the local network.
func checkNameLinkOrID(cmd *cobra.Command, s *settings, what string, literal bool) error {
	parsed, err := api.ParseWhat(what, literal)
	_, notHere := os.Stat(what)
	if err == nil && (notHere == nil || s.noLAN) {
		err = share.ReadTrust(s.home).Knows(parsed)
	}
	if err == nil {
		return nil
	}
	dir, inside, _ := strings.Cut(what, "/")
	switch word, command, refusal := api.FindGroupWord(what); {
	case refusal != nil:
		return refusal.WithHint("p2pshare group %s %s", command, word)
	case strings.HasPrefix(what, "http://") || strings.HasPrefix(what, "https://"):
		return withHint(err, "open this address in a browser", fault.Usage)
	case notHere == nil && cmd.Name() == "ls":
		return withHint(err, "that is not shared; p2pshare ls without an argument lists what is", fault.Usage)
	case notHere == nil:
		return withHint(err, "that is a file on this machine; to share it, run p2pshare add "+quoteForShell(what), fault.Usage)
	case filepath.IsAbs(what) || strings.HasPrefix(dir, ".") || dir == "" || inside == "" || strings.Contains(what, ":") || errors.Is(err, api.ErrCode):
		return err
	}
	return withHint(err, api.HintForPath(dir, inside), fault.Usage)
}

// isTypedCode reports whether the arguments together look like a code. No other argument may follow the code.
func isTypedCode(args []string) bool {
	all := strings.Join(args, " ")
	if !share.LooksLikeCode(all) {
		return false
	}
	front, err := share.ParseCode(strings.Join(args[:len(args)-1], " "))
	whole, _ := share.ParseCode(all)
	return err != nil || front != whole
}

// checkUnquotedPath returns an error if several arguments, joined by spaces, are the path of an existing file,
// because the user probably forgot to quote it.
func checkUnquotedPath(cmd *cobra.Command, paths []string) error {
	exists := newExistsCheck(paths)
	for i := 0; i+1 < len(paths); i++ {
		if exists(paths[i]) {
			continue
		}
		for j := i + 2; j <= min(len(paths), i+wordsMax); j++ {
			whole := strings.Join(paths[i:j], " ")
			if _, err := os.Lstat(whole); err == nil {
				return commandUsageError(cmd, "there is no %s, but there is %s", osfile.Quote(paths[i]), osfile.Quote(whole)).
					WithHint("a path with spaces needs quotes: %s %s", cmd.CommandPath(), quoteForShell(whole))
			}
		}
	}
	return nil
}

// newExistsCheck returns a function that reports whether a path exists. If there are many paths, it first reads the
// directory that contains the first one, because a shell pattern usually names files of one directory.
func newExistsCheck(paths []string) func(path string) bool {
	dir, listed := "", map[string]bool{}
	if len(paths) >= wordsMax {
		dir = filepath.Dir(paths[0])
		for _, name := range readDirNames(dir, 2*len(paths)) { // the directory may have many more files
			listed[name] = true
		}
	}
	return func(path string) bool {
		if listed[filepath.Base(path)] && filepath.Dir(path) == dir {
			return true
		}
		_, err := os.Lstat(path)
		return err == nil
	}
}

// readDirNames returns at most max names of files in dir, or none if it can't be read.
func readDirNames(dir string, max int) []string {
	if !isDir(dir) { // opening a named pipe would block
		return nil
	}
	f, err := osfile.Open(dir)
	if err != nil {
		return nil
	}
	defer f.Close()
	names, _ := f.Readdirnames(max)
	return names
}

const (
	wordsMax = 20     // maximum number of arguments that are joined to one path
	namesMax = 10_000 // maximum number of files or shares that are searched for a similar name
)

// addMissingPathHint adds a hint to err if path does not exist. The hint is a similar path in the same directory.
func addMissingPathHint(path string, err error) error {
	if _, there := os.Lstat(path); !os.IsNotExist(there) {
		return err
	}
	if name := filepath.Base(path); share.LooksLikeCode(name) {
		return withHint(err, "that is a code: to get what it stands for, run p2pshare get "+quoteForShell(name), fault.Failed)
	}
	if _, address, ok := strings.Cut(path, "file:"); ok { // file managers put the address of a file into a terminal
		if file, bad := url.PathUnescape(address); bad == nil {
			if local := strings.TrimLeft(file, `\`); filepath.VolumeName(local) != "" { // such as file:///C:/photo.jpg on Windows
				file = local
			}
			if _, bad = os.Lstat(file); bad == nil {
				return withHint(err, "did you mean "+quoteForShell(file)+"?", fault.Failed)
			}
		}
	}
	near := fault.Nearest(filepath.Base(path), readDirNames(filepath.Dir(path), namesMax))
	if len(near) == 0 {
		return err
	}
	return withHint(err, "did you mean "+quoteForShell(relativePath(filepath.Join(filepath.Dir(path), near[0])))+"?", fault.Failed)
}

// addNotSharedHint adds a hint to the error for an argument that names no share: a share with a similar name, or
// the shared directory that contains the file.
func addNotSharedHint(ctx context.Context, use *session, what string, err error) error {
	if e := fault.Of(err); e == nil || e.Kind != "not_shared" {
		return err
	}
	spelled := map[string]string{}
	for l, listErr := range use.Shares(ctx) {
		if listErr != nil || len(spelled) == namesMax {
			return err
		}
		abs, pathErr := filepath.Abs(what)
		if l.Kind == share.KindDir && pathErr == nil && strings.HasPrefix(abs, l.Path+string(filepath.Separator)) {
			return withHint(err, "it is part of "+quoteForShell(l.Name)+": add that again with --exclude, or remove all of it", fault.NotFound)
		}
		spelled[strings.ToLower(l.Name)] = l.Name
	}
	near := fault.Nearest(strings.ToLower(what), slices.Sorted(maps.Keys(spelled)))
	if len(near) == 0 {
		return err
	}
	return withHint(err, "did you mean "+quoteForShell(spelled[near[0]])+"?", fault.NotFound)
}

// offline reports whether this machine has only loopback addresses. The result is cached, because a command
// may need it for thousands of files.
var offline = sync.OnceValue(func() bool {
	addrs, err := net.InterfaceAddrs()
	return err == nil && !slices.ContainsFunc(addrs, func(a net.Addr) bool {
		ip, ok := a.(*net.IPNet)
		return ok && !ip.IP.IsLoopback()
	})
})

func addOfflineHint(e *fault.Error) *fault.Error {
	if slices.Contains([]string{"not_found", "no_sender", "unreachable"}, e.Kind) && len(e.Similar) == 0 && offline() {
		return e.WithHint("this machine has no network: connect it, and run the same command again")
	}
	return e
}

// People try the names that other programs use for a command. The error then names the right command. These
// names are not aliases, because scripts would begin to depend on them.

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
		"service uninstall: uninstall disable",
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
	"stop": "did you mean p2pshare rm? It stops sharing; a daemon ends with Ctrl-C where it runs, or by p2pshare service uninstall",
	"quit": "a daemon ends with Ctrl-C where it runs, or by p2pshare service uninstall; p2pshare status names its process",
	"update": "did you mean p2pshare add? Adding a path again shares it as it is now; p2pshare itself is updated by putting a new program " +
		"in the place of the old one",
	"login":   "there are no accounts: did you mean p2pshare id?",
	"log":     "did you mean p2pshare transfers? A daemon logs with --log-file FILE",
	"restart": "stop the daemon with Ctrl-C, and start it with p2pshare daemon; its downloads resume",
	"serve":   "did you mean p2pshare add? p2pshare serve-link is for people who have no p2pshare",
	"edit":    "did you mean p2pshare config? It names the file of settings",
	"rename":  "did you mean p2pshare add --name NAME PATH?",
}

// synonyms maps synonyms to the words of wordHints.
var synonyms = map[string]string{"exit": "quit", "shutdown": "quit", "kill": "quit", "down": "quit", "halt": "quit", "end": "stop",
	"upgrade": "update", "refresh": "update", "self-update": "update", "rescan": "update", "signup": "login", "register": "login", "logout": "login",
	"logs": "log", "reload": "restart", "mv": "rename", "name": "rename"}

// rejectUnknownSubcommand checks the arguments of a command that only has subcommands. Cobra passes arguments here
// only if the first one is not a subcommand, so any argument is an error.
func rejectUnknownSubcommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	e := usageError("there is no command %q", args[0])
	if hint := hintForUnknownCommand(cmd, args[0]); hint != "" {
		return e.WithHint("%s", hint)
	}
	return e
}

func hintForUnknownCommand(cmd *cobra.Command, word string) string {
	of, path := "", "p2pshare"
	if cmd.HasParent() {
		of, path = cmd.Name(), cmd.CommandPath()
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
	if near := fault.Nearest(lower, subcommandNames(cmd)); len(near) > 0 {
		return "did you mean " + strings.Join(near, " or ") + "?"
	}
	return ""
}

// hintForMissingCommand returns a hint for a path, ID or name in a group, given without a command.
func hintForMissingCommand(word string) string {
	if _, err := os.Stat(word); err == nil {
		return "did you mean p2pshare add " + quoteForShell(word) + ", for everybody, or p2pshare send " + quoteForShell(word) + ", for one person?"
	}
	if w, err := share.ParseWhat(word); err == nil && (!w.ID.IsZero() || w.Group != "") {
		return "did you mean p2pshare get " + quoteForShell(word) + "?"
	}
	return ""
}

func quoteForShell(text string) string { return fault.QuoteForShell(text) }

// quoteWords returns a command line with these words.
func quoteWords(words []string, quote func(string) string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = quote(word)
	}
	return strings.Join(quoted, " ")
}

var unneededFlags = map[string]struct{ flags, why string }{
	"ls":  {"l a h t S R 1 long all recursive", "p2pshare ls needs no such flag: it shows sizes, states and paths as it is"},
	"rm":  {"r f R i recursive force", "p2pshare rm needs no such flag: it also stops sharing a directory, and deletes no file"},
	"add": {"r R recursive", "p2pshare add needs no such flag: it shares a directory with everything in it"},
	"get": {"r R recursive", "p2pshare get needs no such flag: it downloads a directory with everything in it"},
}

func flagError(cmd *cobra.Command, err error) error {
	e := commandUsageError(cmd, "%s", err)
	if text := err.Error(); strings.Contains(text, "missing unit in duration") || strings.Contains(text, errSpan.Error()) {
		return e.WithHint("write a time with its unit, for example 90s, 5m or 24h")
	}
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return e
	}
	name := unknown.GetSpecifiedName()
	file := "--" + name
	if short := unknown.GetSpecifiedShortnames(); short != "" {
		file = "-" + short
	}
	if _, err := os.Lstat(file); err == nil {
		return e.WithHint("for the file with this name, write %s", quoteForShell("."+string(filepath.Separator)+file))
	}
	if less, ok := unneededFlags[cmd.Name()]; ok && slices.Contains(strings.Fields(less.flags), name) {
		return e.WithHint("%s", less.why)
	}
	if name == "V" {
		return e.WithHint("did you mean p2pshare --version?")
	}
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			names = append(names, f.Name)
		}
	})
	if near := fault.Nearest(name, names); len(near) > 0 {
		return e.WithHint("did you mean --%s?", strings.Join(near, " or --"))
	}
	return e
}

func subcommandNames(cmd *cobra.Command) (names []string) {
	for _, c := range visibleSubcommands(cmd) {
		names = append(names, c.Name())
	}
	return names
}
