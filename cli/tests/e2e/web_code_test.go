package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// The search for a code with a wrong number takes long. The page must soon ask whether the number is right,
// and must then immediately accept the corrected code.
func TestPageCorrectsACode(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser and some seconds")
	b := lab.StartChromium(t)
	flags, _ := lab.LANFlags(t)
	here, ann := lab.NewPeer(t, flags...), lab.NewPeer(t, flags...)
	folder := filepath.Join(here.Dir, "p2pshare")
	here.Serve(t, "daemon", "--folder", folder)
	ann.Serve(t, "daemon", "--alias", "Ann's laptop")
	photo := filepath.Join(ann.Dir, "photo.jpg")
	lab.WriteRandom(t, photo, 1000, "photo")
	_, offered := ann.StartSend(t, photo)
	code := offered.Text("code")
	setScreen(b, 1280, 720, false, "light")
	openWeb(t, b, here)
	b.Await("Ann", `document.getElementById('neighbors').textContent === '1'`)

	// Three code words that no list has are searched for only after a click.
	searchOnWeb(b, "guitar river lamp")
	b.Await("the offer to search", `document.querySelector('#find-state button')?.textContent === 'It is no code: search'`)
	b.Run(`document.querySelector('#find-state button').click()`)
	b.Await("the end of the search", `document.getElementById('find-state').textContent.startsWith('Nothing was found.')`)

	for words, name := range map[string]string{"48213": "Invoice 48213.pdf", "10:30": "Meeting 10.30.txt", "photos": "HolidayPhotos.zip"} {
		lab.WriteRandom(t, filepath.Join(ann.Dir, name), 1000, name)
		ann.Must(t, "add", filepath.Join(ann.Dir, name))
		searchOnWeb(b, words)
		b.Await(name, `document.querySelector('#found [aria-label="Receive `+name+`"]')`)
	}

	number, words, _ := strings.Cut(code, "-")
	var right int
	if _, err := fmt.Sscan(number, &right); err != nil {
		t.Fatal(err)
	}
	wrong := fmt.Sprintf("%04d", (right+1)%10000)
	row := `document.querySelector('#received li')`
	receiveOnWeb(b, number+"-"+strings.Split(words, "-")[0])
	b.Await("that half a code is not taken for a name", `/^This may be a part of a code/.test(document.getElementById('find-state').textContent)`)
	awaitQuestion := b.Watch("the question", row+`?.querySelector('.warn').textContent === 'Nobody here has `+wrong+`. Is the number right?' && `+row+`.querySelector('button').textContent === 'Cancel'`)
	receiveOnWeb(b, wrong+"-"+words)
	awaitQuestion()
	checkAllLooks(b, "code-question")

	// Now two words are swapped. The code must stay in the field, and the previous search must end.
	first, others, _ := strings.Cut(words, "-")
	swapped := number + "-" + others + "-" + first
	receiveOnWeb(b, swapped)
	b.Await("what is wrong", row+`?.querySelector('.bad')?.textContent === 'The words don’t match. Check them: 2 tries left.' && document.querySelectorAll('#received li').length === 1`)
	if left := b.Text(`document.querySelector('#get [name=what]').value`); left != swapped {
		t.Errorf("the field has %q, and can't be corrected", left)
	}
	receiveOnWeb(b, "*p2pshare-invite-eyJ2IjoxfQ*")
	b.Await("the question about the group", `/invitation to a group/.test(document.querySelector('dialog[open]')?.textContent)`)
	b.Run(`document.querySelector('dialog[open]').close()`)
	receiveOnWeb(b, "p2pshare get *"+code+"*")
	b.Await("the photo", `/photo.jpg[^]*Received/.test(document.querySelector('.past')?.textContent)`+` && !`+row)
	lab.CheckSameFile(t, photo, filepath.Join(folder, "photo.jpg"))

	// The photo is shared with this device only, so it must remain in the activity list, and must not
	// appear as a share.
	b.Await("the photo for this device only", `document.querySelector('.past [aria-label="Open: photo.jpg"]') && !document.querySelector('#down li')`)
	b.Run(`location.hash = 'shares'`)
	b.Await("no share", `document.querySelector('#shares-list .none')?.textContent === 'Nothing shared yet. Choose files or a folder above.'`)
}
