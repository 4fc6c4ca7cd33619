package connect

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/seal"
)

// Recovery restores sealed files with their recovery phrase, for a command or for the web interface. It runs a temporary
// peer with the identity of the phrase, because the groups allow that identity to read.
type Recovery struct {
	Phrase seal.Recovery
	Links  []coord.Link
	// Dir is where the files are saved. If there are several groups, each gets a directory in it. Empty: nothing is saved.
	Dir string
	// Scratch is the directory in which the temporary peer has its data directory.
	Scratch string
	// FromGroup restores the files of one group, which the temporary peer follows, in dir.
	FromGroup func(ctx context.Context, use *Session, k coord.Known, dir string) error
	// Report gets the error of one of several groups. The others are restored anyway.
	Report func(error)
}

// Run starts the peer with the network settings in s, restores from each group, and removes the peer's data.
func (r Recovery) Run(ctx context.Context, con *console.Console, s *config.Settings) error {
	home, err := r.createDataDir()
	if err != nil {
		return err
	}
	defer os.RemoveAll(home)
	s = r.adaptSettings(*s, home)
	p, err := OpenPeer(ctx, con, s, NeedRestore)
	if err != nil {
		return err
	}
	return RunOwnPeer(ctx, con, s, p, func(ctx context.Context, use *Session) error {
		if len(r.Links) == 1 {
			return r.followAndRestore(ctx, use, r.Links[0], r.Dir)
		}
		for _, link := range r.Links {
			con.PrintInfo("group  %s", share.Escape(link.Name))
			err := r.followAndRestore(ctx, use, link, filepath.Join(r.Dir, link.Name)) // two groups may have files with the same name
			if ctx.Err() != nil {
				return err
			}
			if err != nil {
				r.Report(err)
			}
		}
		return nil
	})
}

const recoveryPrefix = ".p2pshare-restore-"

// createDataDir creates a data directory with the identity of the phrase. It removes those that crashed restores have left.
func (r Recovery) createDataDir() (string, error) {
	if err := os.MkdirAll(r.Scratch, 0o755); err != nil {
		return "", err
	}
	old, _ := filepath.Glob(filepath.Join(r.Scratch, recoveryPrefix+"*"))
	for _, dir := range old {
		if h, err := node.OpenHome(dir); err == nil { // no process uses it
			h.Close()
			os.RemoveAll(dir)
		}
	}
	home, err := os.MkdirTemp(r.Scratch, recoveryPrefix)
	if err != nil {
		return "", err
	}
	key, err := crypto.MarshalPrivateKey(r.Phrase.PeerKey())
	if err == nil {
		err = osfile.WriteFile(filepath.Join(home, "identity.key"), key)
	}
	if err != nil {
		return "", errors.Join(err, os.RemoveAll(home))
	}
	return home, nil
}

// portPattern finds the ports in a multiaddr.
var portPattern = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`/(tcp|udp)/\d+`)
})

// adaptSettings returns settings with which the peer can run beside a daemon.
func (r Recovery) adaptSettings(s config.Settings, home string) *config.Settings {
	s.Home = home
	s.CacheMax = share.CacheMaxMin
	s.CommandOptions = config.CommandOptions{Recovery: &r.Phrase}
	var anyPorts []ma.Multiaddr
	for _, addr := range s.Listen {
		anyPorts = append(anyPorts, ma.StringCast(portPattern().ReplaceAllString(addr.String(), "/$1/0")))
	}
	s.Listen = anyPorts
	s.Announce = nil
	return &s
}

func (r Recovery) followAndRestore(ctx context.Context, use *Session, link coord.Link, dir string) error {
	k, err := use.followAnyMember(ctx, link)
	if isRefusedAsStranger(err) {
		return fault.Errorf(fault.Refused, "the recovery phrase has no permission to read the group %q", share.Escape(link.Name)).
			WithHint("ask an admin of the group to run p2pshare group grant %s reader", use.Own.Node.ID()).WithKey("restore.not_allowed", nil)
	}
	if mismatch, ok := errors.AsType[node.KeyMismatch](err); ok {
		return fault.Errorf(fault.Refused, "a member of %q %s", share.Escape(link.Name), mismatch).WithHint("%s", fault.Of(mismatch).Hint)
	}
	if errors.Is(err, coord.ErrUnreachable) {
		return fault.Of(err).WithHint("start a member of %q on this network; name one that is elsewhere with --peer ADDRESS, or give a new link, which p2pshare group link prints there", share.Escape(link.Name)).
			AddHint("if the members use a bootstrap peer or a closed network, first type its line here; p2pshare bootstrap --line prints it there")
	}
	if err == nil && r.Dir != "" {
		err = os.MkdirAll(dir, 0o755)
	}
	if err != nil {
		return err
	}
	return r.FromGroup(ctx, use, k, dir)
}

// ListSealed returns the files and directories of the recovery phrase in a group. If there is an error, the list may be
// incomplete. An empty list always has one.
func (use *Session) ListSealed(ctx context.Context, k coord.Known) ([]share.Indexed, error) {
	all, unopened := use.Own.Sealed.All(ctx, k.Name)
	if len(all) == 0 && unopened == nil {
		return nil, fault.Errorf(fault.NotFound, "the group %q has no encrypted files of this recovery phrase", share.Escape(k.Name)).WithKey("restore.nothing", nil)
	}
	return all, unopened
}

// RequestSealed returns the request that saves a result of ListSealed in dir, as it was at a time. The zero time
// means the newest complete version.
func RequestSealed(p share.Indexed, dir string, at time.Time) jobs.GetRequest {
	req := jobs.GetRequest{What: share.What{Group: p.Group, Name: p.Name, At: at}.String(), At: at, Dir: dir, NoServe: true}
	if at.IsZero() {
		req.Pick = p.ID // a file and a directory may have the same name
	}
	return req
}
