package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/osfile"
	"github.com/p2pshare/p2pshare/node/retry"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

type need struct {
	service api.Service // minimum service that a running peer must offer
	role    node.Role   // role of the peer to start if none is running
	groups  bool        // the peer must open its groups even if it is offline
	stays   bool        // the peer runs until it is stopped, so others can leave files there
}

var (
	needHome    = need{service: api.ServiceHome}
	needStore   = need{service: api.ServiceHome, groups: true}
	needNetwork = need{service: api.ServiceNetwork, role: node.RoleVisitor}
	needServing = need{service: api.ServiceServing, role: node.RolePeer}
	needDaemon  = need{service: api.ServiceServing, role: node.RolePeer, stays: true}
	needHelper  = need{service: api.ServiceServing, role: node.RoleHelper, stays: true}
)

// session is a connection of a command to a peer.
type session struct {
	*control.Client
	// own is the peer in this process, or nil if another process runs the peer.
	own      *ownPeer
	settings *settings
}

// homeWait is how long a command waits for a locked data directory. The lock may belong to a peer that is
// starting or stopping, or that runs only for another command.
const homeWait = 10 * time.Second

// homeRetry is how often the data directory is checked, because there is no notification when a process releases the lock.
var homeRetry = retry.Plan{Min: 5 * time.Millisecond, Max: 250 * time.Millisecond}

const retriesMax = 10

// runWithPeer reads the settings, and calls connectAndRun with the time limit --timeout.
func (a *app) runWithPeer(cmd *cobra.Command, need need, fn func(context.Context, *session) error) error {
	s, err := a.readSettings(cmd)
	if err != nil {
		return err
	}
	ctx, cancel := withOptionalTimeout(cmd.Context(), s.timeout)
	defer cancel()
	return a.connectAndRun(ctx, s, need, fn)
}

// connectAndRun calls fn with the running peer. If there is none, it starts one, which other commands can then use as well.
// If the peer stops and fn returns fault.ErrGone, fn is called again with another peer; a download then resumes from its
// partial file. If fn can't be repeated safely, it must return another error.
func (a *app) connectAndRun(ctx context.Context, s *settings, need need, fn func(context.Context, *session) error) error {
	var err error
	for range retriesMax {
		var use *session
		if use, err = a.connectOrStartPeer(ctx, s, need); err != nil {
			return err
		}
		if use.own != nil {
			err = a.runOwnPeer(ctx, s, use.own, fn)
			if !use.own.control.IsReplaced() || !isDaemonStopped(err) || ctx.Err() != nil {
				return err
			}
			awaitReplacementPeer(ctx, s.home)
			continue
		}
		a.applyOrWarnAboutFlags(ctx, s, use.Client)
		err = fn(ctx, use)
		use.Close()
		if !isDaemonStopped(err) || ctx.Err() != nil {
			return err
		}
		if hello := use.Hello(); hello.Service > api.ServiceHome { // print no note about an offline peer, which runs only for one short command
			a.printNote("the running peer (process %d) stopped; continuing without it", hello.PID)
		}
	}
	return err
}

func (a *app) runOwnPeer(ctx context.Context, s *settings, p *ownPeer, fn func(context.Context, *session) error) error {
	return p.run(ctx, func(ctx context.Context) error {
		client, err := control.ConnectOwn(ctx, s.home)
		if err != nil {
			return err
		}
		defer client.Close()
		return fn(ctx, &session{Client: client, own: p, settings: s})
	}, func(running context.Context) { a.awaitOtherCommands(running, p.control) })
}

func (a *app) connectOrStartPeer(ctx context.Context, s *settings, need need) (*session, error) {
	waiting, cancel := context.WithTimeout(ctx, homeWait)
	defer cancel()
	var locked error
	busy := "" // what the running peer has to finish first
	for range retry.Attempts(waiting, homeRetry) {
		client, err := control.Connect(ctx, s.home)
		if err == nil && client.Hello().Service >= need.service {
			return &session{Client: client, settings: s}, nil
		}
		if err == nil {
			if answer, err := client.Replace(ctx, control.ReplaceRequest{Service: need.service, Stays: need.stays}); err == nil { // if the peer refuses, wait for its end
				busy = answer.Busy
			}
			client.Close()
		} else if !errors.Is(err, api.ErrNoPeer) {
			return nil, err
		}
		own, err := a.openPeer(ctx, s, need)
		if err == nil {
			return &session{own: own}, nil
		}
		if !errors.Is(err, node.ErrHomeLocked) {
			return nil, err
		}
		locked = err
	}
	if busy != "" {
		locked = fault.Of(locked).WithHint("it is still %s: wait until it has ended, or use another data directory with --home DIR", busy)
	}
	return nil, cmp.Or(ctx.Err(), locked)
}

// openExclusivePeer opens a peer in this process, and never uses a running one. If a daemon is running, it returns an error
// immediately. If another command has started a temporary peer, that peer is replaced. It may first finish the work that the
// new peer can't continue.
func (a *app) openExclusivePeer(ctx context.Context, s *settings, need need) (*ownPeer, error) {
	use, err := a.connectOrStartPeer(ctx, s, need)
	for noted := false; err == nil && use.own == nil && use.Hello().Temporary; use, err = a.connectOrStartPeer(ctx, s, need) {
		answer, err := use.Replace(ctx, control.ReplaceRequest{Service: need.service, Stays: need.stays})
		use.Close()
		if err == nil && answer.Busy != "" && !noted {
			noted = true
			a.printNote("this peer starts when process %d, which is still %s, has ended", use.Hello().PID, answer.Busy)
		}
		if err := node.Await(ctx, time.After(homeRetry.Max)); err != nil {
			return nil, err
		}
	}
	if err != nil {
		return nil, err
	}
	if use.own != nil {
		return use.own, nil
	}
	use.Close()
	return nil, fault.Of(&node.HomeLockedError{Dir: s.home, PID: use.Hello().PID}).
		WithHint("all commands use that peer; to run another one, give it a data directory of its own with --home DIR")
}

