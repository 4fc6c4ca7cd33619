package cli

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/control/groups"
	"github.com/p2pshare/p2pshare/cli/control/jobs"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/sealed"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/osfile"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/seal"
	"github.com/spf13/cobra"
)

// sealFlags are the flags of p2pshare pin --sealed.
type sealFlags struct {
	on           bool
	readers      []string
	recoveryFile string
}

func (f *sealFlags) addFlagsTo(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.on, "sealed", false, "encrypt it, so that members can't read what they store")
	addListFlag(cmd, &f.readers, "reader", "let only this `PEER` and your own open it: a peer ID or a petname (repeatable: name all readers; none: only your own; default: as before)")
	cmd.Flags().StringVar(&f.recoveryFile, "recovery-file", "", "save the recovery phrase for sealed files in `FILE`, or use the one that FILE has")
}

func (f *sealFlags) isGiven() bool { return f.on || len(f.readers) > 0 || f.recoveryFile != "" }

// noReader is the value of --reader that removes all readers.
const noReader = "none"

func (f *sealFlags) parseReaders(cmd *cobra.Command, trust share.Trust) (readers []peer.ID, err error) {
	if !f.on {
		return nil, commandUsageError(cmd, "--reader and --recovery-file need --sealed")
	}
	for _, text := range f.readers {
		if text == noReader && len(f.readers) == 1 {
			return []peer.ID{}, nil
		}
		p, err := trust.ParsePublisher(text)
		if err != nil {
			return nil, commandUsageError(cmd, "--reader %q is no peer ID, and no petname of the trust book", text).
				WithHint("p2pshare id shows the peer ID of a machine; p2pshare trust PEER --as NAME gives it a petname")
		}
		readers = append(readers, p)
	}
	return readers, nil
}

func (a *app) pinSealed(cmd *cobra.Command, req groups.PinRequest, f sealFlags, what string) error {
	s, err := a.readSettings(cmd)
	if err != nil {
		return err
	}
	readers, err := f.parseReaders(cmd, share.ReadTrust(s.home))
	if err != nil {
		return err
	}
	if req.Adopt || req.Literal || what == fromStdin {
		return commandUsageError(cmd, "--sealed needs a path, and can't be combined with --adopt or --literal")
	}
	if req.Path, err = absolutePath(what); err == nil {
		_, err = os.Stat(req.Path)
	}
	if err != nil {
		return err
	}
	req.What, req.Sealed = req.Path, &groups.SealRequest{Readers: readers}
	return a.runWithPeer(cmd, needNetwork, func(ctx context.Context, use *session) error {
		created, begun := false, false
		if f.recoveryFile != "" {
			if created, err = a.useOrCreateRecoveryFile(ctx, &req, f.recoveryFile); err != nil {
				return err
			}
		}
		on := func(e api.Event) {
			begun = true
			a.printPinEvent(e)
			if s, ok := e.(*groups.Sealed); ok {
				a.saveOrPrintGroupLink(s, f.recoveryFile)
			}
		}
		done, err := use.Pin(ctx, req, on)
		if err != nil && created && !begun && !errors.Is(err, coord.ErrUnsure) { // the peer has not stored this key
			return errors.Join(err, os.Remove(f.recoveryFile))
		}
		if e := fault.Of(err); e != nil && e.Kind == groups.KindNoOwner {
			done, err = a.pinWithNewRecoveryPhrase(ctx, use, req, on)
		}
		if err != nil {
			return err
		}
		a.printPinned(done, true)
		return nil
	})
}

// pinWithNewRecoveryPhrase sends the request with a new recovery phrase. It prints the phrase before the daemon stores its
// key, because nobody could restore files with a phrase that the user has never seen.
func (a *app) pinWithNewRecoveryPhrase(ctx context.Context, use *session, req groups.PinRequest, on func(api.Event)) (*groups.Pinned, error) {
	if a.json || a.quiet {
		return nil, fault.Errorf(fault.Usage, "this peer has no recovery phrase for sealed files yet").
			WithHint("--recovery-file FILE saves one; it is never part of the output with --json or --quiet")
	}
	r := seal.NewRecovery()
	owner, err := sealed.OwnerOf(r)
	if err != nil {
		return nil, err
	}
	req.Sealed.Owner = &owner
	a.printRecoveryPhrase(r)
	stored := false
	done, err := use.Pin(ctx, req, func(e api.Event) {
		stored = true
		if s, ok := e.(*groups.Sealed); ok {
			s.First = true // for a new key
		}
		on(e)
	})
	if err != nil && !stored && !errors.Is(err, coord.ErrUnsure) {
		a.printNote("warning: this recovery phrase was not stored, so it restores nothing: throw it away")
	}
	if e := fault.Of(err); e != nil && e.Kind == groups.KindOtherOwner { // another command has just printed and stored a key
		req.Sealed.Owner = nil
		return use.Pin(ctx, req, on)
	}
	return done, err
}

