package control

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"iter"
	"net"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/access"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/folder"
	"github.com/p2pshare/p2pshare/cli/internal/control/gateway"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/control/health"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/control/links"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// Client sends requests to the running peer of one data directory. Its methods are safe for concurrent use.
// Their errors are fault.ErrGone, a *fault.Error, or the context's error.
type Client struct{ *api.Client }

// Connect connects to the running peer whose data directory is home. It returns ErrNoPeer if no peer answers
// within api.AnswerTimeout.
func Connect(ctx context.Context, home string) (*Client, error) {
	return ConnectOn(ctx, nil, home, false)
}

// ConnectOn is Connect, or ConnectOwn if own is true, on a simulated machine.
func ConnectOn(ctx context.Context, m node.Machine, home string, own bool) (*Client, error) {
	timeout := api.AnswerTimeout
	if own {
		timeout = 0
	}
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return dialControl(ctx, m, home) }
	c, err := api.Connect(ctx, dial, eventKinds, timeout)
	if errors.Is(err, fs.ErrPermission) {
		return nil, access.ExplainForbiddenSocket(home, ipfsTold, "reserve") // the reserve only holds space
	}
	if err != nil {
		return nil, err
	}
	c.Own = own
	return &Client{c}, nil
}

// Add shares a path. It calls on(e) for progress and warnings.
func (c *Client) Add(ctx context.Context, req AddRequest, on func(api.Event)) (*Added, error) {
	return api.Run[*Added](ctx, c.Client, http.MethodPost, pathShares, req, on, nil)
}

// Get downloads a file or directory. It calls on(e) for progress and notes. If req.Stream is true, the data
// is written to out.
func (c *Client) Get(ctx context.Context, req jobs.GetRequest, out io.Writer, on func(api.Event)) (*api.Done, error) {
	return api.RunWithOutput[*api.Done](ctx, c.Client, http.MethodPost, jobs.PathTransfers, req, on, out)
}

// GetDetached starts a download in the background, and returns when the peer has accepted it.
func (c *Client) GetDetached(ctx context.Context, req jobs.GetRequest) (*jobs.Accepted, error) {
	req.Detached = true
	return api.Call[*jobs.Accepted](ctx, c.Client, http.MethodPost, jobs.PathTransfers, req)
}

// Transfers lists the downloads and uploads.
func (c *Client) Transfers(ctx context.Context) iter.Seq2[jobs.Transfer, error] {
	return api.List[jobs.Transfer](ctx, c.Client, jobs.PathTransfers)
}

// Crowds lists the devices that download each share.
func (c *Client) Crowds(ctx context.Context) iter.Seq2[share.Crowd, error] {
	return api.List[share.Crowd](ctx, c.Client, jobs.PathCrowds)
}

// Activity lists the newest rows of the activity list, the newest first. A limit of 0 lists all.
func (c *Client) Activity(ctx context.Context, limit int) iter.Seq2[share.Activity, error] {
	return api.List[share.Activity](ctx, c.Client, jobs.PathActivity+"?limit="+strconv.Itoa(limit))
}

// ClearActivity empties the activity list.
func (c *Client) ClearActivity(ctx context.Context) (*jobs.ActivityCleared, error) {
	return api.Call[*jobs.ActivityCleared](ctx, c.Client, http.MethodDelete, jobs.PathActivity, jobs.ClearActivityRequest{})
}

// ChangeTransfer changes a transfer. op is "pause", "resume", "cancel", or "again", which restarts a failed
// transfer.
func (c *Client) ChangeTransfer(ctx context.Context, op string, req jobs.TransferRequest) (*jobs.TransferChanged, error) {
	return api.Call[*jobs.TransferChanged](ctx, c.Client, http.MethodPost, jobs.PathTransfers+"/"+op, req)
}

// Limits changes the limits that req sets, and returns all limits.
func (c *Client) Limits(ctx context.Context, req LimitsRequest) (*Limits, error) {
	return api.Call[*Limits](ctx, c.Client, http.MethodPost, pathLimits, req)
}

// Replace asks a peer that another command has started for itself to stop, so that this command can start another one.
func (c *Client) Replace(ctx context.Context, req ReplaceRequest) (*Replaced, error) {
	return api.Call[*Replaced](ctx, c.Client, http.MethodPost, pathReplace, req)
}

