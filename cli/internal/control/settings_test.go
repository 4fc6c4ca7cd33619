package control

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/access"
	"github.com/p2pshare/p2pshare/cli/internal/control/aliases"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/cli/internal/control/folder"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/control/localfiles"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/seal"
)

// desk stands in for the command that runs a peer. It records what the peer asks of it. Package cli tests the
// real one.
type desk struct{ calls chan string }

func (d desk) Read() (*Settings, error) { return &Settings{}, nil }

func (d desk) Save(SettingsRequest) error { return d.record("save") }

func (d desk) tryNetwork(_ context.Context, line string) (JoinAttempt, error) {
	return JoinAttempt{Silent: &fault.Error{Message: "no answer"}, Save: func() error { return d.record("join " + line) }}, nil
}

func (d desk) showFile(_ context.Context, path string) error { return d.record("show " + path) }

func (d desk) prepareStop(again bool, _ uint16) (func(), error) {
	return func() { d.record(fmt.Sprint("stop ", again)) }, nil
}

func (d desk) record(call string) error {
	d.calls <- call
	return nil
}

func (p *running) wantCall(t *testing.T, want string) {
	t.Helper()
	if got := <-p.desk.calls; got != want {
		t.Errorf("the peer asked for %q, want %q", got, want)
	}
}

// askAnn sends a request to ann's peer, and decodes the answer. A request with a body is a POST.
func askAnn[T any](l *live, path string, status int, body any) (answer T) {
	l.t.Helper()
	method := "GET"
	text := []byte(nil)
	if body != nil {
		method = "POST"
		text = must(json.Marshal(body))(l.t)
	}
	if err := json.Unmarshal(l.ask(l.client.HTTP, method, path, status, string(text)), &answer); err != nil {
		l.t.Errorf("%s: %v", path, err)
	}
	return answer
}

func (l *live) wantKind(t *testing.T, kind, path string, status int, body any) {
	t.Helper()
	if got := askAnn[struct{ Kind string }](l, path, status, body).Kind; got != kind {
		t.Errorf("%s %+v: an error of the kind %q, want %q", path, body, got, kind)
	}
}

func (l *live) settings(t *testing.T) {
	old := l.ann.server.folder.Path()
	other := filepath.Join(l.ann.dir, "new", "place")
	upload := func(query string) string {
		var done folder.Uploaded
		json.Unmarshal(l.ask(l.client.HTTP, "POST", folder.PathUploads+"?"+query, 200, "x", "Content-Type", api.ContentTypeBytes), &done)
		return done.Path
	}
	upload("path=begun/1&batch=b")
	l.wantKind(t, "relative_path", pathSettings, 400, SettingsRequest{Folder: new("here")})
	l.wantKind(t, "bad_folder", pathSettings, 403, SettingsRequest{Folder: new(filepath.Join(l.ann.home, "below"))})
	l.wantKind(t, "bad_folder", pathSettings, 403, SettingsRequest{Folder: new(filepath.Join(old, "begun", "1"))})
	tooLong := strings.Repeat("x", 300)
	for _, impossible := range []string{tooLong, filepath.Join("new", tooLong), "a\x00b", strings.Repeat("a/", 100_000)} {
		l.wantKind(t, "bad_folder", pathSettings, 403, SettingsRequest{Folder: new(filepath.Join(old, impossible))})
	}
	l.wantKind(t, "", pathSettings, 400, SettingsRequest{Language: new(`"><b`)})
	l.wantKind(t, "", pathSettings, 400, SettingsRequest{MaxUp: new(int64(1))})
	l.wantKind(t, "", pathSettings, 403, SettingsRequest{IPFS: new(true)}) // this peer has no DHT
	if len(l.ann.desk.calls) > 0 {
		t.Error("an invalid setting was saved")
	}
	askAnn[Settings](l, pathSettings, 200, SettingsRequest{Folder: &other, Language: new("fr"), MaxUp: new(int64(1 << 30))})
	l.ann.wantCall(t, "save")
	now := askAnn[Settings](l, pathSettings, 200, nil)
	if up, _ := l.ann.lib.Limits(); up != 1<<30 || now.Folder != other || now.Language != "fr" || !now.CanShow || !now.CanRestart {
		t.Errorf("the settings are %+v, and the limit is %d", now, up)
	}
	if alone, second := upload("name=a"), upload("path=begun/2&batch=b"); alone != filepath.Join(other, "a") || second != filepath.Join(old, "begun", "2") {
		t.Errorf("a new upload is at %s, and the rest of a running one at %s", alone, second)
	}
	pages := newWebInterface(testWeb, l.ann.server.Listeners, l.ann.server.Settings)
	if page := string(pages.insertLanguages([]byte("<html lang>"))); !strings.Contains(page, `data-language="fr"`) {
		t.Errorf("the page is %s", page)
	}
	if _, page, _ := l.ann.get(t, "GET", "/b3/00", "Sec-Fetch-Dest", "document", "Accept-Language", "de"); !strings.Contains(string(page), `lang="fr"`) {
		t.Errorf("the page of the gateway is not in French: %.200s", page)
	}
	askAnn[Settings](l, pathSettings, 200, SettingsRequest{Folder: &old, Language: new(""), MaxUp: new(int64(0))})
	l.ann.wantCall(t, "save")
	askAnn[NetworkSaved](l, pathNetwork, 200, JoinRequest{Line: "tried.example:4001", TryOnly: true})
	if saved := askAnn[NetworkSaved](l, pathNetwork, 200, JoinRequest{Line: "saved.example:4001"}); saved.Problem == nil {
		t.Error("the answer hides that the server is silent")
	}
	l.ann.wantCall(t, "join saved.example:4001")
	for path, call := range map[string]string{pathRestart: "stop true", pathQuit: "stop false"} {
		askAnn[struct{}](l, path, 200, StopRequest{})
		l.ann.wantCall(t, call)
	}
	if a := askAnn[Answers](l, pathAnswers, 200, nil); a.Nearby.Why != ReachNoNetwork || a.Elsewhere.Why != ReachNoDHT || a.Disk.Free <= 0 || a.Disk.Path != old {
		t.Errorf("a peer on loopback answers %+v", a)
	}
}