func (a *app) printRecoveryPhrase(r seal.Recovery) {
	a.printInfo("recovery phrase for your sealed files, which is not shown again:\n")
	words := strings.Fields(r.Words())
	for i := 0; i < len(words); i += 4 {
		a.printInfo("  %2d %-9s %2d %-9s %2d %-9s %2d %s", i+1, words[i], i+2, words[i+1], i+3, words[i+2], i+4, words[i+3])
	}
	a.printInfo("\nwrite it down, and keep it away from this machine; if an interrupted command has printed another one, this one replaces it\n")
}

// saveOrPrintGroupLink stores the current link of the group in the recovery file, because a new machine needs the link to
// find the group. It prints the link if that fails. Without a recovery file, it prints the link only at the first sealed pin
// in the group.
func (a *app) saveOrPrintGroupLink(s *groups.Sealed, file string) {
	show := s.First
	if file != "" && file != fromStdin {
		err := a.saveLinkInRecoveryFile(file, s.Link)
		if show = err != nil; show {
			a.reportError(fmt.Errorf("save the link of the group in %s: %w", share.Escape(file), err))
		}
	}
	if show {
		a.printInfo("\nto restore files from %s, you also need its link; keep it with your recovery phrase:\n\n  %s\n", share.Escape(s.Group), s.Link)
	}
}

func (a *app) saveLinkInRecoveryFile(file, text string) error {
	link, err := coord.ParseLink(text)
	if err != nil {
		return err
	}
	old, err := a.readKeyFileOrStdin(file, recoveryMax)
	if err != nil {
		return err
	}
	now, found := replaceGroupLink(old, link.Group, text)
	if !found {
		now = strings.TrimRight(old, "\r\n") + "\ngroup: " + text + "\n"
	}
	if now == old {
		return nil
	}
	if file, err = filepath.EvalSymlinks(file); err != nil {
		return err
	}
	return node.WriteFile(file, []byte(now))
}

// replaceGroupLink replaces the link of a group in the text of a recovery file, because the members that the old link names
// may have left. found is false if the text has no link of this group.
func replaceGroupLink(old string, group coord.GroupID, link string) (now string, found bool) {
	now = groupLinks.ReplaceAllStringFunc(old, func(part string) string {
		at := strings.Index(part, "p2pshare-group-")
		if l, err := coord.ParseLink(part[at:]); err != nil || l.Group != group {
			return part
		}
		found = true
		return part[:at] + link
	})
	return now, found
}

// useOrCreateRecoveryFile adds the public parts of the recovery phrase in a file to the request. It creates the file if
// it does not exist.
func (a *app) useOrCreateRecoveryFile(ctx context.Context, req *groups.PinRequest, path string) (created bool, err error) {
	r, _, err := a.readRecoveryFile(ctx, path)
	if created = errors.Is(err, fs.ErrNotExist); created {
		r = seal.NewRecovery()
		err = createRecoveryFile(path, r)
	}
	if err != nil {
		return false, err
	}
	owner, err := sealed.OwnerOf(r)
	req.Sealed.Owner = &owner
	return created, err
}

func createRecoveryFile(path string, r seal.Recovery) error {
	f, err := osfile.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(groups.FormatRecoveryFile(r))
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		err = errors.Join(err, os.Remove(path)) // the disk may be full
	}
	return err
}

// groupLinks finds the links of groups in a recovery file, with their labels.
var groupLinks = regexp.MustCompile(`(?:group:\s*)?(p2pshare-group-\S+)`)

// recoveryMax limits the length of a recovery file in bytes. A group's link has at most 8 KiB.
const recoveryMax = 256 << 10

// readRecoveryFile reads a recovery file, which may have the links of several groups, or the words alone. -
// means standard input.
func (a *app) readRecoveryFile(ctx context.Context, path string) (r seal.Recovery, links []string, err error) {
	var text string
	if path == "-" && isTerminal(a.io.In) {
		text, err = a.askRecoveryWords(ctx)
	} else {
		text, err = a.readKeyFileOrStdin(path, recoveryMax)
	}
	if err != nil {
		return r, nil, err
	}
	words, links := splitRecoveryFile(text)
	r, err = seal.ParseRecovery(words)
	if err != nil {
		err = fault.Errorf(fault.Usage, "there is no recovery phrase for sealed files in %s: %s", share.Escape(path), fault.OneLine(err.Error())).
			WithHint("it has 12 words, which the first p2pshare pin --sealed printed, or saved with --recovery-file")
	}
	return r, links, err
}

func isRecoveryPhrase(words string) bool {
	_, err := seal.ParseRecovery(words)
	return err == nil
}

