package control

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"iter"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/doors"
	"github.com/p2pshare/p2pshare/cli/internal/control/folder"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/control/links"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// live has two peers in a group. Its clients compare requests and answers with openapi.json.
type live struct {
	t           *testing.T
	ann, bob    *running
	client, his *Client     // clients of ann's and of bob's peer
	tcp         http.Client // client of ann's TCP side, without a token
	seen        sightings
}

func startLive(t *testing.T) *live {
	port := lanPort(t)
	l := &live{t: t, bob: startWhole(t, port)}
	l.ann = startWhole(t, port, l.bob)
	l.client, l.his = connectFake(t, l.ann.home), connectFake(t, l.bob.home)
	l.tcp.Transport = &http.Transport{DisableKeepAlives: true}
	for _, c := range []*http.Client{l.client.HTTP, l.his.HTTP, &l.tcp} {
		c.Transport = &conformer{RoundTripper: c.Transport, t: t, requests: true, seen: &l.seen}
	}
	return l
}

// ask sends a request without using Client, as other programs do, and reads the whole answer.
func (l *live) ask(client *http.Client, method, path string, want int, body string, headers ...string) []byte {
	l.t.Helper()
	base := "http://p2pshare"
	if client == &l.tcp {
		base = l.ann.server.Listeners.URL()
	}
	var in io.Reader
	if body != "" {
		in = strings.NewReader(body)
	}
	r, err := http.NewRequestWithContext(l.t.Context(), method, base+path, in)
	if err != nil {
		l.t.Fatal(err)
	}
	if body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	answer, err := client.Do(r)
	if err != nil {
		l.t.Fatal(err)
	}
	defer answer.Body.Close()
	data, err := io.ReadAll(answer.Body)
	if err != nil || answer.StatusCode != want {
		l.t.Errorf("%s %s: %s, %v, want %d: %s", method, path, answer.Status, err, want, data)
	}
	return data
}

