package coord_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

func TestProgramPinsHiddenFilesAndKeepsThemPrivate(t *testing.T) {
	t.Parallel()
	nas, ann := startOffice(t)
	ann.must(os.WriteFile(filepath.Join(ann.docs, ".env"), []byte("key"), 0o600))
	ann.must(os.Mkdir(filepath.Join(ann.docs, ".p2pshare-old"), 0o700)) // the program's own, which no warning names

	pinned, err := ann.pinLetter("draft", false)
	if err != nil || len(pinned.Omitted) > 0 {
		t.Fatalf("the pin lacks %q: %v", pinned.Omitted, err)
	}

	if err := nas.office.SetOpen(t.Context(), true); !errors.Is(err, share.ErrRefused) {
		t.Fatalf("SetOpen = %v", err)
	}
	nas.must(nas.office.ForceOpen(t.Context()))

	pinned, err = ann.pinLetter("the final text", true)
	if err != nil || len(pinned.Omitted) != 1 {
		t.Fatalf("the version in the open group lacks %q: %v", pinned.Omitted, err)
	}
}

func TestNameOfAnEarlierReleaseKeepsItsChoiceOfHiddenFiles(t *testing.T) {
	t.Parallel()
	_, ann := startOffice(t)
	first, err := ann.pinLetter("draft", false)
	ann.must(err)

	// Release 0.7.0 stores only the attributes.
	b, _, err := ann.office.Resolve(t.Context(), "docs", coord.ReadOptions{})
	ann.must(err)
	pins, _, err := ann.office.PinsOf(t.Context(), []content.ID{b.ID}, coord.ReadOptions{}, false)
	ann.must(err)
	old := share.Original{Attrs: pins[0].Source.OriginalOf("docs").Attrs}
	index, err := ann.office.Pin(t.Context(), coord.PinOptions{Name: "docs", ID: b.ID, Kind: b.Kind, Size: b.Size, Replicas: 1, Expect: coord.ExpectAny, Original: old})
	ann.must(err)

	again, err := ann.office.PinPath(t.Context(), ann.docs, coord.PinPathOptions{Replace: true})
	if err != nil || again.Index != index {
		t.Fatalf("the unchanged folder has the log index %d, want %d: %v", again.Index, index, err)
	}

	ann.must(os.WriteFile(filepath.Join(ann.docs, ".env"), []byte("key"), 0o600))
	again, err = ann.office.PinPath(t.Context(), ann.docs, coord.PinPathOptions{Replace: true})
	if err != nil || again.ID != first.ID || again.HiddenNote == "" {
		t.Fatalf("the pin with a new hidden file = %+v, %v", again, err)
	}
}