// SwitchIPFS changes whether the peer uses the public IPFS network, and returns whether it does.
func (c *Client) SwitchIPFS(ctx context.Context, req IPFSRequest) (*IPFSSwitch, error) {
	return api.Call[*IPFSSwitch](ctx, c.Client, http.MethodPost, pathIPFS, req)
}

// Verify reads shares and replicas to find damage. It calls on(e) for each *Verified and *Progress. If
// something is still damaged in the end, the error is a *fault.Error.
func (c *Client) Verify(ctx context.Context, req VerifyRequest, on func(api.Event)) (*VerifyDone, error) {
	return api.Run[*VerifyDone](ctx, c.Client, http.MethodPost, pathVerify, req, on, nil)
}

// ServeLink serves a link until the link expires or ctx ends. It calls on(e) for each event of the link.
func (c *Client) ServeLink(ctx context.Context, req links.ServeLinkRequest, on func(api.Event)) (*links.LinkExpired, error) {
	return api.Run[*links.LinkExpired](ctx, c.Client, http.MethodPost, links.PathServeLink, req, on, nil)
}

// Collect removes stored data that is no longer needed.
func (c *Client) Collect(ctx context.Context, req CollectRequest) (*Collected, error) {
	return api.Call[*Collected](ctx, c.Client, http.MethodPost, pathCollect, req)
}

// NewSession returns a URL with which one browser can log in.
func (c *Client) NewSession(ctx context.Context) (*Session, error) {
	return api.Call[*Session](ctx, c.Client, http.MethodPost, pathSessions, SessionRequest{})
}

// Remove stops sharing the files and directories that req names. It calls on(e) for each *Removed.
func (c *Client) Remove(ctx context.Context, req RemoveRequest, on func(api.Event)) error {
	for removed, err := range api.ListOf[Removed](ctx, c.Client, http.MethodDelete, pathShares, req) {
		if err != nil {
			return err
		}
		on(&removed)
	}
	return nil
}

func (c *Client) Shares(ctx context.Context) iter.Seq2[Listed, error] {
	return api.List[Listed](ctx, c.Client, pathShares)
}

// Entries lists what is inside a directory, which may be on another peer.
func (c *Client) Entries(ctx context.Context, req EntriesRequest) iter.Seq2[Listed, error] {
	query := url.Values{"what": {req.What}, "peer": req.Peers, "literal": {strconv.FormatBool(req.Literal)}}
	if !req.At.IsZero() {
		query.Set("at", req.At.Format(time.RFC3339Nano))
	}
	return api.List[Listed](ctx, c.Client, pathEntries+"?"+query.Encode())
}

// Peers lists the peer's connections. It first waits until the peer has joined the DHT, or failed to do so.
func (c *Client) Peers(ctx context.Context) iter.Seq2[Conn, error] {
	return api.List[Conn](ctx, c.Client, pathPeers+"?wait=true")
}

// Neighbors lists the peers on the local network and their shares. If req.Range is set, the peer first sends
// a discovery message to each address in that range. With req.Watch, changes follow until ctx ends.
func (c *Client) Neighbors(ctx context.Context, req ProbeRequest) iter.Seq2[Neighbor, error] {
	if req.Range != "" {
		return api.ListOf[Neighbor](ctx, c.Client, http.MethodPost, pathNeighbors+"/probe", req)
	}
	query := url.Values{"watch": {strconv.FormatBool(req.Watch)}, "self": {strconv.FormatBool(req.Self)}, "peer": strings.Fields(req.Peers)}
	return api.List[Neighbor](ctx, c.Client, pathNeighbors+"?"+query.Encode())
}

// Examine returns the findings of p2pshare doctor.
func (c *Client) Examine(ctx context.Context) iter.Seq2[Finding, error] {
	return api.List[Finding](ctx, c.Client, pathDoctor)
}

// ChangeGroup performs an operation on a group: create, join, follow, unfollow, link, invite, leave, remove,
// grant, revoke, set, recover, backup or restore.
func (c *Client) ChangeGroup(ctx context.Context, op string, req groups.GroupRequest) (*groups.GroupDone, error) {
	done, err := api.Call[*groups.GroupDone](ctx, c.Client, http.MethodPost, groups.PathGroups+"/"+op, req)
	switch op {
	case "link", "backup", "follow", "unfollow": // these operations do not change the group
		return done, err
	}
	return done, markUnsureIfInterrupted(ctx, err)
}