func (l *live) localFiles(t *testing.T) {
	dir := filepath.Dir(l.ann.home)
	for _, name := range []string{"b/x", "C/x", "a.txt", "page.html", ".secret", ".hidden/x"} {
		os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755)
		must(0, os.WriteFile(filepath.Join(dir, name), []byte("<b>"), 0o644))(t)
	}
	os.Symlink(l.ann.home, filepath.Join(dir, "way in")) // may fail on Windows
	os.Symlink(filepath.Join(l.ann.home, access.TokenName), filepath.Join(dir, "token"))
	at := func(path ...string) string { return "?path=" + url.QueryEscape(filepath.Join(path...)) }
	var names []string
	for after, pages := "", 0; pages == 0 || after != ""; pages++ {
		page := askAnn[FolderPage](l, pathFolders+at(dir)+"&files=true&limit=3&after="+url.QueryEscape(after), 200, nil)
		for _, e := range page.Entries {
			names = append(names, e.Name)
		}
		after = page.Next
		if len(page.Entries) > 3 || pages > 1 || page.Parent != filepath.Dir(dir) || page.Trail[len(page.Trail)-1].Path != dir {
			t.Fatalf("page %d is %+v", pages, page)
		}
	}
	if want := []string{"b", "C", "a.txt", "page.html"}; !slices.Equal(names, want) {
		t.Errorf("listed %q, want %q", names, want)
	}
	if page := askAnn[FolderPage](l, pathFolders+at(dir), 200, nil); len(page.Entries) != 2 {
		t.Errorf("without files: %+v", page.Entries)
	}
	if page, err := localfiles.ReadPage(httptest.NewRequest("GET", pathFolders+at(dir)+"&files=1", nil), nil, 2); err != nil || len(page.Entries) > 2 || !page.Partial {
		t.Errorf("a scan of at most two entries: %+v, %v", page, err)
	}
	l.wantKind(t, "relative_path", pathFolders+"?path=b", 400, nil)
	l.wantKind(t, "relative_path", pathFolders+"/elsewhere", 400, ElsewhereRequest{Path: "b"})
	askAnn[ElsewhereSaved](l, pathFolders+"/elsewhere", 200, ElsewhereRequest{Path: dir})
	if got := askAnn[FolderPage](l, pathFolders, 200, nil).Elsewhere; got != dir {
		t.Errorf("the last other folder is %q, want %q", got, dir)
	}
	l.wantKind(t, "", pathFolders+at(dir, "nothing"), 404, nil)
	l.wantKind(t, "data_directory", pathFolders+at(l.ann.home), 403, nil)
	l.wantKind(t, "data_directory", pathFile+at(l.ann.home, access.TokenName), 403, nil)
	if isLink, _ := os.Readlink(filepath.Join(dir, "token")); isLink != "" {
		l.wantKind(t, "data_directory", pathFile+at(dir, "token"), 403, nil)
	}
	if outside := filepath.Join(dir, ".hidden"); os.Symlink(outside, filepath.Join(l.ann.home, "moved")) == nil {
		l.wantKind(t, "data_directory", pathFile+at(l.ann.home, "moved", "x"), 403, nil)
	}
	if os.Link(filepath.Join(l.ann.home, access.TokenName), filepath.Join(dir, ".token")) == nil {
		l.wantKind(t, "data_directory", pathFile+at(dir, ".token"), 403, nil)
	}
	l.wantKind(t, "", pathFile+at(dir), 400, nil)
	l.ask(l.client.HTTP, "GET", pathFile+at(dir, "a.txt"), 200, "")
	answer, body, _ := l.ann.get(t, "GET", pathFile+at(dir, "page.html"))
	if h := answer.Header; string(body) != "<b>" || !strings.HasPrefix(h.Get("Content-Disposition"), "attachment") || !strings.HasPrefix(h.Get("Content-Security-Policy"), "sandbox;") {
		t.Errorf("a web page is served as %q with %v", body, h)
	}
	show := must(json.Marshal(ShowRequest{dir}))(t)
	l.ask(&l.tcp, "POST", pathShow, http.StatusForbidden, string(show), "Authorization", "Bearer "+l.ann.server.Listeners.token, "X-Forwarded-For", "192.0.2.7")
	askAnn[Shown](l, pathShow, 200, ShowRequest{filepath.Join(dir, "a.txt")})
	l.ann.wantCall(t, "show "+filepath.Join(dir, "a.txt"))
}