// splitRecoveryFile returns the words and the links of a recovery file. The words may stand before the links, or below.
func splitRecoveryFile(text string) (words string, links []string) {
	for _, found := range groupLinks.FindAllStringSubmatch(text, -1) {
		links = append(links, found[1])
	}
	if _, after, ok := strings.Cut(text, "words:"); ok {
		text = after
	}
	for _, part := range groupLinks.Split(text, -1) {
		if words = strings.TrimSpace(part); words != "" {
			break
		}
	}
	return words, links
}

// askRecoveryWords reads the words of a recovery phrase from a terminal. They may be on several lines.
func (a *app) askRecoveryWords(ctx context.Context) (text string, err error) {
	in := bufio.NewReaderSize(a.io.In, typedMax)
	for n := 0; n < seal.RecoveryWords && err == nil; n = len(seal.SplitWords(text)) {
		var line string
		line, err = a.askUser(ctx, in, fmt.Sprintf("word %d of %d: ", n+1, seal.RecoveryWords))
		text += line + " "
	}
	return text, err
}

func (a *app) printSealed(d *groups.Sealed) {
	if a.json {
		a.emitJSON(d)
		return
	}
	a.printInfo("sealed  %s  %s  in %s at log index %d", nameText(d.Sealed.Name, d.Sealed.Kind), d.Sealed.ID, share.Escape(d.Group), d.Index)
	for _, p := range d.Sealed.Readers {
		a.printInfo("reader  %s", p)
	}
	for _, p := range d.Sealed.Removed {
		a.printNote("no longer a reader: %s", p)
	}
	if d.Sealed.Count > 0 {
		a.printNote("warning: not sealed, and in no copy: %s", problemsText(d.Sealed.Problems, problemsShown))
	}
	if d.Sealed.Ungranted != "" {
		a.printNote("warning: the recovery phrase can't restore it yet; an admin of the group has to run p2pshare group grant %s reader", d.Sealed.Ungranted)
	}
	if !d.Sealed.Readable.IsZero() {
		a.printNote("warning: %s is also pinned without --sealed, so members can read those copies; to remove them, run p2pshare unpin %s",
			share.Escape(string(d.Sealed.Name)), d.Sealed.Readable)
	}
}

// sealedRestore are the flags of p2pshare group restore --sealed.
type sealedRestore struct {
	on, check, force bool
	dir              string
}

func (r *sealedRestore) addFlagsTo(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&r.on, "sealed", false, "download your sealed files with their recovery phrase")
	cmd.Flags().BoolVar(&r.check, "check", false, "with --sealed: download and verify everything, but save nothing")
	cmd.Flags().StringVarP(&r.dir, "output", "o", "", "with --sealed: save the files in `DIR` (default: the current directory)")
}

// ports finds the ports in a multiaddr.
var ports = regexp.MustCompile(`/(tcp|udp)/\d+`)

// restoreSealed runs p2pshare group restore --sealed. It starts a temporary peer with the identity of the recovery phrase.
// That peer follows each group and downloads its sealed files.
func (a *app) restoreSealed(cmd *cobra.Command, o sealedRestore, keyFile string, args []string) (err error) {
	if keyFile == "" {
		return commandUsageError(cmd, "--sealed needs --key FILE, or --key - for standard input")
	}
	r, texts, err := a.readRecoveryFile(cmd.Context(), keyFile)
	if err != nil {
		return err
	}
	if len(args) > 0 || len(texts) == 0 {
		texts = []string{strings.Join(args, "")}
	}
	var links []coord.Link
	for _, text := range texts {
		link, err := coord.ParseLink(text)
		if err != nil {
			return commandUsageError(cmd, "%s", fault.OneLine(err.Error())).WithHint("give the link as an argument; p2pshare group link prints it at a member")
		}
		links = append(links, link)
	}
	if o.dir, err = absolutePath(o.dir); err != nil {
		return err
	}
	s, err := a.readSettings(cmd)
	if err != nil {
		return err
	}
	if s.home, err = createRecoveryDataDir(o, r); err != nil {
		return err
	}
	defer os.RemoveAll(s.home)
	s.recovery, s.cacheMax = &r, share.CacheMaxMin
	for i, addr := range s.listen { // a daemon may use these ports
		s.listen[i] = ma.StringCast(ports.ReplaceAllString(addr.String(), "/$1/0"))
	}
	s.announce = nil
	ctx, cancel := withOptionalTimeout(cmd.Context(), s.timeout)
	defer cancel()
	p, err := a.openPeer(ctx, s, need{service: api.ServiceNetwork, role: node.RolePeer, groups: true})
	if err != nil {
		return err
	}
	return a.runOwnPeer(ctx, s, p, func(ctx context.Context, use *session) error {
		for i, link := range links {
			links[i] = groups.AddPeers(ctx, use.own.node, link, s.peers)
		}
		if len(links) == 1 {
			return a.restoreSealedFromGroup(ctx, use, links[0], o)
		}
		for _, link := range links {
			in := o
			in.dir = filepath.Join(o.dir, link.Name) // two groups may have files with the same name
			a.printInfo("group  %s", share.Escape(link.Name))
			if err := a.restoreSealedFromGroup(ctx, use, link, in); ctx.Err() != nil {
				return err
			} else if err != nil {
				a.reportError(err)
			}
		}
		return nil
	})
}

