package e2e

import (
	"strings"
	"testing"
)

func startGroupOfTwo(t *testing.T) (ann, nas shellUser) {
	users, _ := startNeighbors(t, 2)
	users[0].typeLine(0, "p2pshare group create fam")
	users[1].join(users[0])
	return users[0], users[1]
}

func TestGroupOfTwoGivesTrueAdvice(t *testing.T) {
	t.Parallel()
	ann, nas := startGroupOfTwo(t)
	ann.typeLine(0, "echo a >a; cp a twin; p2pshare pin a --wait && p2pshare pin twin --replicas 1 --replace --wait")
	ann.typeLine(0, "for name in b c d; do echo $name >$name; p2pshare pin $name; done >screen 2>&1; ! grep 'fewer copies' screen")
	nas.expect(0, "echo s >s; p2pshare pin s --sealed --recovery-file words", "can't restore them yet: keep the original")
}

// goBack types the command that pin --replace has printed for that.
func (u shellUser) goBack(screen string) {
	u.t.Helper()
	_, undo, _ := strings.Cut(screen, "to go back: ")
	undo, _, _ = strings.Cut(undo, "\n")
	u.typeLine(0, undo+" --wait")
}

func TestGoingBackChangesTheNameThatWasReplaced(t *testing.T) {
	t.Parallel()
	ann, nas := startGroupOfTwo(t)
	ann.typeLine(0, "echo first >a; cp a b; p2pshare add a && p2pshare pin a && p2pshare pin b --wait")
	ann.goBack(ann.typeLine(0, "echo second >b; p2pshare pin b --replace --wait"))
	nas.expect(0, "p2pshare get @fam/b && cat b", "first")
}

func TestPinBesideOtherShares(t *testing.T) {
	t.Parallel()
	ann, nas := startGroupOfTwo(t)
	ann.typeLine(0, "for dir in open work diary; do mkdir $dir; echo $dir >$dir/text; done; p2pshare add open")
	ann.typeLine(0, "echo private >open/new; p2pshare pin open --wait")
	nas.typeLine(0, "p2pshare get "+ann.Must(t, "ls").Text("id")+" -o shared && test -e shared/text -a ! -e shared/new")
	nas.typeLine(0, "p2pshare get @fam/open && test -e open/new")
	ann.expect(0, "p2pshare rm open; p2pshare pin open --wait", "you can delete")

	ann.typeLine(0, "echo license | tee work/LICENSE diary/LICENSE; p2pshare pin work --wait")
	ann.typeLine(0, "p2pshare pin diary --sealed --recovery-file words && p2pshare get @fam/diary -o back")
	ann.typeLine(0, "echo more >>work/text; p2pshare pin work --replace --wait")
	ann.expect(0, "cp back/text work/copy; p2pshare pin work --replace", "adds 1 file")

	ann.expect(0, "echo p >p; p2pshare pin p --wait; p2pshare add p --lan-only", "through p2pshare pin")
}

func TestDeletedAdoptedFileIsCopiedAgain(t *testing.T) {
	t.Parallel()
	ann, _ := startGroupOfTwo(t)
	ann.expect(0, "echo only-in-the-film >film; p2pshare pin film --adopt --wait && rm film", "your own file")
	ann.awaitScreen("grep -rh only-in-the-film "+ann.Home, "only-in-the-film")
}
