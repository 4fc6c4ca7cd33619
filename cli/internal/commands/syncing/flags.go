package syncing

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
)

type syncFlags struct {
	stop, accept, restore, dismiss bool
	history, conflicts, list       bool
	undo, fetch, free              bool
	pause, resume, yes, dryRun     bool
	exit                           bool
	remove, keep                   string
	exclude, only                  []string
	expire, older                  time.Duration

	// checkArgs sets these.
	action      string // the name of the flag that acts on a folder that is synced already; may be empty
	undoStep    int64
	undoTime    time.Time
	undoVersion string
	pauseFor    time.Duration
}

func (f *syncFlags) addTo(cmd *cobra.Command) {
	flags := cmd.Flags()
	console.AddListFlag(cmd, &f.exclude, "exclude", "on this device, leave out this path, or what matches this `PATTERN` (repeatable; replaces earlier ones)")
	console.AddSpanFlag(cmd, &f.expire, "expire", "end the code after this `SPAN`, for example 10m or 3d (default 1h)")
	flags.BoolVar(&f.exit, "exit", false, "sync once with the devices that are online")
	flags.BoolVar(&f.stop, "stop", false, "stop syncing DIR on this device, and keep its files")
	flags.StringVar(&f.remove, "remove", "", "remove this `DEVICE` from DIR: its name or device ID")
	flags.BoolVar(&f.restore, "restore", false, "if DIR asks: get the files back from the other devices")
	flags.BoolVar(&f.accept, "accept", false, "if DIR asks: make the other devices like this one")
	flags.BoolVar(&f.dismiss, "dismiss", false, "clear the list of the lost files of DIR")
	flags.BoolVar(&f.history, "history", false, "list the changes and versions of a file or folder")
	flags.BoolVar(&f.undo, "undo", false, "undo the last step in a file or folder, on all devices")
	flags.BoolVar(&f.dryRun, "dry-run", false, "with --undo: only show what would change")
	flags.BoolVar(&f.conflicts, "conflicts", false, "show the files that were edited on two devices")
	flags.StringVar(&f.keep, "keep", "", "settle conflicts with this `VERSION`: a device, newer, both, or this for the named file")
	flags.BoolVar(&f.list, "list", false, "list what is in PATH, here or on other devices")
	console.AddListFlag(cmd, &f.only, "only", "keep only this `SUBFOLDER` of DIR on this device (repeatable)")
	flags.BoolVar(&f.fetch, "fetch", false, "download PATH, and keep it on this device")
	flags.BoolVar(&f.free, "free", false, "delete PATH on this device only, after another device has verified its copy")
	console.AddSpanFlag(cmd, &f.older, "older", "with --free: only the files that have not changed for this `SPAN`, for example 30d")
	flags.BoolVar(&f.pause, "pause", false, "pause DIR until --resume, or for a SPAN before DIR, for example 2h")
	flags.BoolVar(&f.resume, "resume", false, "end the pause of DIR")
	flags.BoolVar(&f.yes, "yes", false, "with --undo, --stop or --remove: do not ask")
}

// listActions returns the names of the given flags that act on a folder that is synced already.
func (f *syncFlags) listActions(cmd *cobra.Command) (actions []string) {
	for _, name := range []string{"stop", "remove", "accept", "restore", "dismiss", "history", "undo", "conflicts", "keep", "list", "fetch", "free", "pause", "resume"} {
		if flag := cmd.Flags().Lookup(name); flag.Changed && (flag.Value.Type() != "bool" || flag.Value.String() == "true") {
			actions = append(actions, name)
		}
	}
	return actions
}

