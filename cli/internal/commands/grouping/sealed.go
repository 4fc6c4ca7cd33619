package grouping

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/sealed"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/seal"
)

// sealFlags are the flags of p2pshare pin --sealed.
type sealFlags struct {
	on           bool
	readers      []string
	recoveryFile string
}

func (f *sealFlags) addFlagsTo(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.on, "sealed", false, "encrypt it, so that members can't read it")
	console.AddListFlag(cmd, &f.readers, "reader", "let only this `DEVICE` and your own open it: a device ID or a contact (repeatable: name all readers; none: only your own; default: as before)")
	cmd.Flags().StringVar(&f.recoveryFile, "recovery-file", "", "save the recovery phrase of --sealed in `FILE`, or use the one that FILE has")
}

func (f *sealFlags) isGiven() bool { return f.on || len(f.readers) > 0 || f.recoveryFile != "" }

// noReader is the value of --reader that removes all readers.
const noReader = "none"

func (f *sealFlags) parseReaders(cmd *cobra.Command, trust share.Trust) (readers []peer.ID, err error) {
	if !f.on {
		return nil, console.UsageError(cmd, "--reader and --recovery-file need --sealed")
	}
	for _, text := range f.readers {
		if text == noReader && len(f.readers) == 1 {
			return []peer.ID{}, nil
		}
		p, err := trust.ParsePublisher(text)
		if err != nil {
			return nil, console.UsageError(cmd, "--reader %q is neither a device ID nor a contact", text).
				WithHint("p2pshare id shows the ID of a device; p2pshare trust DEVICE --as NAME saves it as a contact")
		}
		readers = append(readers, p)
	}
	return readers, nil
}

func pinSealed(con *console.Console, cmd *cobra.Command, req groups.PinRequest, f sealFlags, paths []string) error {
	settings, err := config.Read(con, cmd)
	if err != nil {
		return err
	}
	readers, err := f.parseReaders(cmd, share.ReadTrust(settings.Home))
	if err != nil {
		return err
	}
	if req.Adopt || req.Literal || slices.Contains(paths, console.FromStdin) {
		return console.UsageError(cmd, "--sealed needs a path, and can't be combined with --adopt or --literal")
	}

	s := &sealer{con: con, req: req, readers: readers, recoveryFile: f.recoveryFile}
	if len(paths) > 1 {
		several := newSeveralPins(con, paths, true, s.pinPath)
		return connect.RunCommand(con, cmd, connect.NeedNetwork, several.pinUnfinished)
	}

	if _, err := s.makeRequest(paths[0]); err != nil { // a wrong path needs no peer
		return err
	}
	return connect.RunCommand(con, cmd, connect.NeedNetwork, func(ctx context.Context, use *connect.Session) error {
		done, err := s.pinPath(ctx, use, paths[0])
		if err != nil {
			return err
		}

		printPinned(con, done, true)
		reportUnreadable(con, use, done)
		return nil
	})
}

// sealer pins the paths of one command with --sealed.
type sealer struct {
	con          *console.Console
	req          groups.PinRequest // without the path
	readers      []peer.ID
	recoveryFile string
	owner        *sealed.Owner // from the recovery file, which is read only once because it may be standard input
}

func (s *sealer) makeRequest(path string) (req groups.PinRequest, err error) {
	req = s.req
	req.Path, err = console.AbsolutePath(path)
	if err != nil {
		return req, err
	}

	req.What = req.Path
	req.Sealed = &groups.SealRequest{Readers: s.readers, Owner: s.owner}
	_, err = os.Stat(req.Path)
	return req, err
}

func (s *sealer) pinPath(ctx context.Context, use pinClient, path string) (*groups.Pinned, error) {
	req, err := s.makeRequest(path)
	if err != nil {
		return nil, err
	}

	created := false
	if s.recoveryFile != "" && s.owner == nil {
		created, err = useOrCreateRecoveryFile(ctx, s.con, &req, s.recoveryFile)
		if err != nil {
			return nil, err
		}
		s.owner = req.Sealed.Owner
	}

	begun := false
	on := func(e api.Event) {
		begun = true
		printPinEvent(s.con, e)
		if e, ok := e.(*groups.Sealed); ok {
			saveOrPrintGroupLink(s.con, e, s.recoveryFile)
		}
	}

	done, err := pinOrAsk(ctx, s.con, use, req, on)
	if err != nil && created && !begun && !errors.Is(err, coord.ErrUnsure) { // the peer has not stored this key
		s.owner = nil
		return nil, errors.Join(err, os.Remove(s.recoveryFile))
	}
	if e := fault.Of(err); e != nil && e.Kind == groups.KindNoOwner {
		return pinWithNewRecoveryPhrase(ctx, s.con, use, req, on)
	}
	return done, err
}

