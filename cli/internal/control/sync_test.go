package control

import (
	"errors"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/findingtest"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/cli/internal/control/syncfiles"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
)

// syncing takes a folder through all requests of /sync.
func (l *live) syncing(t *testing.T) {
	ctx := t.Context()
	none := func(api.Event) {}
	notes := filepath.Join(l.bob.dir, "notes")
	if err := errors.Join(os.Mkdir(notes, 0o755), os.WriteFile(filepath.Join(notes, "a.txt"), []byte("a"), 0o644)); err != nil {
		t.Fatal(err)
	}
	begun := must(l.his.Sync(ctx, SyncRequest{Dir: notes, Expire: 600}, none))(t)
	if begun.Files != 1 || begun.Code == "" || begun.Reach != share.LinkNetwork || time.Until(begun.Expires) > 10*time.Minute {
		t.Fatalf("the new folder is %+v", begun)
	}
	_, own := l.his.Sync(ctx, SyncRequest{Code: begun.Code}, none)
	_, get := l.client.Receive(ctx, jobs.ReceiveRequest{Code: begun.Code, Dir: l.ann.dir}, nil, none)
	if fault.Of(own).Kind != "own_code" || fault.Of(get).Hint != "p2pshare sync "+begun.Code {
		t.Errorf("the code on its own device: %+v; for a download: %+v", fault.Of(own), fault.Of(get))
	}
	offer := must(l.his.SendDetached(ctx, offers.SendRequest{Text: "hello"}, none))(t)
	if _, err := l.client.Sync(ctx, SyncRequest{Code: offer.Code}, none); !strings.Contains(fault.Of(err).Hint, "p2pshare get CODE") {
		t.Errorf("the code of an offer: %+v", fault.Of(err))
	}
	if err := l.bob.lib.EndOffer(ctx, offer.ID); err != nil {
		t.Fatal(err)
	}

	joined := must(l.client.Sync(ctx, SyncRequest{Code: begun.Code}, none))(t)
	if filepath.Base(filepath.Dir(joined.Dir)) != "folder" || joined.State != share.FollowCurrent || joined.Files != 1 || len(joined.Devices) != 1 {
		t.Fatalf("the joined folder is %+v", joined)
	}
	events, _ := follow(t, ctx, l.client)
	if err := errors.Join(os.RemoveAll(filepath.Join(joined.Dir, ".p2pshare-old")), os.Remove(filepath.Join(joined.Dir, "a.txt"))); err != nil {
		t.Fatal(err)
	}
	var now Syncing
	for len(now.Dirs) == 0 || now.Dirs[0].ProblemKey != "sync.disk_missing" {
		events.next("sync", &now)
	}
	if d := listed(t, "synced", l.client.Synced(ctx))[0]; d.State != share.FollowAsking || d.ProblemValues["of"] != 1.0 {
		t.Errorf("the folder that asks is %+v", d)
	}
	if st := must(l.client.Status(ctx))(t); st.Synced != 1 || st.SyncedWaiting != 1 || len(st.SyncedProblems) != 1 || !st.SyncedProblems[0].IsSyncQuestion() {
		t.Errorf("the status has %d folders, and %d wait with %+v; want one that asks", st.Synced, st.SyncedWaiting, st.SyncedProblems)
	}
	if d := must(l.client.Sync(ctx, SyncRequest{Dir: joined.Dir, Answer: "restore"}, none))(t); d.Files != 1 {
		t.Errorf("the restored folder is %+v", d)
	}
	if _, err := l.his.Sync(ctx, SyncRequest{Dir: notes, Answer: "restore"}, none); err == nil || !strings.Contains(fault.Of(err).Hint, "--undo") {
		t.Errorf("restore without a question: %+v, want a hint at --undo", fault.Of(err))
	}
	l.changeSyncedFiles(t, joined.Dir)

	for _, body := range []string{`{}`, `{"dir":"relative"}`, `{"dir":"relative","code":"` + begun.Code + `"}`, `{"code":"nonsense"}`,
		`{"dir":"/a","answer":"maybe"}`, `{"dir":"/a","answer":"accept","remove":"bob"}`, `{"dir":"/a","expire_s":1e30}`} {
		l.ask(l.client.HTTP, "POST", pathSync, 400, body)
	}
	_, unknown := l.client.Sync(ctx, SyncRequest{Dir: joined.Dir, Remove: "nobody"}, none)
	_, home := l.client.Sync(ctx, SyncRequest{Dir: l.ann.home}, none)
	if fault.Of(unknown).Kind != "no_such_device" || fault.Of(home).Key != "data_directory" {
		t.Errorf("an unknown device: %+v; the data directory: %+v", fault.Of(unknown), fault.Of(home))
	}
	bob := l.bob.node.ID()
	if d := must(l.client.Sync(ctx, SyncRequest{Dir: joined.Dir, Remove: bob.String()}, none))(t); d.Removed.Peer != bob || len(d.Devices) != 0 {
		t.Errorf("after the removal the folder is %+v", d)
	}
	if former := listed(t, "synced", l.client.Synced(ctx))[0].Former; len(former) != 1 || former[0].Peer != bob {
		t.Errorf("the former devices are %+v, want bob", former)
	}
	if d := must(l.client.Sync(ctx, SyncRequest{Dir: joined.Dir, Dismiss: bob}, none))(t); len(d.Former) != 0 {
		t.Errorf("after the dismissal the former devices are %+v", d.Former)
	}
	must(l.client.StopSync(ctx, SyncRequest{Dir: joined.Dir}))(t)
	must(l.his.StopSync(ctx, SyncRequest{Dir: notes}))(t)
	if _, err := l.his.StopSync(ctx, SyncRequest{Dir: notes}); fault.Of(err).Kind != "not_synced" {
		t.Errorf("a second stop: %v", err)
	}
}