func (f *syncFlags) checkArgs(cmd *cobra.Command, args []string) error {
	changed := cmd.Flags().Changed
	actions := f.listActions(cmd)
	f.action = strings.Join(actions, "")
	switch {
	case len(actions) > 1:
		return console.UsageError(cmd, "--%s and --%s exclude each other", actions[0], actions[1])
	case (changed("exclude") || changed("expire")) && (len(actions) > 0 || len(args) == 0):
		return console.UsageError(cmd, "--exclude and --expire go with sync DIR, and --exclude also with sync CODE")
	case changed("only") && (len(actions) > 0 || len(args) == 0):
		return console.UsageError(cmd, "--only goes with sync DIR or sync CODE").WithHint("p2pshare sync --only 2026 ~/photos")
	case f.exit && len(actions) > 0:
		return console.UsageError(cmd, "--exit and --%s exclude each other", f.action).WithHint("p2pshare sync --exit ~/notes")
	case changed("older") && (!f.free || f.older < time.Second):
		return console.UsageError(cmd, "--older goes with --free, and needs at least a second").WithHint("p2pshare sync --free --older 30d ~/photos")
	case f.dryRun && !f.undo:
		return console.UsageError(cmd, "--dry-run goes with --undo")
	case changed("remove") && (f.remove == "" || len(args) != 1):
		return console.UsageError(cmd, "--remove needs a DEVICE and a DIR").WithHint("p2pshare sync --remove old-laptop ~/notes")
	case changed("keep") && (f.keep == "" || len(args) != 1):
		return console.UsageError(cmd, "--keep needs a VERSION and a PATH").WithHint("p2pshare sync --keep newer ~/notes/plan.txt")
	case slices.Contains(args, ""):
		return console.UsageError(cmd, "an empty argument")
	case f.expire < time.Second:
		return console.UsageError(cmd, "--expire %s is too short", f.expire)
	case f.undo && len(args) > 1:
		return f.parseUndoTarget(cmd, strings.Join(args[:len(args)-1], " "))
	case f.pause && len(args) == 2:
		f.pauseFor, _ = human.ParseSpan(args[0])
		if f.pauseFor < time.Second {
			return console.UsageError(cmd, "%q is no length of a pause", args[0]).WithHint("p2pshare sync --pause 2h ~/notes")
		}
	case (f.undo || f.pause) && len(args) == 1 && looksLikeStepOrTime(args[0]):
		return console.UsageError(cmd, "--%s %s needs the path of the folder as its last argument", f.action, share.Escape(args[0])).WithHint("for a file of that name, begin with ./")
	case len(actions) > 0 && len(args) == 0:
		return console.UsageError(cmd, "--%s needs a path", f.action).WithHint("name it, as in p2pshare sync --%s ~/notes", f.action)
	case len(actions) > 0:
		return console.ExpectArgs("one DIR", 1, 1)(cmd, args)
	}
	return nil
}

func looksLikeStepOrTime(text string) bool {
	_, isTime := human.ParseMoment(text, time.Now())
	return isTime || isVersionName(text) || strings.Trim(text, "0123456789") == ""
}

func (f *syncFlags) parseUndoTarget(cmd *cobra.Command, text string) error {
	if step, err := strconv.ParseInt(text, 10, 64); err == nil && step > 0 {
		f.undoStep = step
		return nil
	}
	if isVersionName(text) {
		f.undoVersion = text
		return nil
	}
	at, ok := human.ParseMoment(text, time.Now())
	f.undoTime = at
	switch {
	case !ok:
		return console.UsageError(cmd, "%q is neither the number of a step nor a time", text).WithHint("write it as in 3, 2h, 9am, 14:02, yesterday 18:00 or 2026-12-20 09:15, and then one PATH")
	case at.After(time.Now()):
		return console.UsageError(cmd, "%s is in the future", human.MomentText(at, time.Now())).WithHint("name an earlier day, as in yesterday 18:00")
	}
	return nil
}

// splitSyncArgs separates the code, which may be several arguments, from the directory. One of them may be missing.
func splitSyncArgs(cmd *cobra.Command, args []string) (code, dir string, err error) {
	if refusal := console.RefuseWebAddress(args[0]); refusal != nil && !console.IsDir(args[0]) {
		if len(args) == 1 {
			refusal.Code = fault.Failed // as for any other DIR that does not exist
		}
		return "", "", refusal
	}
	all := strings.Join(args, " ")
	front := strings.Join(args[:len(args)-1], " ")
	last := args[len(args)-1]
	isCode := func(text string) bool {
		link, err := share.ParseCodeLink(text)
		return err == nil && !link.Code.Long()
	}
	switch {
	case len(args) == 1 && (console.IsDir(last) || !share.LooksLikeCode(last)):
		return "", last, nil
	case len(args) == 2 && isCode(last) && !strings.HasSuffix(front, ":"): // the first word is no label in front of a pasted code
		return "", "", console.UsageError(cmd, "the code comes before the folder").
			WithHint("p2pshare sync %s %s", fault.QuoteForShell(last), fault.QuoteForShell(front))
	case (isCode(all) && console.IsTypedCode(args)) || (share.LooksLikeCode(all) && !share.LooksLikeCode(front)):
		code = all
	case (front[0] >= '0' && front[0] <= '9') || share.LooksLikeCode(front):
		code = front
		dir = last
	default:
		if err := console.CheckUnquotedPath(cmd, args); err != nil {
			return "", "", err
		}
		return "", "", console.UsageError(cmd, "sync takes one DIR, or a CODE and then a DIR").WithHint("p2pshare sync 4821-guitar-river-lamp ~/notes")
	}
	if _, err := share.ParseCodeLink(code); err != nil {
		return "", "", fault.Of(err).WithHint("p2pshare sync DIR on the other device prints the code")
	}
	return code, dir, nil
}