func (l *live) devices(t *testing.T) {
	ctx := t.Context()
	bob := l.bob.node.ID().String()
	var his Device
	must(0, l.his.Fetch(ctx, pathDevice, &his))(t)
	seen := askAnn[Device](l, pathDevice+"?peer="+bob+"&name=Bob's+PC", 200, nil)
	if !his.Self || seen.Self || len(his.Words) != 4 || !slices.Equal(his.Words, seen.Words) || seen.Suggested != "Bob's-PC" {
		t.Errorf("bob shows %+v, and ann %+v", his, seen)
	}
	shares := askAnn[DeviceShares](l, pathDevice+"/shares?peer="+bob, 200, nil)
	asked := must(l.ann.lib.SharesOf(ctx, l.bob.node.AddrInfo(), 100))(t)
	if len(shares.Shares) != asked.Total || shares.More {
		t.Errorf("bob's shares are %+v, want %+v", shares, asked)
	}
	l.wantKind(t, "no_such_peer", pathDevice+"/shares?peer=nobody", 400, nil)
	friends := share.Trust{Friends: []share.Friend{{Name: "bob"}, {Name: "bob-2"}}}
	for name, want := range map[string]share.Petname{"Bob": "Bob-3", "b\u043eb": "b\u043eb-3", "a@b.local": "a-b", "\u202e": "", "": "", bob: ""} {
		if got := aliases.SuggestPetname(friends, name); got != want {
			t.Errorf("the petname for %q is %q, want %q", name, got, want)
		}
	}
	stranger := must(share.ParsePeerID("12D3KooWDpJ7As7BWAwRMfu1VU2WCqNjvq387JEYKDBj4kx6nXTN"))(t).String()
	must(l.client.ChangeNames(ctx, "block", NamesRequest{What: stranger, Label: "eve-pc"}))(t)
	if !slices.ContainsFunc(listed(t, "names", l.client.Names(ctx)), func(e TrustEntry) bool { return e.Kind == "block" && e.Label == "eve-pc" }) {
		t.Error("the block has no name")
	}
	must(l.client.ChangeNames(ctx, "unblock", NamesRequest{What: stranger}))(t)
	if labels := newContactServer(l.ann.server.cfg, nil).readBlockLabels(); len(labels) > 0 {
		t.Errorf("names are kept after the block: %v", labels)
	}
}