// commandSettings lists settings that each command applies itself, even if it uses a daemon.
var commandSettings = []string{"timeout", "capacity", "partial_ok", "sync"}

// isIgnoredByDaemon reports whether a setting was given as a flag, and applies only to a peer that this command starts.
func (s *settings) isIgnoredByDaemon(key string) bool {
	return s.values[key].isFromFlag() && !slices.Contains(commandSettings, key) && !(key == "peer" && s.peersInRequest) && !(key == "web_page" && s.pageInRequest)
}

// hasFlagsDaemonIgnores reports whether a daemon would ignore a flag of this command.
func (s *settings) hasFlagsDaemonIgnores() bool {
	return slices.ContainsFunc(settingTable, func(row setting) bool { return row.key != "ipfs" && s.isIgnoredByDaemon(row.key) })
}

// applyOrWarnAboutFlags warns about flags that have no effect, because the daemon uses its own settings. The exception is
// --ipfs for a command that shares nothing: the daemon is then told to join the IPFS network.
func (a *app) applyOrWarnAboutFlags(ctx context.Context, s *settings, running *control.Client) {
	var flags, lines []string
	onlyLimits := true
	for _, row := range settingTable {
		v := s.values[row.key]
		if !s.isIgnoredByDaemon(row.key) {
			continue
		}
		if row.key == "ipfs" {
			now, err := running.SwitchIPFS(ctx, control.IPFSRequest{Now: s.ipfs && s.sharesNothing})
			if err == nil && now.On == s.ipfs {
				continue
			}
		}
		onlyLimits = onlyLimits && slices.Contains([]string{"max_up", "max_down"}, row.key)
		flags, lines = append(flags, "--"+row.flagName()), append(lines, configLine(row, v.texts))
	}
	if a.warned || len(flags) == 0 {
		return
	}
	a.warned = true
	change := fmt.Sprintf("write %s into %s and restart it", strings.Join(lines, " and "), share.Escape(s.configPath()))
	if onlyLimits {
		change = "use p2pshare limits"
	}
	a.printNote("warning: %s ignored: the running peer (process %d) has its own settings; to change them, %s", strings.Join(flags, ", "), running.Hello().PID, change)
}

// printNote prints a message that is not an error: on stderr or, with --json, as an event.
func (a *app) printNote(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	a.printEventAsNote(&api.Note{Message: text}, text)
}

// printEventAsNote prints text as a note or, with --json, the event that it describes.
func (a *app) printEventAsNote(e api.Event, text string) {
	switch {
	case a.quiet:
	case a.json:
		a.emitJSON(e)
	default:
		text = noteLine(text)
		a.noted += countTerminalRows([]string{text})
		fmt.Fprintln(a.io.Err, text)
	}
}

func noteLine(text string) string {
	if strings.HasPrefix(text, "warning: ") {
		return text
	}
	return "note: " + text
}

const secretPlaceholder = "set, and not shown"

// hideSecrets moves the API token out of s.values, so that code that prints the values can't reveal it.
func (s *settings) hideSecrets() {
	v := s.values["api_token"]
	if s.apiToken = v.joinedText(); s.apiToken != "" {
		v.texts = []string{secretPlaceholder}
		s.values["api_token"] = v
	}
}

// tokenMaxBytes limits the size of a token file. A larger file is probably the wrong one.
const tokenMaxBytes = 4096

// daemonAPIToken returns the configured API token if this command runs a peer that serves, such as a daemon, otherwise "".
// Other commands don't read the token file, because it may be readable only by the daemon's user.
func (s *settings) daemonAPIToken(need need) (string, error) {
	file := s.values["api_token_file"].joinedText()
	if need.service != api.ServiceServing || s.apiToken == "" && file == "" {
		return "", nil
	}
	if s.apiToken != "" && file != "" {
		return "", usageError("api_token (%s) and api_token_file (%s) are both set", s.values["api_token"].from, s.values["api_token_file"].from).
			WithHint("keep one of them")
	}
	if file == "" {
		if err := control.CheckToken(s.apiToken); err != nil {
			return "", usageError("api_token (%s): %s", s.values["api_token"].from, err)
		}
		return s.apiToken, nil
	}
	token, err := readToken(file)
	if err == nil {
		err = control.CheckToken(token)
	}
	if err != nil {
		return "", s.invalidValueError("api_token_file", file, err)
	}
	return token, nil
}

func readToken(path string) (string, error) {
	f, err := osfile.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, tokenMaxBytes+1))
	if len(text) > tokenMaxBytes {
		return "", errors.New("too long for a file that holds a token alone")
	}
	return strings.TrimSpace(string(text)), err
}

// noteExposedAPI prints a note if other machines can reach the web interface and the API, with the address and
// the token that they need.
func (a *app) noteExposedAPI(s *settings, p *ownPeer) {
	at := p.control.Open()
	if !at.IsValid() {
		return
	}
	token := "the token that was set"
	if s.apiToken == "" && s.values["api_token_file"].joinedText() == "" {
		token = "the token in api.token of " + share.Escape(s.home)
	}
	address := cmp.Or(p.control.NetworkURL(), fmt.Sprintf("port %d of this machine", at.Port()))
	a.printNote("other machines can open %s in a browser and log in with %s; the connection is not encrypted", address, token)
}