// pinWithNewRecoveryPhrase sends the request with a new recovery phrase. It prints the phrase before the daemon stores its
// key, because nobody could restore files with a phrase that the user has never seen.
func pinWithNewRecoveryPhrase(ctx context.Context, con *console.Console, use pinClient, req groups.PinRequest, on func(api.Event)) (*groups.Pinned, error) {
	if con.JSON || con.Quiet {
		return nil, fault.Errorf(fault.Usage, "this device has no recovery phrase for encrypted files yet").
			WithHint("--recovery-file FILE saves one; it is never part of the output with --json or --quiet")
	}
	r := seal.NewRecovery()
	owner, err := sealed.OwnerOf(r)
	if err != nil {
		return nil, err
	}
	req.Sealed.Owner = &owner
	printRecoveryPhrase(con, r)
	stored := false
	done, err := pinOrAsk(ctx, con, use, req, func(e api.Event) {
		stored = true
		if s, ok := e.(*groups.Sealed); ok {
			s.First = true // for a new key
		}
		on(e)
	})
	if err != nil && !stored && !errors.Is(err, coord.ErrUnsure) {
		con.PrintWarning("this recovery phrase was not stored, so it restores nothing: throw it away")
	}
	if e := fault.Of(err); e != nil && e.Kind == groups.KindOtherOwner { // another command has just printed and stored a key
		req.Sealed.Owner = nil
		return pinOrAsk(ctx, con, use, req, on)
	}
	return done, err
}

func printRecoveryPhrase(con *console.Console, r seal.Recovery) {
	con.PrintInfo("recovery phrase for your encrypted files, which is not shown again:\n")
	words := strings.Fields(r.Words())
	for i := 0; i < len(words); i += 4 {
		con.PrintInfo("  %2d %-9s %2d %-9s %2d %-9s %2d %s", i+1, words[i], i+2, words[i+1], i+3, words[i+2], i+4, words[i+3])
	}
	con.PrintInfo("\nwrite it down, and keep it away from this device; if an interrupted command has printed another one, this one replaces it\n")
}

// saveOrPrintGroupLink stores the current link of the group in the recovery file, because a new machine needs the link to
// find the group. It prints the link if that fails. Without a recovery file, it prints the link only at the first sealed pin
// in the group.
func saveOrPrintGroupLink(con *console.Console, s *groups.Sealed, file string) {
	show := s.First
	if file != "" && file != console.FromStdin {
		err := saveLinkInRecoveryFile(con, file, s.Link)
		show = err != nil
		if show {
			con.ReportError(fmt.Errorf("save the link of the group in %s: %w", share.Escape(file), err))
		}
	}
	if show {
		con.PrintInfo("\nto restore files from %s, you also need its link; keep it with your recovery phrase:\n\n  %s\n", share.Escape(s.Group), s.Link)
	}
}

func printSealed(con *console.Console, d *groups.Sealed) {
	if con.JSON {
		con.EmitJSON(d)
		return
	}
	con.PrintInfo("pinned  %s  %s  encrypted, in %s%s", human.Name(d.Sealed.Name, d.Sealed.Kind), con.FormatID(d.Sealed.ID), share.Escape(d.Group), con.Detail(" at log index %d", d.Index))
	for _, p := range d.Sealed.Readers {
		con.PrintInfo("reader  %s", p)
	}
	for _, p := range d.Sealed.Removed {
		con.PrintNote("no longer a reader: %s", p)
	}
	if d.Sealed.Count > 0 {
		con.PrintWarning("%s", human.Problems(d.Sealed.Problems, human.ProblemsShown))
	}
	if d.Sealed.Ungranted != "" {
		con.PrintWarning("the recovery phrase can't restore it yet; an admin of the group has to run p2pshare group grant %s reader", d.Sealed.Ungranted)
	}
	if !d.Sealed.Readable.IsZero() {
		con.PrintWarning("%s is also pinned without --sealed, so members can read those copies; to remove them, run p2pshare unpin %s --now --group %s",
			share.Escape(string(d.Sealed.Name)), d.Sealed.Readable, fault.QuoteForShell(d.Group))
	}
}