// phrase seals a file as the web interface does.
func (l *live) phrase(t *testing.T) {
	ann, bob := listed(t, "groups", l.client.Groups(t.Context(), ""))[0], listed(t, "groups", l.his.Groups(t.Context(), ""))[0]
	if !ann.CanInvite || !ann.CanPin || bob.CanInvite || bob.CanPin {
		t.Errorf("the admin has %+v, and the reader %+v", ann, bob)
	}
	l.wantKind(t, "bad_phrase", groups.PathPhrase, 400, groups.PhraseRequest{Words: "not these"})
	made := askAnn[groups.RecoveryPhrase](l, groups.PathPhrase, 200, groups.PhraseRequest{})
	words := strings.Join(made.Words, " ")
	if len(made.Words) != seal.RecoveryWords || !strings.Contains(made.File, "words: "+words+"\ngroup: p2pshare-group-") {
		t.Errorf("the recovery file is %q", made.File)
	}
	if _, err := l.ann.sealed.Owner(); err == nil {
		t.Error("the phrase was stored before the user has confirmed it")
	}
	path := filepath.Join(l.ann.dir, "taxes.txt")
	must(0, os.WriteFile(path, []byte("taxes"), 0o600))(t)
	must(l.client.Pin(t.Context(), groups.PinRequest{What: path, Path: path, Replicas: 1, Sealed: &groups.SealRequest{Owner: &made.Owner}}, func(api.Event) {}))(t)
	again := askAnn[groups.RecoveryPhrase](l, groups.PathPhrase, 200, groups.PhraseRequest{Words: words})
	if stored := must(l.ann.sealed.Owner())(t); stored.Peer != again.Owner.Peer {
		t.Errorf("the words belong to %s, but %s was stored", again.Owner.Peer, stored.Peer)
	}

	l.wantKind(t, "bad_phrase", groups.PathPhraseRestore, 400, groups.RestoreRequest{Text: "not these", Dir: l.ann.dir})
	l.ask(&l.tcp, "POST", groups.PathPhraseRestore, 401, `{"text":"`+words+`","dir":"/"}`)
	for _, text := range []string{made.File, words} { // without a link, the peer's own group is asked
		done := askAnn[groups.Restored](l, groups.PathPhraseRestore, 200, groups.RestoreRequest{Text: text, Dir: l.ann.dir})
		if len(done.Failed) != 1 || done.Failed[0].Error.Message != ann.ID {
			t.Errorf("the restore reports %+v, want the group %s", done.Failed, ann.ID)
		}
	}
}

// failEachGroup stands for the second peer, which only a higher package can start. The tests in a browser use the real one.
func failEachGroup(_ context.Context, req groups.SealedRestore, _ func(api.Event)) (failed []groups.NotRestored, _ error) {
	for _, link := range req.Links {
		failed = append(failed, groups.NotRestored{Error: fault.Errorf(fault.NotFound, "%s", link.Group)})
	}
	return failed, nil
}

func TestAnswersRepeatTheFindings(t *testing.T) {
	for want, got := range map[string]ReachAnswer{
		"no switched_off":     newNearbyAnswer(finding.LANOff.Report(nil), 0),
		"no no_network":       newNearbyAnswer(finding.ListeningOnLoopback.Report(nil), 0),
		"no blocked":          newNearbyAnswer(finding.MulticastNotReceived.Report(nil), 0),
		"yes listening":       newNearbyAnswer(finding.Neighbors.Report(nil), 0),
		"yes seen":            newNearbyAnswer(finding.Neighbors.Report(nil), 2),
		"no switched_off far": newElsewhereAnswer(node.FarUnwanted, true),
		"unknown connecting":  newElsewhereAnswer(node.FarNoAnswer, true),
		"no no_answer":        newElsewhereAnswer(node.FarNoAnswer, false),
		"no no_route":         newElsewhereAnswer(node.FarNoRoute, false),
		"yes relay":           newElsewhereAnswer(node.FarRelay, true),
		"yes direct":          newElsewhereAnswer(node.FarDirect, true),
	} {
		if strings.TrimSuffix(want, " far") != string(got.State)+" "+string(got.Why) {
			t.Errorf("got %+v, want %s", got, want)
		}
	}
	for want, kind := range map[DiskState]finding.Kind{
		DiskUnknown: finding.DiskUnknown, DiskFull: finding.DownloadsDiskFull, DiskLow: finding.DownloadsDiskLow, DiskOK: finding.DiskFree,
	} {
		if got := newDiskState(kind.Report(nil)); got != want {
			t.Errorf("the disk is %s, want %s", got, want)
		}
	}
}