// changeSyncedFiles takes a folder with the file a.txt through the requests of package syncfiles.
func (l *live) changeSyncedFiles(t *testing.T, dir string) {
	ctx := t.Context()
	at := "?path=" + url.QueryEscape(dir)
	client := l.client.Client
	post := func(route string, req any) (*syncfiles.SyncOutcome, error) {
		return api.Run[*syncfiles.SyncOutcome](ctx, client, "POST", route, req, func(api.Event) {}, nil)
	}
	if o := must(post(syncfiles.PathFree, syncfiles.FreeRequest{Path: dir}))(t); o.Freed != 1 {
		t.Errorf("free: %+v", o)
	}
	var sole syncfiles.SoleFiles
	err := client.Fetch(ctx, syncfiles.PathSole+at+"&device="+l.bob.node.ID().String(), &sole)
	if e := listed(t, "entries", api.List[share.SyncEntry](ctx, client, syncfiles.PathEntries+at))[0]; e.Chosen != "none" || sole.Files != 1 {
		t.Errorf("the freed file is %+v, and bob alone has %d files (%v)", e, sole.Files, err)
	}
	if _, err := l.client.Sync(ctx, SyncRequest{Dir: dir, Remove: l.bob.node.ID().String()}, func(api.Event) {}); err == nil || fault.Of(err).Code != fault.Refused {
		t.Errorf("the removal of the device with the only copy: %v, want a refusal", err)
	}
	if o := must(post(syncfiles.PathFetch, syncfiles.FetchRequest{Path: dir}))(t); o.Files != 1 {
		t.Errorf("fetch: %+v", o)
	}

	rival := filepath.Join(dir, "a.sync-conflict-20261220-140200-ABCDEFG.txt")
	if err := os.WriteFile(rival, []byte("b\x1b[2J"), 0o644); err != nil {
		t.Fatal(err)
	}
	kept := must(post(syncfiles.PathKeep, syncfiles.KeepRequest{Path: rival, Choice: share.KeepThis}))(t)
	if step := listed(t, "steps", api.List[share.SyncStep](ctx, client, syncfiles.PathHistory+at))[0]; step.Number != kept.Step || step.Cause != "keep" {
		t.Errorf("the last step is %+v, want that of %+v", step, kept)
	}
	must(post(syncfiles.PathUndo, syncfiles.UndoRequest{Path: dir}))(t)
	c := listed(t, "conflicts", api.List[syncfiles.ComparedConflict](ctx, client, syncfiles.PathConflicts+at))[0]
	if len(c.Differences) != 1 || !slices.Equal(c.Differences[0].Lines[1:], []string{"-a", share.Escape("+b\x1b[2J")}) {
		t.Errorf("after the undo, the conflict is %+v", c)
	}

	for _, route := range []string{syncfiles.PathHistory, syncfiles.PathVersions, syncfiles.PathConflicts, syncfiles.PathEntries, syncfiles.PathSole} {
		l.ask(l.client.HTTP, "GET", api.ObjectPrefix+route+at, 200, "")
		l.ask(l.client.HTTP, "GET", route+at, 200, "", "Accept", "application/json")
	}

	paused := must(l.client.Sync(ctx, SyncRequest{Dir: dir, Pause: true, PauseFor: 3600}, func(api.Event) {}))(t)
	if _, err := post(syncfiles.PathUndo, syncfiles.UndoRequest{Path: dir}); !paused.Paused || err == nil || !strings.Contains(fault.Of(err).Hint, "--resume") {
		t.Errorf("an undo in %+v: %v, want how to resume", paused, err)
	}
	must(l.client.Sync(ctx, SyncRequest{Dir: dir, Resume: true}, func(api.Event) {}))(t)
	for route, body := range map[string]string{syncfiles.PathUndo: `{"path":"/a","step":-1}`, syncfiles.PathKeep: `{"path":"/a"}`,
		syncfiles.PathFetch: `{"path":"a"}`, syncfiles.PathFree: `{"path":"/a","older_s":1e30}`, pathSync: `{"dir":"/a","pause":true,"resume":true}`} {
		l.ask(l.client.HTTP, "POST", route, 400, body)
	}
}

