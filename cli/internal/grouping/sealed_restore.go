package grouping

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/control/groups"
	"github.com/p2pshare/p2pshare/cli/control/jobs"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/cli/internal/config"
	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/console"
	"github.com/p2pshare/p2pshare/cli/internal/human"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/osfile"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/seal"
	"github.com/spf13/cobra"
)

// sealedRestoreFlags are the flags of p2pshare group restore --sealed.
type sealedRestoreFlags struct {
	on, check, force bool
	dir              string
	at               time.Time // zero: the newest complete versions
}

func (r *sealedRestoreFlags) addFlagsTo(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&r.on, "sealed", false, "download your sealed files with their recovery phrase")
	cmd.Flags().BoolVar(&r.check, "check", false, "with --sealed: download and verify everything, but save nothing")
	cmd.Flags().StringVarP(&r.dir, "output", "o", "", "with --sealed: save the files in `DIR` (default: the current folder)")
	console.AddAtFlag(cmd, "with --sealed: restore each file or folder")
}

// portPattern finds the ports in a multiaddr.
var portPattern = regexp.MustCompile(`/(tcp|udp)/\d+`)

// restoreSealed runs p2pshare group restore --sealed. It starts a temporary peer with the identity of the recovery phrase.
// That peer follows each group and downloads its sealed files.
func restoreSealed(con *console.Console, cmd *cobra.Command, o sealedRestoreFlags, keyFile string, args []string) (err error) {
	if keyFile == "" {
		return console.UsageError(cmd, "--sealed needs --key FILE, or --key - for standard input")
	}
	if o.at, err = con.ReadAtFlag(cmd); err != nil {
		return err
	}
	r, texts, err := readRecoveryFile(cmd.Context(), con, keyFile)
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
			return console.UsageError(cmd, "%s", fault.OneLine(err.Error())).WithHint("give the link as an argument; p2pshare group link prints it at a member")
		}
		links = append(links, link)
	}
	if o.dir, err = console.AbsolutePath(o.dir); err != nil {
		return err
	}
	s, err := config.Read(con, cmd)
	if err != nil {
		return err
	}
	if s.Home, err = createRecoveryDataDir(o, r); err != nil {
		return err
	}
	defer os.RemoveAll(s.Home)
	s.Recovery, s.CacheMax = &r, share.CacheMaxMin
	for i, addr := range s.Listen { // a daemon may use these ports
		s.Listen[i] = ma.StringCast(portPattern.ReplaceAllString(addr.String(), "/$1/0"))
	}
	s.Announce = nil
	ctx, cancel := connect.WithTimeout(cmd.Context(), s.Timeout)
	defer cancel()
	p, err := connect.OpenPeer(ctx, con, s, connect.NeedRestore)
	if err != nil {
		return err
	}
	return connect.RunOwnPeer(ctx, con, s, p, func(ctx context.Context, use *connect.Session) error {
		for i, link := range links {
			links[i] = groups.AddPeers(ctx, use.Own.Node, link, s.Peers)
		}
		if len(links) == 1 {
			return restoreSealedFromGroup(ctx, con, use, links[0], o)
		}
		for _, link := range links {
			in := o
			in.dir = filepath.Join(o.dir, link.Name) // two groups may have files with the same name
			con.PrintInfo("group  %s", share.Escape(link.Name))
			if err := restoreSealedFromGroup(ctx, con, use, link, in); ctx.Err() != nil {
				return err
			} else if err != nil {
				con.ReportError(err)
			}
		}
		return nil
	})
}

func restoreSealedFromGroup(ctx context.Context, con *console.Console, use *connect.Session, link coord.Link, o sealedRestoreFlags) error {
	k, err := use.Own.Coord.Follow(ctx, link, "")
	if refused, ok := errors.AsType[*coord.RefusedError](err); ok && refused.Why == coord.RefusedStranger {
		return fault.Errorf(fault.Refused, "the recovery phrase has no permission to read the group %q", share.Escape(link.Name)).
			WithHint("ask an admin of the group to run p2pshare group grant %s reader", use.Own.Node.ID())
	}
	if mismatch, ok := errors.AsType[node.KeyMismatch](err); ok {
		return fault.Errorf(fault.Refused, "a member of %q %s", share.Escape(link.Name), mismatch).WithHint("%s", fault.Of(mismatch).Hint)
	}
	if errors.Is(err, coord.ErrUnreachable) {
		return fault.Of(err).WithHint("start a member of %q; if they have been replaced or have new addresses, name one with --peer ADDRESS, or give a new link, which p2pshare group link prints there", share.Escape(link.Name)).
			AddHint("if the members use a bootstrap peer or a closed network, first type its line here; p2pshare bootstrap --line prints it there")
	}
	if err == nil && !o.check {
		err = os.MkdirAll(o.dir, 0o755)
	}
	if err != nil {
		return err
	}
	return restoreSealedPins(ctx, con, use, k, o)
}