func TestPlacesHaveTheirTranslatedNames(t *testing.T) {
	home := t.TempDir()
	for _, name := range []string{".config", "Téléchargements", "Downloads", "Documents"} {
		must(0, os.Mkdir(filepath.Join(home, name), 0o755))(t)
	}
	must(0, os.WriteFile(filepath.Join(home, ".config", "user-dirs.dirs"), []byte("XDG_DOWNLOAD_DIR=\"$HOME/Téléchargements\"\nXDG_MUSIC_DIR=\"$HOME/\"\n"), 0o644))(t)
	got := localfiles.ListUsualDirsAndDrives(home, filepath.Join(home, "missing"))
	want := []localfiles.Place{{Kind: localfiles.PlaceHome, Name: filepath.Base(home), Path: home}, {Kind: localfiles.PlaceDocuments, Name: "Documents", Path: filepath.Join(home, "Documents")},
		{Kind: localfiles.PlaceDownloads, Name: "Téléchargements", Path: filepath.Join(home, "Téléchargements")}}
	if len(got) < 4 || !slices.Equal(got[:3], want) || got[3].Kind != localfiles.PlaceDrive {
		t.Errorf("the places are %v, want %v and drives", got, want)
	}
}

// watched checks that others see whether bob watches a directory.
func (l *live) watched(t *testing.T) {
	dir := filepath.Join(l.bob.dir, "living")
	must(0, os.Mkdir(dir, 0o755))(t)
	must(0, os.WriteFile(filepath.Join(dir, "a"), []byte("living"), 0o644))(t)
	for _, watch := range []bool{false, true, false} {
		must(l.bob.lib.Add(t.Context(), dir, share.AddOptions{Watch: watch}))(t)
		newest := listed(t, "neighbors", l.client.Neighbors(t.Context(), ProbeRequest{}))[0].First[0]
		hit := listed(t, "find", l.client.Find(t.Context(), FindRequest{Query: []string{"living"}}, func(api.Event) {}))[0]
		if newest.Watched == nil || hit.Watched == nil || *newest.Watched != watch || *hit.Watched != watch {
			t.Errorf("with watch = %t, a neighbor sees %+v and finds %+v", watch, newest, hit)
		}
	}
}

func newTestSettings(cfg Config) *SettingsServer {
	connections := newConnectionServer(cfg, time.Now())
	return newSettingsServer(cfg, newTestFolder(cfg), new(atomic.Bool), connections, newStays(cfg, newTasks(cfg)))
}

// fullDisk is a store that can't save.
type fullDisk struct{ desk }

func (fullDisk) Save(SettingsRequest) error { return errors.New("the disk is full") }

func TestSettingsApplyOnlyAfterTheyWereSaved(t *testing.T) {
	cfg := openOffline(t)
	cfg.Alias = "old"
	r := httptest.NewRequest("POST", pathSettings, nil)

	for _, c := range []struct {
		store           SettingsStore
		alias, language string
	}{
		{fullDisk{}, "old", ""},
		{desk{make(chan string, 1)}, "new", "fr"},
	} {
		cfg.Settings = c.store
		s := newTestSettings(cfg)

		_, err := s.changeSettings(r, SettingsRequest{Alias: new("new"), Language: new("fr")})
		if s.readAlias() != c.alias || s.Language() != c.language {
			t.Errorf("%T: got %q and %q (%v), want %q and %q", c.store, s.readAlias(), s.Language(), err, c.alias, c.language)
		}
	}
}