func TestDoctorExaminesSyncedFolders(t *testing.T) {
	now := time.Now()
	absent := []share.SyncedDevice{{Name: "new"}, {Name: "nas", Seen: now.Add(-29 * 24 * time.Hour)}, {Name: "phone", Seen: now.Add(-200 * 24 * time.Hour)}}
	for _, c := range []struct {
		dir  SyncedDir
		want []string // a part of each finding
	}{
		{SyncedDir{Synced: share.Synced{State: share.FollowCurrent, Devices: absent[:2]}}, nil},
		{SyncedDir{Synced: share.Synced{State: share.FollowUpdating, Devices: absent, Copies: 2, AlsoSyncedBy: "Dropbox"}},
			[]string{"phone has not been here for 200 days", "conflict copies: 2", "Dropbox also syncs"}},
		{SyncedDir{Synced: share.Synced{State: share.FollowAsking}}, []string{"--restore DIR"}},
		{SyncedDir{Synced: share.Synced{State: share.FollowWaiting, Problem: "3 files must come from nas"}}, []string{"must come from nas"}},
		{SyncedDir{Synced: share.Synced{State: share.FollowWaiting, Devices: absent}, ProblemKey: "sync.not_running"}, []string{"p2pshare daemon"}},
		{SyncedDir{Synced: share.Synced{State: share.FollowAsking}, ProblemKey: "sync.restored"}, []string{"--accept DIR makes the other devices like the backup"}},
		{SyncedDir{Synced: share.Synced{State: share.FollowAsking}, ProblemKey: "sync.folder_vanished"}, []string{"p2pshare sync NEWPATH"}},
		{SyncedDir{Synced: share.Synced{State: share.FollowWaiting}, Kind: "no_space"}, []string{"free some space"}},
		{SyncedDir{Synced: share.Synced{State: share.FollowCurrent, Devices: []share.SyncedDevice{{Name: "ann", Online: true, Waits: true}, {Name: "nas", Online: true, Asks: true}}}},
			[]string{"ann has changes that wait", "nas asks"}},
		{SyncedDir{Synced: share.Synced{State: share.FollowCurrent, Problems: []share.Problem{{Path: "link", Why: "it is a link"}}, ProblemCount: 30,
			Kept: 2, Lost: 3, OldSize: 120 << 20, ScanEvery: 40}},
			[]string{"not synced: 30; link: it is a link", "kept in .p2pshare-old: 2", "no device has: 3", "old versions: 120 MiB", "checked every 40 s"}},
	} {
		got := examineSynced(&c.dir, now)
		if !slices.EqualFunc(got, c.want, func(f Finding, part string) bool { return strings.Contains(f.Message+f.Remedy, part) }) {
			t.Errorf("examineSynced(%+v) = %+v, want %q", c.dir, got, c.want)
		}
		for _, f := range got {
			if strings.HasPrefix(f.Key, "doctor.") {
				findingtest.CheckKey(t, f)
			}
		}
	}
}

func TestFindingsKnowAllQuestions(t *testing.T) {
	for key := range syncQuestions {
		if !(Finding{Key: key}).IsSyncQuestion() {
			t.Errorf("%s is not taken for a question", key)
		}
	}
}

func TestOnlyAServingPeerBeginsToSync(t *testing.T) {
	cfg := openOffline(t)
	req := SyncRequest{Dir: t.TempDir(), Detached: true}
	r := httptest.NewRequest("POST", pathSync, nil)

	for _, step := range []struct {
		service api.Service
		folders int
	}{{api.ServiceHome, 0}, {api.ServiceServing, 1}} {
		cfg.Service = step.service
		s := newSyncServer(cfg, newTestFolder(cfg), nil, newTestReachChecker(cfg))

		_, err := s.serveSyncRequest(r, req, api.NewStream(httptest.NewRecorder(), r, api.ContentTypeLines))
		if dirs := must(s.listSynced(r))(t); len(dirs) != step.folders {
			t.Errorf("service %v: %d folders are synced (%v), want %d", step.service, len(dirs), err, step.folders)
		}
	}
}
