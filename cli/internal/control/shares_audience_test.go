package control

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/folder"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/share"
)

// postAndDecode returns the last line of the answer to a request.
func postAndDecode[T any](t *testing.T, p *running, path string, req any) (last T, _ error) {
	t.Helper()
	for line, err := range api.ListOf[T](t.Context(), connect(t, p.home).Client, http.MethodPost, path, req) {
		if err != nil {
			return last, err
		}
		last = line
	}
	return last, nil
}

func writeText(t *testing.T, path, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
		t.Fatal(err)
	}
}

func TestAudienceChangesNothingElse(t *testing.T) {
	t.Parallel()
	ann := startRunning(t)
	dir := filepath.Join(t.TempDir(), "report")
	memo := filepath.Join(t.TempDir(), "memo.txt")
	writeText(t, filepath.Join(dir, "a.txt"), "final")
	writeText(t, memo, "final memo")
	options := share.AddOptions{Note: "for the board", Term: share.Term{Until: time.Now().Add(time.Hour)}}

	for path, later := range map[string]string{dir: filepath.Join(dir, "notes.txt"), memo: memo} {
		was := must(ann.lib.Add(t.Context(), path, options))(t)
		writeText(t, later, "salaries")
		must(postAndDecode[AudienceChanged](t, ann, pathAudience, AudienceRequest{Path: path, Scope: share.Scope{LANOnly: true}}))(t)

		now, _ := ann.lib.FindShareAt(path)
		if !now.Scope.LANOnly || now.ID != was.ID || now.Note != was.Note || !now.Term.Until.Equal(was.Term.Until) {
			t.Errorf("the share is %+v, and was %+v", now, was)
		}
	}

	again := must(connect(t, ann.home).Add(t.Context(), AddRequest{Path: dir, Continues: dir, SameOptions: true, DropRestrictions: true}, func(api.Event) {}))(t)
	if !again.Scope.LANOnly || again.Files != 2 || again.Until.IsZero() {
		t.Errorf("shared again with the same options: %+v", again)
	}
}

func TestWiderAudienceLacksRestrictedEntries(t *testing.T) {
	t.Parallel()
	ann, bob := startRunning(t), startRunning(t)
	dir := filepath.Join(t.TempDir(), "papers")
	for _, name := range []string{"menu.txt", "tax.txt", "bank/a.txt", "bank/b.txt"} {
		writeText(t, filepath.Join(dir, name), name)
	}
	for _, name := range []string{"", "tax.txt", "bank"} {
		must(ann.lib.Add(t.Context(), filepath.Join(dir, name), share.AddOptions{Scope: share.Scope{To: bob.node.ID()}}))(t)
	}

	must(postAndDecode[AudienceChanged](t, ann, pathAudience, AudienceRequest{Path: dir}))(t)
	now, _ := ann.lib.FindShareAt(dir)
	if got := listPathsOf(t, ann, now); !slices.Equal(got, []string{"menu.txt"}) || !now.Scope.Public() || now.ProblemCount != 2 {
		t.Errorf("the folder has %q, and is %+v", got, now)
	}

	menu := filepath.Join(dir, "menu.txt")
	must(ann.lib.Add(t.Context(), menu, share.AddOptions{}))(t)
	must(postAndDecode[AudienceChanged](t, ann, pathAudience, AudienceRequest{Path: menu, Scope: share.Scope{To: bob.node.ID()}}))(t)
	now, _ = ann.lib.FindShareAt(dir)
	if got := listPathsOf(t, ann, now); len(got) > 0 {
		t.Errorf("after its file was narrowed, the folder has %q", got)
	}
}

func listPathsOf(t *testing.T, p *running, dir share.Share) (paths []string) {
	t.Helper()
	for e, err := range p.lib.Entries(t.Context(), share.What{ID: dir.ID}, share.FindOptions{}) {
		if err != nil {
			t.Fatal(err)
		}
		paths = append(paths, string(e.Path))
	}
	return paths
}