func (a *app) restoreSealedFromGroup(ctx context.Context, use *session, link coord.Link, o sealedRestore) error {
	k, err := use.own.coord.Follow(ctx, link, "")
	if refused, ok := errors.AsType[*coord.RefusedError](err); ok && refused.Why == coord.RefusedStranger {
		return fault.Errorf(fault.Refused, "the recovery phrase has no permission to read the group %q", share.Escape(link.Name)).
			WithHint("ask an admin of the group to run p2pshare group grant %s reader", use.own.node.ID())
	}
	if errors.Is(err, coord.ErrUnreachable) {
		return fault.Of(err).WithHint("start a member of %q; if they have been replaced or have new addresses, name one with --peer ADDRESS, or give a new link, which p2pshare group link prints there", share.Escape(link.Name))
	}
	if err == nil && !o.check {
		err = os.MkdirAll(o.dir, 0o755)
	}
	if err != nil {
		return err
	}
	return a.restoreSealedPins(ctx, use, k, o)
}

const recoveryPrefix = ".p2pshare-restore-"

// createRecoveryDataDir creates a temporary data directory with the identity of a recovery phrase. The directory is inside
// o.dir, or with --check in the system's temporary directory. Data directories that crashed restores have left there are
// removed.
func createRecoveryDataDir(o sealedRestore, r seal.Recovery) (string, error) {
	in := o.dir
	if o.check {
		in = ""
	} else if err := os.MkdirAll(o.dir, 0o755); err != nil {
		return "", err
	}
	old, _ := filepath.Glob(filepath.Join(cmp.Or(in, os.TempDir()), recoveryPrefix+"*"))
	for _, dir := range old {
		if h, err := node.OpenHome(dir); err == nil { // no process uses it
			h.Close()
			os.RemoveAll(dir)
		}
	}
	home, err := os.MkdirTemp(in, recoveryPrefix)
	if err != nil {
		return "", err
	}
	key, err := crypto.MarshalPrivateKey(r.PeerKey())
	if err == nil {
		err = node.WriteFile(filepath.Join(home, "identity.key"), key)
	}
	if err != nil {
		return "", errors.Join(err, os.RemoveAll(home))
	}
	return home, nil
}

// restoreSealedPins saves all sealed files of the recovery phrase in a group, or only verifies them with --check. If a file
// fails, it reports the error and continues with the next file.
func (a *app) restoreSealedPins(ctx context.Context, use *session, k coord.Known, o sealedRestore) error {
	all, unopened := use.own.sealed.All(ctx, k.Name)
	if len(all) == 0 && unopened != nil {
		return unopened
	}
	if len(all) == 0 {
		return fault.Errorf(fault.NotFound, "the group %q has no sealed files of this recovery phrase", share.Escape(k.Name))
	}
	total := fmt.Sprintf("of %d files and directories", len(all))
	if unopened != nil {
		a.reportError(unopened)
		total = "files and directories; some sealed contents of the group can't be opened now, and may be yours"
	}
	complete := 0
	for _, p := range all {
		if err := a.restoreSealedPin(ctx, use, p, o); err != nil {
			if ctx.Err() != nil {
				return err
			}
			a.reportError(fault.Of(fmt.Errorf("%s: %w", share.Escape(string(p.Name)), err)))
			continue
		}
		complete++
	}
	did := "restored"
	if o.check {
		did = "checked"
	}
	a.printInfo("%s  %d %s", did, complete, total)
	return nil
}

func (a *app) restoreSealedPin(ctx context.Context, use *session, p share.Indexed, o sealedRestore) error {
	if o.check {
		if err := use.own.sealed.Verify(ctx, p, nil); err != nil {
			return err
		}
		a.printResult(api.NewDone(share.Got{Name: p.Name, ID: p.ID, Kind: p.Kind, Size: p.Size}),
			"verified  %s  %s, sealed on %s", nameText(p.Name, p.Kind), sizeText(p.Size), p.Sealed.Head.Made.Local().Format(time.DateOnly))
		return nil
	}
	show := a.newProgress()
	got, err := use.Get(ctx, jobs.GetRequest{What: share.What{Group: p.Group, Name: p.Name}.String(), Dir: o.dir, Pick: p.ID, Force: o.force, NoServe: true}, nil, show.printEvent)
	show.eraseBar()
	if err == nil {
		a.printSaved(got, false)
	}
	return err
}