// JoinGroup is ChangeGroup for the operation join. It calls on(e) for the notes that come before the result.
func (c *Client) JoinGroup(ctx context.Context, req groups.GroupRequest, on func(api.Event)) (*groups.GroupDone, error) {
	done, err := api.Run[*groups.GroupDone](ctx, c.Client, http.MethodPost, groups.PathGroups+"/join", req, on, nil)
	return done, markUnsureIfInterrupted(ctx, err)
}

// markUnsureIfInterrupted adds coord.ErrUnsure to the error of a request if the caller or the peer stopped before there
// was an answer. The requested change may then have been made. Other errors are returned unchanged.
func markUnsureIfInterrupted(ctx context.Context, err error) error {
	if ended := ctx.Err(); (ended != nil && errors.Is(err, ended)) || errors.Is(err, fault.ErrGone) {
		return errors.Join(coord.ErrUnsure, err)
	}
	return err
}

// DrainGroup moves this peer's replicas to other members, and then leaves the group. It calls on(d) to report
// how many replicas remain.
func (c *Client) DrainGroup(ctx context.Context, req groups.GroupRequest, on func(*groups.Drained)) (*groups.GroupDone, error) {
	req.Drain = true
	return api.Run[*groups.GroupDone](ctx, c.Client, http.MethodPost, groups.PathGroups+"/leave", req, func(e api.Event) {
		if d, ok := e.(*groups.Drained); ok {
			on(d)
		}
	}, nil)
}

// Survey reports what is left of a group that has lost members.
func (c *Client) Survey(ctx context.Context, group string) (groups.GroupSurvey, error) {
	for line, err := range api.List[groups.GroupSurvey](ctx, c.Client, groups.PathGroups+"/survey?"+url.Values{"group": {group}}.Encode()) {
		return line, err
	}
	return groups.GroupSurvey{}, fault.ErrGone
}

// newOfferServer connects package offers with the folder, the links, the reach and the neighbors.
func (s *Server) newOfferServer(connections *connectionServer) *offers.Server {
	cfg := s.cfg
	n := cfg.Node

	return offers.New(offers.Config{
		Node:          n,
		Self:          n.ID(),
		Library:       cfg.Library,
		Peers:         cfg.Peers,
		Folder:        s.folder,
		Links:         s.links,
		EnterNetwork:  connections.dialPeersAndAwaitDHT,
		DialPeers:     connections.dialPeers,
		Flags:         s.reach.flagsToFindThisPeer,
		TestNetwork:   s.reach.testNetwork,
		Obstacles:     s.reach.listCodeObstacles,
		AddLANHint:    s.reach.addLANHint,
		Neighbors:     n.Neighbors,
		MeetNeighbors: s.neighbors.meetNeighbors,
		Members:       func(ctx context.Context) []peer.ID { return groups.OtherMembers(ctx, n.ID(), cfg.Coord) },
		SearchesDHT:   func() bool { return n.DHTPeers()+n.IPFSPeers()+n.Mainline().Nodes > 0 },
	})
}

func newGroupServer(cfg Config) *groups.Server {
	return groups.New(groups.Config{
		Home:          cfg.Home,
		Node:          cfg.Node,
		Library:       cfg.Library,
		Coord:         cfg.Coord,
		Sealed:        cfg.Sealed,
		Serves:        cfg.Service >= api.ServiceServing,
		Peers:         cfg.Peers,
		RestoreSealed: cfg.RestoreSealed,
		Aliases:       cfg.Aliases,
		UserHome:      cfg.UserHome,
	})
}

func newHealthChecks(cfg Config, downloads *folder.Folder) *health.Peer {
	return &health.Peer{
		Home:      cfg.Home,
		Node:      cfg.Node,
		Library:   cfg.Library,
		Coord:     cfg.Coord,
		Sealed:    cfg.Sealed,
		IsDaemon:  cfg.Service >= api.ServiceServing,
		Downloads: downloads.Path,
	}
}

func newGatewayConfig(cfg Config) gateway.Config {
	c := gateway.Config{Library: cfg.Library, Node: cfg.Node, Coord: cfg.Coord, Sealed: cfg.Sealed, Peers: cfg.Peers}
	if cfg.Web != nil {
		style, _ := fs.ReadFile(cfg.Web, "style.css")
		c.Style = string(style)
	}
	return c
}