// must takes the results of a function, and ends the test if there is an error.
func must[T any](v T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

// listed reads a whole list, which must not be empty.
func listed[T any](t *testing.T, what string, lines iter.Seq2[T, error]) (all []T) {
	t.Helper()
	for line, err := range lines {
		if err != nil {
			t.Fatalf("%s: %v", what, err)
		}
		all = append(all, line)
	}
	if len(all) == 0 {
		t.Errorf("%s: an empty list", what)
	}
	return all
}

// TestAnswersAreAsDescribed calls each operation with valid and invalid requests, and compares the answers
// with openapi.json.
func TestAnswersAreAsDescribed(t *testing.T) {
	testset.Long(t, "waits for seconds")
	t.Parallel()
	l := startLive(t)
	t.Run("shares", l.shares)
	t.Run("neighbors", l.neighbors)
	t.Run("transfers", l.moving)
	t.Run("follow", l.following)
	t.Run("follow into the folder", l.followingInFolder)
	t.Run("sync", l.syncing)
	t.Run("watched", l.watched)
	t.Run("groups", l.groups)
	t.Run("pins", l.pins)
	t.Run("names", l.names)
	t.Run("typed texts", l.typedTexts)
	t.Run("devices", l.devices)
	t.Run("recovery phrase", l.phrase)
	t.Run("settings", l.settings)
	t.Run("local files", l.localFiles)
	t.Run("peer", l.peer)
	t.Run("browser", l.browser)
	t.Run("link", l.link)
	t.Run("offers", l.offers)
	t.Run("one object each", l.wholes)
	t.Run("events", l.events)
	t.Run("ends", l.ends)
	t.Run("refused", l.refused)
	for path, methods := range described().Paths {
		for method, op := range methods {
			switch seen := l.seen.n[op.ID]; {
			case len(seen) == 0:
				t.Errorf("%s %s (%s) was not asked for", strings.ToUpper(method), path, op.ID)
			case seen["Error"] == 0:
				t.Errorf("%s %s (%s) was asked for nothing wrong", strings.ToUpper(method), path, op.ID)
			case len(seen) == 1:
				t.Errorf("%s %s (%s) answered with errors only", strings.ToUpper(method), path, op.ID)
			}
		}
	}
}

func (l *live) shares(t *testing.T) {
	ctx := t.Context()
	none := func(api.Event) {}
	path := filepath.Join(l.ann.dir, "talk <b>.txt")
	os.WriteFile(path, []byte("a talk"), 0o644)
	album := filepath.Join(l.ann.dir, "album")
	os.MkdirAll(filepath.Join(album, "empty"), 0o755)
	os.WriteFile(filepath.Join(album, "one.sh"), []byte("#!/bin/sh"), 0o755)
	os.Symlink("/etc/passwd", filepath.Join(album, "leads out"))
	must(l.client.Add(ctx, AddRequest{Path: path, Note: "a note", Mirrors: []string{"https://mirror.example/talk"}}, none))(t)
	must(l.client.Add(ctx, AddRequest{Path: album, Watch: true, Scope: share.Scope{}, Exclude: []string{"*.tmp"}}, none))(t)
	listed(t, "shares", l.client.Shares(ctx))
	listed(t, "entries", l.client.Entries(ctx, EntriesRequest{What: "album"}))
	must(l.client.Verify(ctx, VerifyRequest{}, none))(t)
	os.WriteFile(filepath.Join(l.ann.dir, "gone.txt"), []byte("gone"), 0o644)
	must(l.client.Add(ctx, AddRequest{Path: filepath.Join(l.ann.dir, "gone.txt")}, none))(t)
	many := must(l.client.AddMany(ctx, AddManyRequest{Paths: []string{path, filepath.Join(l.ann.dir, "nothing"), album}}, func(api.Event, bool) {}, nil))(t)
	if many.Count != 2 || many.Failed != 1 {
		t.Errorf("added many: %+v", many)
	}
	if err := l.client.Remove(ctx, RemoveRequest{What: "gone.txt"}, none); err != nil {
		t.Error(err)
	}
	var linked Linked
	if err := l.client.Fetch(ctx, pathLink+"?what=album", &linked); err != nil || linked.Link == "" {
		t.Errorf("link: %+v, %v", linked, err)
	}
	l.ask(l.client.HTTP, "GET", pathQR+"?text="+url.QueryEscape(linked.Link), 200, "")
	l.ask(l.client.HTTP, "GET", pathQR, 400, "")
	l.ask(l.client.HTTP, "POST", pathAudience, 200, string(must(json.Marshal(AudienceRequest{Path: album}))(t)))
	l.ask(l.client.HTTP, "POST", pathLastAudience, 200, `{"choice":"people"}`)
	l.ask(l.client.HTTP, "GET", pathLastAudience, 200, "")
	l.ask(l.client.HTTP, "POST", folder.PathAlike, 200, `{"things":[{"name":"a.txt","size":1}]}`)
	l.ask(l.client.HTTP, "POST", folder.PathCompare, 200, `{"name":"a.txt","files":[{"size":1}]}a`, "Content-Type", api.ContentTypeBytes)
	l.ask(l.client.HTTP, "POST", folder.PathUploads+"?name=dropped.txt", 200, "dropped", "Content-Type", api.ContentTypeBytes)
	l.ask(l.client.HTTP, "POST", folder.PathUploads+"?path=trip/a.txt&batch=7&job=8&title=trip", 200, "dropped", "Content-Type", api.ContentTypeBytes)
	l.ask(l.client.HTTP, "DELETE", folder.PathUploadJobs, 200, `{"job":"8"}`)
	l.ask(l.client.HTTP, "POST", folder.PathUploadJobs+"/collect", 200, `{}`)
	l.ask(l.client.HTTP, "DELETE", folder.PathUploads, 200, `{"batch":"7"}`)
	l.ask(l.client.HTTP, "DELETE", folder.PathUploads, 404, `{"batch":"7"}`)
	l.ask(l.client.HTTP, "POST", folder.PathUploads+"?path=trip/b.txt&batch=7&continues=true", 404, "dropped", "Content-Type", api.ContentTypeBytes)
	if _, err := os.Stat(filepath.Join(l.ann.dir, "folder", "trip")); err == nil {
		t.Error("what has come of a directory that was given up is there still")
	}
	l.ask(l.client.HTTP, "POST", folder.PathUploads+"?name=..", 400, "dropped", "Content-Type", api.ContentTypeBytes)
	l.ask(l.client.HTTP, "GET", pathOpenAPI, 200, "")
}

func (l *live) neighbors(t *testing.T) {
	meet(t, l.ann)
	l.bob.add(t, "neighbor's.txt", []byte("of a neighbor"))
	listed(t, "neighbors", l.client.Neighbors(t.Context(), ProbeRequest{}))
	listed(t, "probe", l.client.Neighbors(t.Context(), ProbeRequest{Range: "127.0.0.0/30"}))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	for n, err := range l.client.Neighbors(ctx, ProbeRequest{Watch: true}) {
		if err != nil || n.State != NeighborJoined {
			t.Errorf("watch: %+v, %v", n, err)
		}
		break
	}
	listed(t, "doctor", l.client.Examine(t.Context()))
	listed(t, "peers", l.client.Peers(t.Context()))
	hits := listed(t, "find", l.client.Find(t.Context(), FindRequest{Query: []string{"neighbor's"}, Explain: true}, func(api.Event) {}))
	if hits[0].Name != "neighbor's.txt" {
		t.Errorf("found %+v", hits)
	}
}

func (l *live) moving(t *testing.T) {
	ctx := t.Context()
	film := l.bob.add(t, "film.mp4", seeded(9*content.GroupSize, "film"))
	var out bytes.Buffer
	req := jobs.GetRequest{What: film.ID.String(), Dir: t.TempDir(), Explain: true, NoServe: true}
	must(l.client.Get(ctx, req, nil, func(api.Event) {}))(t)
	must(l.client.Get(ctx, req, nil, func(api.Event) {}))(t) // the file exists already
	must(l.client.Get(ctx, jobs.GetRequest{What: "film.mp4", Stream: true, Explain: true}, &out, func(api.Event) {}))(t)
	l.ask(l.client.HTTP, "POST", pathIPFS, 200, "{}")
	must(l.client.ReachQuestions(ctx, "", false))(t)
	for _, q := range must(l.client.ReachQuestions(ctx, share.ExtendAnywhere, true))(t) {
		must(l.client.AnswerReachQuestion(ctx, q, false))(t)
	}
	l.ask(l.client.HTTP, "POST", pathReplace, 200, `{"service":"serving"}`)
	rate := int64(share.LimitMin)
	must(l.client.Limits(ctx, LimitsRequest{MaxDown: &rate}))(t)
	slow := l.bob.add(t, "slow.mp4", seeded(9*content.GroupSize, "slow"))
	accepted := must(l.client.GetDetached(ctx, jobs.GetRequest{What: slow.ID.String(), Dir: t.TempDir()}))(t)
	listed(t, "transfers", l.client.Transfers(ctx))
	for _, op := range []string{"pause", "resume", "cancel"} {
		must(l.client.ChangeTransfer(ctx, op, jobs.TransferRequest{ID: accepted.ID}))(t)
	}
	rate = 0
	must(l.client.Limits(ctx, LimitsRequest{MaxDown: &rate}))(t)
	lost := content.Root([]byte("nobody has this")).String()
	failing := must(l.client.GetDetached(ctx, jobs.GetRequest{What: lost, Dir: t.TempDir()}))(t)
	for { // until it is listed as failed, with its error
		all := listed(t, "transfers", l.client.Transfers(ctx))
		if i := slices.IndexFunc(all, func(x jobs.Transfer) bool { return x.ID == failing.ID && x.State == jobs.TransferFailed }); i >= 0 {
			if all[i].Error == nil {
				t.Error("a transfer failed without an error")
			}
			break
		}
	}
	listed(t, "activity", l.client.Activity(ctx, 0))
	must(l.client.ClearActivity(ctx))(t)
	must(l.client.Collect(ctx, CollectRequest{}))(t)
}

func (l *live) following(t *testing.T) {
	album := filepath.Join(l.bob.dir, "trip")
	if err := errors.Join(os.Mkdir(album, 0o755), os.WriteFile(filepath.Join(album, "a.txt"), []byte("a"), 0o644)); err != nil {
		t.Fatal(err)
	}
	must(l.his.Add(t.Context(), AddRequest{Path: album}, func(api.Event) {}))(t)
	dir := filepath.Join(l.ann.dir, "trip")
	what := l.bob.node.ID().String() + "/trip"
	if f := must(l.client.Follow(t.Context(), FollowRequest{What: what, Dir: dir}, func(api.Event) {}))(t); f.State != share.FollowCurrent || f.Files != 1 {
		t.Errorf("the followed directory is %+v", f)
	}
	listed(t, "followed", l.client.Followed(t.Context()))
	_, err := l.client.Follow(t.Context(), FollowRequest{Dir: dir, Accept: true}, func(api.Event) {})
	checkError(t, err, &fault.Error{Code: fault.Refused})
	l.ask(l.client.HTTP, "POST", pathFollow, 400, `{"what":"x/y","dir":"relative"}`)
	l.ask(l.client.HTTP, "DELETE", pathFollow, 404, `{"dir":"/nothing"}`)
	must(l.client.Unfollow(t.Context(), dir))(t)
}

// followingInFolder follows a directory without naming one here. It must get a new one, although the name is taken.
func (l *live) followingInFolder(t *testing.T) {
	ctx := t.Context()
	none := func(api.Event) {}
	papers := filepath.Join(l.bob.dir, "papers")
	taken := filepath.Join(l.ann.dir, "folder", "papers")
	if err := errors.Join(os.Mkdir(papers, 0o755), os.WriteFile(filepath.Join(papers, "a.txt"), []byte("a"), 0o644), os.MkdirAll(taken, 0o755)); err != nil {
		t.Fatal(err)
	}
	must(l.his.Add(ctx, AddRequest{Path: papers}, none))(t)
	what := l.bob.node.ID().String() + "/papers"
	if f := must(l.client.Follow(ctx, FollowRequest{What: what}, none))(t); f.Dir != taken+" (2)" || f.State != share.FollowCurrent || f.Files != 1 {
		t.Errorf("followed: %+v, want a new directory with one file", f)
	}
	if f := must(l.client.Follow(ctx, FollowRequest{What: what, Detached: true}, none))(t); f.Dir != taken+" (2)" {
		t.Errorf("followed in the background: %+v", f)
	}
	for _, f := range listed(t, "followed", l.client.Followed(ctx)) {
		must(l.client.Unfollow(ctx, f.Dir))(t)
	}
	_, err := l.client.Follow(ctx, FollowRequest{What: l.ann.node.ID().String() + "/album"}, none)
	checkError(t, err, &fault.Error{Code: fault.Refused})
	if _, err := os.Stat(filepath.Join(l.ann.dir, "folder", "album")); err == nil {
		t.Error("a directory is left of a request that was refused")
	}
}

func (l *live) groups(t *testing.T) {
	ctx := t.Context()
	do := func(op string, req groups.GroupRequest) *groups.GroupDone {
		t.Helper()
		return must(l.client.ChangeGroup(ctx, op, req))(t)
	}
	do("create", groups.GroupRequest{Group: "office", Capacity: 64 << 20})
	if d := do("invite", groups.GroupRequest{}); d.Role != "voter" || time.Until(d.Expires) < groups.InvitationLife-time.Minute {
		t.Errorf("an invitation without options: %+v, want one for a day", d)
	}
	invited := do("invite", groups.GroupRequest{Role: "reader", TTL: 60})
	must(l.his.ChangeGroup(ctx, "join", groups.GroupRequest{Token: invited.Token, Group: "office", NoStore: true}))(t)
	mine := filepath.Join(l.bob.dir, "not to be pinned.txt")
	if err := os.WriteFile(mine, []byte("mine"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := l.his.Pin(ctx, groups.PinRequest{What: mine}, func(api.Event) {})
	checkError(t, err, &fault.Error{Code: fault.Refused})
	if here, _ := l.bob.lib.Lookup(mine); err == nil || len(here) > 0 {
		t.Errorf("after a pin that a reader may not make (%v) the file is shared: %+v", err, here)
	}
	do("grant", groups.GroupRequest{Peer: l.bob.node.ID(), Role: "writer"})
	do("revoke", groups.GroupRequest{Peer: l.bob.node.ID(), Role: "writer"})
	do("grant", groups.GroupRequest{Everyone: true, Role: "reader"})
	do("set", groups.GroupRequest{Grace: 600})
	do("link", groups.GroupRequest{})
	do("backup", groups.GroupRequest{File: filepath.Join(t.TempDir(), "office.backup")})
	listed(t, "groups", l.client.Groups(ctx, ""))
	listed(t, "members", l.client.GroupMembers(ctx, url.Values{}))
	listed(t, "members", l.client.GroupMembers(ctx, url.Values{"stale": {"true"}}))
	listed(t, "log", l.client.GroupLog(ctx, url.Values{"limit": {"100"}}))
	must(l.client.PlanGroup(ctx, groups.PlanRequest{Op: "remove", Peer: l.bob.node.ID()}))(t)
	if survey, err := l.client.Survey(ctx, "office"); err != nil || len(survey.Members) == 0 {
		t.Errorf("survey: %+v, %v", survey, err)
	}
}

func (l *live) pins(t *testing.T) {
	ctx := t.Context()
	done := must(l.client.Pin(ctx, groups.PinRequest{What: "album", Replicas: 1, Wait: true}, func(api.Event) {}))(t)
	must(l.client.Pin(ctx, groups.PinRequest{What: "talk <b>.txt", Replicas: coord.ReplicasAll, Expires: time.Now().Add(time.Hour)}, func(api.Event) {}))(t)
	listed(t, "pins", l.client.Pins(ctx, url.Values{}))
	must(l.client.PinVersions(ctx, "", "album"))(t)
	listed(t, "pins", l.client.Pins(ctx, url.Values{"explain": {done.ID.String()}, "fresh": {"true"}}))
	must(l.client.Verify(ctx, VerifyRequest{}, func(api.Event) {}))(t)
	hits := listed(t, "find", l.client.Find(ctx, FindRequest{Query: []string{"album"}}, func(api.Event) {}))
	if !slices.Contains(hits[0].Where, "group office") {
		t.Errorf("found %+v, want the group's pin", hits)
	}

	album := filepath.Join(l.ann.dir, "album")
	must(l.client.SharedDirs(ctx, []string{album}))(t)
	must(l.client.Pin(ctx, groups.PinRequest{What: album, Path: album, Replace: true, Every: groups.EveryMin.Seconds()}, func(api.Event) {}))(t)
	must(l.client.EndRepeat(ctx, groups.EndRepeatRequest{Path: album}))(t)
	must(l.client.Unpin(ctx, groups.PinRequest{What: "album"}))(t)
}

func (l *live) names(t *testing.T) {
	ctx := t.Context()
	bob := l.bob.node.ID().String()
	for _, step := range []struct {
		op  string
		req NamesRequest
	}{
		{"trust", NamesRequest{Who: bob, Petname: "bob"}},
		{"trust", NamesRequest{Who: "bob", Name: "film.mp4"}},
		{"block", NamesRequest{What: content.Root([]byte("bad")).String()}},
	} {
		must(l.client.ChangeNames(ctx, step.op, step.req))(t)
	}
	listed(t, "names", l.client.Names(ctx))
	must(l.client.ChangeNames(ctx, "forget", NamesRequest{Name: "film.mp4"}))(t)
	must(l.client.ChangeNames(ctx, "unblock", NamesRequest{What: content.Root([]byte("bad")).String()}))(t)
	must(l.client.ChangeNames(ctx, "untrust", NamesRequest{Who: "bob"}))(t)
}

func (l *live) peer(t *testing.T) {
	if st := must(l.client.Status(t.Context()))(t); st.Shares == 0 {
		t.Errorf("status: %+v", st)
	}
	l.ask(l.client.HTTP, "GET", api.PathID, 200, "")
	listed(t, "settings", api.List[ConfigValue](t.Context(), l.client.Client, pathConfig))
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	if _, err := l.client.Stay(ctx, StayRequest{Activity: "testing"}, func(api.Event) { leave() }); !errors.Is(err, context.Canceled) {
		t.Errorf("Stay ends with %v, want it to last until the client leaves", err)
	}
}

func (l *live) browser(t *testing.T) {
	session := must(l.client.NewSession(t.Context()))(t)
	_, code, _ := strings.Cut(session.URL, "#")
	l.ask(&l.tcp, "POST", pathLogin, 200, "{}", "Authorization", "Code "+code)
	for path, body := range map[string]string{doors.PathOpen: `{"link":"p2pshare:x"}`, doors.PathTake: `{"code":"none"}`, doors.PathPresence: `{"page":"1","visible":true}`} {
		l.ask(&l.tcp, "POST", path, 200, body, "Authorization", "Bearer "+l.ann.server.Listeners.token)
	}
	l.ask(&l.tcp, "POST", pathLogout, 200, "{}", "Authorization", "Bearer "+l.ann.server.Listeners.token)
}

func (l *live) link(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var kinds []string
	req := links.ServeLinkRequest{What: "album", Address: "127.0.0.1", Receive: t.TempDir()}
	_, err := l.client.ServeLink(ctx, req, func(e api.Event) {
		kinds = append(kinds, e.Event())
		switch e := e.(type) {
		case *links.ServingLink:
			_, code, _ := strings.Cut(e.URL, "#")
			b := newBrowser(t, e)
			b.open(code)
			b.send("sent.txt", []byte("sent"))
		case *api.Received:
			served := listed(t, "links", api.List[links.ServingLink](ctx, l.client.Client, links.PathServeLink))
			l.ask(l.client.HTTP, "DELETE", links.PathServeLink, 200, `{"url":"`+served[0].URL+`"}`)
		}
	})
	if err != nil || !slices.Equal(kinds, []string{"warning", "serving", "received"}) { // the warning names the link that leads out
		t.Errorf("serve-link: %v, %v", kinds, err)
	}
}

func (l *live) offers(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	path := filepath.Join(l.ann.dir, "for bob.txt")
	os.WriteFile(path, []byte("for bob"), 0o644)
	var kinds []string
	_, err := l.client.Send(ctx, offers.SendRequest{Paths: []string{path}, Text: "hello"}, func(e api.Event) {
		if kind := e.Event(); kind != "progress" && kind != "opened" { // opened comes first if hashing takes long
			kinds = append(kinds, kind)
		}
		if e, ok := e.(*offers.Offered); ok {
			l.ask(l.client.HTTP, "POST", offers.PathOffers+"/uses", 200, `{"id":"`+e.ID+`","uses":1}`)
			l.ask(l.client.HTTP, "POST", jobs.PathActivity+"/remove", 200, `{"id":"1"}`)
			l.ask(l.client.HTTP, "POST", offers.PathOffers, 200, `{"id":"`+e.ID+`","address":"127.0.0.1"}`)
			wrong := jobs.ReceiveRequest{Code: e.Code[:4] + "-zoo-zoo-zoo", Dir: l.bob.dir}
			checkError(t, second(l.his.Receive(ctx, wrong, nil, func(api.Event) {})), &fault.Error{Code: fault.Refused})
			var out bytes.Buffer
			got := must(l.his.Receive(ctx, jobs.ReceiveRequest{Code: e.Code, Stream: true}, &out, func(api.Event) {}))(t)
			if got.Size != 7 || out.String() != "for bob" {
				t.Errorf("received %+v, %q", got, out.String())
			}
		}
	})
	if err != nil || !slices.Equal(kinds, []string{"offered", "try", "taking", "delivered"}) {
		t.Errorf("send tells %v, %v", kinds, err)
	}
	to := offers.SendRequest{Paths: []string{path}, To: l.bob.node.ID().String()}
	for _, op := range []string{"accept", "decline", "end"} {
		offered := must(l.client.SendDetached(ctx, to, func(api.Event) {}))(t)
		for o, err := range l.his.Inbox(ctx, true) {
			if err != nil {
				t.Fatal(err)
			}
			if o.ID == offered.ID {
				break
			}
		}
		if op == "end" {
			l.ask(l.his.HTTP, "GET", api.ObjectPrefix+offers.PathInbox+"/files?id="+offered.ID, 200, "")
			l.ask(l.his.HTTP, "GET", offers.PathInbox+"/files?id="+offered.ID, 200, "")
			l.ask(l.his.HTTP, "GET", api.ObjectPrefix+offers.PathInbox+"/room", 200, "")
			l.ask(l.his.HTTP, "GET", offers.PathInbox+"/room", 200, "")
			l.ask(l.his.HTTP, "GET", offers.PathInbox+"/file?path=for+bob.txt&id="+offered.ID, 200, "")
			must(l.client.EndOffer(ctx, offered.ID))(t)
			continue
		}
		must(l.his.ChangeInbox(ctx, op, offers.InboxRequest{ID: offered.ID}))(t)
	}
	listed(t, "offers", l.client.Offers(ctx))
	listed(t, "inbox", l.his.Inbox(ctx, false))
	for o, err := range l.his.Inbox(ctx, true) { // until the accepted offer is in the folder
		if err != nil || o.State == share.OfferDelivered {
			break
		}
	}
	if data, err := os.ReadFile(filepath.Join(l.bob.dir, "folder", "for bob.txt")); err != nil || string(data) != "for bob" {
		t.Errorf("in the folder is %q, %v", data, err)
	}
}

func (l *live) events(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	events, _ := follow(t, ctx, l.client)
	for _, kind := range []string{"hello", "transfers", "activity", "shares", "groups", "pins", "follow", "sync", "links", "offers", "inbox", "neighbor"} {
		again, _ := follow(t, ctx, l.client) // the events may come in any order
		again.next(kind, new(json.RawMessage))
	}
	events.next("hello", new(api.Hello))
}

// ends calls the operations that can be done only once.
func (l *live) ends(t *testing.T) {
	done, err := l.his.DrainGroup(t.Context(), groups.GroupRequest{Force: true}, func(*groups.Drained) {})
	if err != nil || done.Did != "left" {
		t.Errorf("leave: %+v, %v", done, err)
	}
}

// refused calls each operation with an invalid request.
func (l *live) refused(t *testing.T) {
	for path, methods := range described().Paths {
		path = strings.ReplaceAll(path, "{op}", "nonsense")
		for method := range methods {
			method = strings.ToUpper(method)
			if method == http.MethodGet {
				l.ask(&l.tcp, method, path, 401, "")
				continue
			}
			kind := "application/json"
			if (path == folder.PathUploads || path == folder.PathCompare) && method == http.MethodPost {
				kind = api.ContentTypeBytes
			}
			l.ask(l.client.HTTP, method, path, 400, `{"nonsense":1}`, "Content-Type", kind)
			l.ask(l.client.HTTP, method, path, 415, `{}`, "Content-Type", "text/plain")
		}
	}
	l.ask(&l.tcp, "POST", pathShares, http.StatusRequestEntityTooLarge, `{"path":"`+strings.Repeat("x", api.RequestMax)+`"}`, "Authorization", "Bearer "+l.ann.server.Listeners.token)
	for what, err := range map[string]error{
		"an unknown share":    l.client.Remove(t.Context(), RemoveRequest{What: "no such"}, func(api.Event) {}),
		"an unknown transfer": second(l.client.ChangeTransfer(t.Context(), "pause", jobs.TransferRequest{ID: "no such"})),
		"nobody's content":    second(l.client.Get(t.Context(), jobs.GetRequest{What: "no such", Dir: t.TempDir()}, nil, func(api.Event) {})),
	} {
		checkError(t, err, &fault.Error{Code: fault.NotFound})
		if err == nil {
			t.Errorf("%s: no error", what)
		}
	}
}

func second[T any](_ T, err error) error { return err }