const recoveryPrefix = ".p2pshare-restore-"

// createRecoveryDataDir creates a temporary data directory with the identity of a recovery phrase. The directory is inside
// o.dir, or with --check in the system's temporary directory. Data directories that crashed restores have left there are
// removed.
func createRecoveryDataDir(o sealedRestoreFlags, r seal.Recovery) (string, error) {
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
		err = osfile.WriteFile(filepath.Join(home, "identity.key"), key)
	}
	if err != nil {
		return "", errors.Join(err, os.RemoveAll(home))
	}
	return home, nil
}

// restoreSealedPins saves all sealed files of the recovery phrase in a group, or only verifies them with --check. If a file
// fails, it reports the error and continues with the next file.
func restoreSealedPins(ctx context.Context, con *console.Console, use *connect.Session, k coord.Known, o sealedRestoreFlags) error {
	all, unopened := use.Own.Sealed.All(ctx, k.Name)
	if len(all) == 0 && unopened != nil {
		return unopened
	}
	if len(all) == 0 {
		return fault.Errorf(fault.NotFound, "the group %q has no sealed files of this recovery phrase", share.Escape(k.Name))
	}
	total := fmt.Sprintf("of %d files and folders", len(all))
	if unopened != nil {
		con.ReportError(unopened)
		total = "files and folders; some sealed contents of the group can't be opened now, and may be yours"
	}
	complete := 0
	for _, p := range all {
		if err := restoreSealedPin(ctx, con, use, p, o); err != nil {
			if ctx.Err() != nil {
				return err
			}
			con.ReportError(fault.Of(fmt.Errorf("%s: %w", share.Escape(string(p.Name)), err)))
			continue
		}
		complete++
	}
	did := "restored"
	if o.check {
		did = "checked"
	}
	con.PrintInfo("%s  %d %s", did, complete, total)
	return nil
}

func restoreSealedPin(ctx context.Context, con *console.Console, use *connect.Session, p share.Indexed, o sealedRestoreFlags) error {
	what := share.What{Group: p.Group, Name: p.Name, At: o.at}
	if o.check {
		return checkSealedPin(ctx, con, use, p, what)
	}
	show := con.NewProgress()
	req := jobs.GetRequest{What: what.String(), At: o.at, Dir: o.dir, Force: o.force, NoServe: true}
	if o.at.IsZero() {
		req.Pick = p.ID // a file and a directory may have the same name
	}
	got, err := use.Get(ctx, req, nil, show.PrintEvent)
	show.EraseBar()
	if err == nil {
		con.PrintSaved(got, false)
	}
	return err
}

// checkSealedPin verifies p, or the version of it that what.At selects.
func checkSealedPin(ctx context.Context, con *console.Console, use *connect.Session, p share.Indexed, what share.What) error {
	if !what.At.IsZero() {
		found, err := use.Own.Library.Find(ctx, what, share.FindOptions{})
		if err != nil {
			return err
		}
		if found[0].Sealed() == nil {
			return fault.Errorf(fault.NotFound, "it is no longer sealed in the group")
		}
		p = share.Indexed{Sealed: found[0].Sealed(), Holders: found[0].Holders}
	}
	if err := use.Own.Sealed.Verify(ctx, p, nil); err != nil {
		return err
	}
	h := p.Sealed.Head
	con.PrintResult(api.NewDone(share.Got{Name: h.Name, ID: h.ID, Kind: h.Kind, Size: h.Size}),
		"verified  %s  %s, sealed on %s", human.Name(h.Name, h.Kind), human.Size(h.Size), h.Made.Local().Format(time.DateOnly))
	if !p.IncompleteAt.IsZero() {
		con.PrintNote("the newer version of %s is incomplete on the devices that are online", formatVersionDate(p.IncompleteAt))
	}
	return nil
}