// Groups returns the status of the groups that the peer is in or follows, or only of the given group.
func (c *Client) Groups(ctx context.Context, group string) iter.Seq2[groups.GroupStatus, error] {
	return api.List[groups.GroupStatus](ctx, c.Client, groups.PathGroups+"?"+url.Values{"group": {group}}.Encode())
}

// GroupMembers lists the members of a group. The query may have the keys group, stale and fresh.
func (c *Client) GroupMembers(ctx context.Context, query url.Values) iter.Seq2[groups.MemberLine, error] {
	return api.List[groups.MemberLine](ctx, c.Client, groups.PathGroups+"/members?"+query.Encode())
}

// GroupLog lists the changes of a group, newest last. The query may have the keys group, since, limit, stale
// and fresh.
func (c *Client) GroupLog(ctx context.Context, query url.Values) iter.Seq2[groups.ChangeLine, error] {
	return api.List[groups.ChangeLine](ctx, c.Client, groups.PathGroups+"/log?"+query.Encode())
}

// PlanGroup returns the effects that a change would have on a group.
func (c *Client) PlanGroup(ctx context.Context, req groups.PlanRequest) (*groups.PlanDone, error) {
	return api.Call[*groups.PlanDone](ctx, c.Client, http.MethodPost, groups.PathGroups+"/plan", req)
}

// Pin pins the file or directory that req names.
//
// With req.Wait, it returns when the requested number of replicas exists. Until then, it calls on(e) to
// report the progress.
func (c *Client) Pin(ctx context.Context, req groups.PinRequest, on func(api.Event)) (*groups.Pinned, error) {
	pinned := false
	done, err := api.Run[*groups.Pinned](ctx, c.Client, http.MethodPost, groups.PathPins, req, func(e api.Event) {
		switch e.(type) {
		case *groups.Copied, *groups.RepeatBegun: // these come only when the pin exists
			pinned = true
		}
		on(e)
	}, nil)
	if !pinned {
		err = markUnsureIfInterrupted(ctx, err)
	}
	return done, err
}

// EndRepeat ends the repetition of a pin.
func (c *Client) EndRepeat(ctx context.Context, req groups.EndRepeatRequest) (*groups.RepeatsEnded, error) {
	return api.Call[*groups.RepeatsEnded](ctx, c.Client, http.MethodDelete, groups.PathRepeatedPins, req)
}

func (c *Client) Unpin(ctx context.Context, req groups.PinRequest) (*groups.Unpinned, error) {
	done, err := api.Call[*groups.Unpinned](ctx, c.Client, http.MethodDelete, groups.PathPins, req)
	return done, markUnsureIfInterrupted(ctx, err)
}

// Pins lists the pins of a group. The query may have the keys group, stale and fresh.
func (c *Client) Pins(ctx context.Context, query url.Values) iter.Seq2[groups.PinLine, error] {
	return api.List[groups.PinLine](ctx, c.Client, groups.PathPins+"?"+query.Encode())
}

// PinVersions lists the versions of a pinned name. An empty group means the only one.
func (c *Client) PinVersions(ctx context.Context, group string, name share.Name) (versions groups.PinVersions, err error) {
	return c.PathVersions(ctx, group, name, "")
}

// PathVersions is like PinVersions, but lists only the versions in which a path has changed. An empty path means all versions.
func (c *Client) PathVersions(ctx context.Context, group string, name share.Name, path share.Path) (versions groups.PinVersions, err error) {
	query := url.Values{"group": {group}, "name": {string(name)}}
	if path != "" {
		query.Set("path", string(path))
	}
	err = c.Fetch(ctx, groups.PathPinVersions+"?"+query.Encode(), &versions)
	return versions, err
}

// Names lists the entries of the trust book.
func (c *Client) Names(ctx context.Context) iter.Seq2[TrustEntry, error] {
	return api.List[TrustEntry](ctx, c.Client, pathNames)
}

// ChangeNames changes the trust book. op is trust, untrust, forget, block or unblock.
func (c *Client) ChangeNames(ctx context.Context, op string, req NamesRequest) (*NamesChanged, error) {
	return api.Call[*NamesChanged](ctx, c.Client, http.MethodPost, pathNames+"/"+op, req)
}

// Followed lists the followed directories.
func (c *Client) Followed(ctx context.Context) iter.Seq2[share.Followed, error] {
	return api.List[share.Followed](ctx, c.Client, pathFollow)
}