func TestDownloadKeepsTheAudienceOfItsPublisher(t *testing.T) {
	t.Parallel()
	ann := startRunning(t)
	bob := startRunning(t, ann)
	novel := ann.add(t, "novel.pdf", []byte("novel"))
	client := connect(t, bob.home)
	got := must(client.Get(t.Context(), jobs.GetRequest{What: ann.lib.Link(novel).String(), Dir: t.TempDir()}, nil, func(api.Event) {}))(t)

	if _, err := postAndDecode[AudienceChanged](t, bob, pathAudience, AudienceRequest{Path: got.Path}); err == nil {
		t.Error("the audience of a download was changed")
	}
	rows := listed(t, "shares", client.Shares(t.Context()))
	if len(rows) != 1 || rows[0].Own || !rows[0].Download {
		t.Errorf("the rows are %+v", rows)
	}
}

func TestLastAudienceKeepsTheStricterChoiceOfABrowser(t *testing.T) {
	t.Parallel()
	ann := startRunning(t)
	for _, step := range []struct {
		req  LastAudienceRequest
		want string
	}{
		{LastAudienceRequest{"everybody", true}, "by_link"},
		{LastAudienceRequest{"lan_only", true}, "lan_only"},
		{LastAudienceRequest{"people", true}, "people"},
		{LastAudienceRequest{"by_link", true}, "people"},
		{LastAudienceRequest{"everybody", false}, "everybody"},
	} {
		answer := must(postAndDecode[LastAudience](t, ann, pathLastAudience, step.req))(t)
		if stored := must(newLastAudienceServer(ann.home).getLastAudience(nil))(t); answer.Choice != step.want || stored.Choice != step.want {
			t.Errorf("after %+v: answered %q, stored %q, want %q", step.req, answer.Choice, stored.Choice, step.want)
		}
	}
}

func TestUploadIsSharedAlreadyOnlyWithTheSameBytes(t *testing.T) {
	t.Parallel()
	ann := startRunning(t)
	film := seeded(600_000, "film")
	single := ann.add(t, "film.mp4", film)
	trip := filepath.Join(t.TempDir(), "trip")
	writeText(t, filepath.Join(trip, "a.txt"), "one")
	writeText(t, filepath.Join(trip, "day", "empty.txt"), "")
	must(ann.lib.Add(t.Context(), trip, share.AddOptions{}))(t)

	things := []folder.Chosen{{Name: "trip", Size: 4}, {Name: "trip", Size: 3}, {Name: "other", Size: 3}}
	if alike := must(postAndDecode[folder.Alike](t, ann, folder.PathAlike, folder.AlikeRequest{Things: things}))(t); !slices.Equal(alike.Indexes, []int{1}) {
		t.Errorf("alike are %v", alike.Indexes)
	}

	const ofFilm = `{"name":"film.mp4","files":[{"size":600000}]}`
	const ofTrip = `{"name":"trip","files":[{"path":"day/empty.txt","size":0},{"path":%q,"size":3}]}%s`
	for body, want := range map[string]string{
		ofFilm + string(film):                     single.Path,
		ofFilm + string(seeded(600_000, "other")): "",
		fmt.Sprintf(ofTrip, "a.txt", "one"):       trip,
		fmt.Sprintf(ofTrip, "a.txt", "two"):       "",
		fmt.Sprintf(ofTrip, "b.txt", "one"):       "",
	} {
		answer := must(connect(t, ann.home).HTTP.Post("http://p2pshare"+folder.PathCompare, api.ContentTypeBytes, strings.NewReader(body)))(t)
		text := must(io.ReadAll(answer.Body))(t)
		answer.Body.Close()

		var got folder.Compared
		if err := json.Unmarshal(text, &got); err != nil || answer.StatusCode != http.StatusOK || got.SharedAs != want {
			t.Errorf("%.90q: %s, want %q", body, text, want)
		}
	}
}
