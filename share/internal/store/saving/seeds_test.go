package saving

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
)

// Symbolic links must not lead out of a seed directory, neither in the middle nor at the end of a path, and
// also if they are created after indexing.
func TestSeedsStayInTheirDirectory(t *testing.T) {
	top := t.TempDir()
	dir := filepath.Join(top, "seeds")
	write := func(name, text string) {
		t.Helper()
		path := filepath.Join(top, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	link := func(to, name string) {
		t.Helper()
		if err := os.Symlink(to, filepath.Join(top, filepath.FromSlash(name))); err != nil {
			t.Skip(err)
		}
	}
	write("outside/film.mp4", "secret")
	write("seeds/true/film.mp4", "inside")
	write("seeds/later/deep/song.mp3", "a song")
	link(filepath.Join(top, "outside"), "seeds/out")
	link("../outside", "seeds/relative")
	link(filepath.Join(top, "outside", "film.mp4"), "seeds/single.mp4")
	link("true", "seeds/in")
	link("seeds", "linked")

	for _, given := range []string{dir, filepath.Join(top, "linked")} { // the user may specify a link to a directory
		s := NewSeeds([]string{given})
		defer s.Close()
		if err := s.Open(); err != nil {
			t.Fatal(err)
		}
		for at, want := range map[names.Path]string{
			"true/film.mp4": "inside", "in/film.mp4": "inside",
			// These paths do not exist, so a file with the same name or size is returned.
			"out/film.mp4": "inside", "relative/film.mp4": "inside", "single.mp4": "inside", "../outside/film.mp4": "inside",
		} {
			found, err := s.similarFiles(t.Context(), at, int64(len(want)))
			if err != nil || len(found) == 0 {
				t.Fatalf("like(%s) = %v, %v, want a file", at, found, err)
			}
			for _, seed := range found {
				f, _, err := seed.open()
				if err != nil {
					t.Errorf("like(%s): %v", at, err)
					continue
				}
				got, err := io.ReadAll(f)
				f.Close()
				if err != nil || (string(got) != want && string(got) != "a song") {
					t.Errorf("like(%s) found %q, %v, want %q", at, got, err, want)
				}
			}
		}
		if _, ok, err := s.findByID(t.Context(), content.Root([]byte("secret")), 6); ok || err != nil {
			t.Errorf("a file outside is a seed: %v, %v", ok, err)
		}
	}

	s := NewSeeds([]string{dir})
	defer s.Close()
	if err := s.Open(); err != nil {
		t.Fatal(err)
	}
	id := content.Root([]byte("a song"))
	seed, ok, err := s.findByID(t.Context(), id, 6)
	if !ok || err != nil {
		t.Fatalf("whole = %v, %v, want the song", ok, err)
	}
	if err := os.RemoveAll(filepath.Join(dir, "later")); err != nil {
		t.Fatal(err)
	}
	write("elsewhere/deep/song.mp3", "a song")
	link(filepath.Join(top, "elsewhere"), "seeds/later")
	if f, _, err := seed.open(); err == nil {
		f.Close()
		t.Error("a directory that became a link out of the seeds was followed")
	}
	if s.readSmallFile(t.Context(), id, 6, new([content.GroupSize]byte)) {
		t.Error("a seed was read that lies outside by now")
	}
}