// Follow keeps a directory identical to its publisher's version. It calls on() for each progress event, and
// returns when the first update has ended.
func (c *Client) Follow(ctx context.Context, req FollowRequest, on func(api.Event)) (*FollowedDir, error) {
	return api.Run[*FollowedDir](ctx, c.Client, http.MethodPost, pathFollow, req, on, nil)
}

// Unfollow stops following a directory, and keeps its files.
func (c *Client) Unfollow(ctx context.Context, dir string) (*FollowedDir, error) {
	return api.Call[*FollowedDir](ctx, c.Client, http.MethodDelete, pathFollow, FollowRequest{Dir: dir})
}

// Synced lists the synced folders.
func (c *Client) Synced(ctx context.Context) iter.Seq2[SyncedDir, error] {
	return api.List[SyncedDir](ctx, c.Client, pathSync)
}

// Sync begins to sync a folder, joins one, answers its question or removes one of its devices. It calls on() for each
// progress event.
func (c *Client) Sync(ctx context.Context, req SyncRequest, on func(api.Event)) (*SyncedDir, error) {
	return api.Run[*SyncedDir](ctx, c.Client, http.MethodPost, pathSync, req, on, nil)
}

// StopSync stops syncing a folder on this device, and keeps its files.
func (c *Client) StopSync(ctx context.Context, req SyncRequest) (*SyncedDir, error) {
	return api.Call[*SyncedDir](ctx, c.Client, http.MethodDelete, pathSync, req)
}

// StatusWithGroups is like Status, and also has the problems of the groups.
func (c *Client) StatusWithGroups(ctx context.Context) (st Status, err error) {
	err = c.Fetch(ctx, pathStatus+"?groups=true", &st)
	return st, err
}

func (c *Client) Status(ctx context.Context) (st Status, err error) {
	err = c.Fetch(ctx, pathStatus, &st)
	return st, err
}

// addBytes is the maximum total length of the paths in one request. JSON escapes can make them six times as
// long.
const addBytes = api.BodyMax / 8

// AddMany shares any number of paths, with as many requests as necessary. It calls on(e, more) for progress,
// notes and warnings, and then for the AddOutcome of each path, in the order of the paths. The argument more
// is true if another event follows immediately. The peer reads the files of the next request while it writes
// those of the current one to the catalog.
//
// If the function added is set, AddMany calls it instead of on() for most of the shares, with the event *Added
// as JSON. This avoids decoding the event and encoding it again.
func (c *Client) AddMany(ctx context.Context, req AddManyRequest, on func(e api.Event, more bool), added func(line []byte, more bool)) (*AddedMany, error) {
	ctx, cancel := context.WithCancel(ctx)
	sum := &AddedMany{}
	parts := req.splitIntoParts()
	var next chan answer // the response to the next request; nil: not sent yet
	defer func() {
		cancel()
		if next != nil {
			(<-next).close()
		}
	}()
	for i, part := range parts {
		asked := next
		next = nil
		if asked == nil {
			asked = c.startAddManyRequest(ctx, part)
		}
		if i+1 < len(parts) && !haveCommonBaseName(part.Paths, parts[i+1].Paths) {
			next = c.startAddManyRequest(ctx, parts[i+1])
		}
		a := <-asked
		if a.err != nil {
			return nil, a.err
		}
		lines := api.NewLineReader(a.body)
		if added != nil {
			lines.Take = func(line []byte) bool {
				line, ok := outcomeToAddedLine(line)
				if ok {
					added(line, lines.Buffered() > 0)
				}
				return ok
			}
		}
		done, err := api.RunLines[*AddedMany](ctx, c.Client, lines, func(e api.Event) { on(e, lines.Buffered() > 0) }, nil)
		a.close()
		if err != nil {
			return nil, err
		}
		sum.Count += done.Count
		sum.Failed += done.Failed
	}
	return sum, nil
}

// outcomeToAddedLine extracts the event *Added from the JSON line of an AddOutcome, without decoding the line. ok is false if the
// outcome is an error, or if the share has nested objects, such as a scope or problems.
func outcomeToAddedLine(outcome []byte) (line []byte, ok bool) {
	rest, ok := bytes.CutPrefix(outcome, []byte(`{"event":"outcome","path":"`))
	_, fields, found := bytes.Cut(rest, []byte(`","added":{`)) // in the path, quotes are escaped
	end := bytes.IndexByte(fields, '}')
	if !ok || !found || end < 0 || string(fields[end:]) != "}}\n" {
		return nil, false
	}
	return slices.Concat([]byte(`{"event":"added",`), fields[:end+1]), true
}

type answer struct {
	body io.ReadCloser
	err  error
}

func (a answer) close() {
	if a.body != nil {
		a.body.Close()
	}
}

// startAddManyRequest sends a request in a goroutine. The returned channel delivers the response as soon as its
// header has arrived.
func (c *Client) startAddManyRequest(ctx context.Context, req AddManyRequest) chan answer {
	begun := make(chan answer, 1)
	go func() {
		body, err := c.Do(ctx, http.MethodPost, pathAddMany, req)
		begun <- answer{body, err}
	}()
	return begun
}

// splitIntoParts splits r into requests that the peer accepts. The first request is smaller, so that the peer can
// soon begin to write to the catalog. Meanwhile, it reads the files of the second request.
func (r AddManyRequest) splitIntoParts() (parts []AddManyRequest) {
	for paths := r.Paths; len(paths) > 0; {
		n := 1
		bytes := len(paths[0])
		most := min(len(paths), AddManyMax)
		if len(parts) == 0 {
			most = min(most, AddManyMax/3)
		}
		for n < most && bytes+len(paths[n]) <= addBytes {
			bytes += len(paths[n])
			n++
		}
		r.Paths, paths = paths[:n], paths[n:]
		parts = append(parts, r)
	}
	return parts
}

// haveCommonBaseName reports whether two lists of paths have a base name in common. Such lists must be added one after the other,
// because a name refers to the path that was added last.
func haveCommonBaseName(a, b []string) bool {
	names := map[string]bool{}
	for _, path := range a {
		names[filepath.Base(path)] = true
	}
	return slices.ContainsFunc(b, func(path string) bool { return names[filepath.Base(path)] })
}

// Send offers files or a text. It calls on(e) for each event of the offer. Send returns when all receivers
// have downloaded the offer, or when ctx ends.
func (c *Client) Send(ctx context.Context, req offers.SendRequest, on func(api.Event)) (*offers.Sent, error) {
	return api.Run[*offers.Sent](ctx, c.Client, http.MethodPost, offers.PathSend, req, on, nil)
}

// SendDetached makes an offer that stays open in the background. It returns when the offer is open.
func (c *Client) SendDetached(ctx context.Context, req offers.SendRequest, on func(api.Event)) (*offers.Offered, error) {
	req.Detached = true
	return api.Run[*offers.Offered](ctx, c.Client, http.MethodPost, offers.PathSend, req, on, nil)
}

// Offers lists the offers by this peer.
func (c *Client) Offers(ctx context.Context) iter.Seq2[share.Offer, error] {
	return api.List[share.Offer](ctx, c.Client, offers.PathOffers)
}

func (c *Client) EndOffer(ctx context.Context, id string) (*offers.OfferChanged, error) {
	return api.Call[*offers.OfferChanged](ctx, c.Client, http.MethodDelete, offers.PathOffers, offers.OfferRequest{ID: id})
}

// Receive downloads the offer with a code, or an offer in the inbox. The callback gets the offer, and a *Done
// for each completed item.
func (c *Client) Receive(ctx context.Context, req jobs.ReceiveRequest, out io.Writer, on func(api.Event)) (*api.Received, error) {
	return api.Run[*api.Received](ctx, c.Client, http.MethodPost, jobs.PathReceive, req, on, out)
}

// ReceiveDetached downloads the offer with a code in the background. It returns when the sender was found.
func (c *Client) ReceiveDetached(ctx context.Context, req jobs.ReceiveRequest, on func(api.Event)) (*offers.Offered, error) {
	req.Detached = true
	return api.Run[*offers.Offered](ctx, c.Client, http.MethodPost, jobs.PathReceive, req, on, nil)
}

// Inbox lists the offers to this peer. If watch is true, each new or changed offer follows until ctx ends.
func (c *Client) Inbox(ctx context.Context, watch bool) iter.Seq2[share.Offer, error] {
	return api.List[share.Offer](ctx, c.Client, offers.PathInbox+"?watch="+strconv.FormatBool(watch))
}

// ChangeInbox accepts or declines an offer to this peer. op is accept or decline.
func (c *Client) ChangeInbox(ctx context.Context, op string, req offers.InboxRequest) (*offers.OfferChanged, error) {
	return api.Call[*offers.OfferChanged](ctx, c.Client, http.MethodPost, offers.PathInbox+"/"+op, req)
}
