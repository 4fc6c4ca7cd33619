package household

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

func TestVersionThatComesBackKeepsItsCopiesAndDoesNotExpire(t *testing.T) {
	testset.Slow(t)
	tellDiary(t, func(d *diary) {
		d.addServer("storage")
		d.flags = " --wait"
		first, _ := d.pinNew(documentSize, "--replicas 2 --expire 2m")
		mistake, _ := d.pinNew(documentSize, "--replace --replicas 1 --expire 150s", "^warning: when diary expires, its earlier versions go")
		d.expect(d.ann, exitDone, "unpin "+mistake, "no longer expires")

		time.Sleep(3 * time.Minute)
		d.expect(d.ann, exitDone, "pins", "ok 2/2")
		if current := d.listName(d.ann, "diary").findCurrent().What; current != first {
			t.Errorf("the current version is %q, want %s", current, first)
		}
	})
}

func TestExpiryOfANewVersionTakesNoOtherVersion(t *testing.T) {
	testset.Slow(t)
	for _, isSealed := range []bool{false, true} {
		tellDiary(t, func(d *diary) {
			if isSealed {
				d.seal()
			}
			const stays = "stays permanently, because its other versions"
			first, _ := d.pinNew(documentSize, "", deletionAdvice)
			second, _ := d.pinNew(documentSize, "--replace --expire 1m", stays)
			d.expect(d.ann, exitDone, "pin diary --replace --expire 1m"+d.flags, stays)

			time.Sleep(3 * time.Minute)
			d.expectVersions(first, second)
		})
	}
}

func TestExpiryEndsOnlyAPinThatNobodyElseNeeds(t *testing.T) {
	testset.Slow(t)
	tellDiary(t, func(d *diary) {
		bob := d.addLaptop("bob", "")
		for _, name := range []string{"both", "own"} {
			d.saveFile(d.ann, name, name)
			d.expect(d.ann, exitDone, "pin "+name+d.flags, deletionAdvice)
		}

		d.saveFile(bob, "both", "both")
		d.expect(bob, exitDone, "pin both --replace --expire 1m"+d.flags, "stays permanently, because another device")
		d.refute(d.expect(d.ann, exitDone, "pin own --replace --expire 1m"+d.flags), "stays permanently")

		time.Sleep(3 * time.Minute)
		d.refute(d.expect(d.ann, exitDone, "pins", "both"), "own")
	})
}

func TestTakingBackAWayBackDeletesNoVersion(t *testing.T) {
	testset.Slow(t)
	tellDiary(t, func(d *diary) {
		v := d.pinSeveral(2, documentSize)
		d.expect(d.ann, exitDone, "pin "+v[0]+" --replace --wait")
		d.expect(d.ann, exitDone, "unpin "+v[0], "^current .*"+v[1], "also an earlier one")

		d.sleep(2 * day)
		d.expectVersions(v...)
		d.expect(d.ann, exitDone, "pins diary --json", v[0]+`.*"first":true`)
	})
}

func TestPinThatTimesOutNamesWhatItHasDisplaced(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellDiary(t, func(d *diary) {
		server := d.addServer("storage")
		d.flags = " --wait --replicas 2"
		v := d.pinSeveral(3, diarySize)
		server.switchOff()

		d.write(diarySize)
		screen := d.awaitEnd(d.launch(d.ann, "pin diary --replace -q --timeout 10s"+d.flags))
		warned := findAll(displacedPattern, screen)
		if len(warned) != 1 || "@family/diary#"+warned[0] != v[1] {
			t.Errorf("the screen does not say that only %s goes:\n%s", v[1], screen)
		}
	})
}

func TestSealedPinGetsMoreCopiesWithoutItsFile(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellDiary(t, func(d *diary) {
		d.addServer("storage")
		d.seal()
		d.pinNew(documentSize, "", deletionAdvice)
		d.must(os.Remove(filepath.Join(d.ann.dir, "diary")))

		d.expect(d.ann, exitDone, "pin diary --replicas 2 --wait", "2 of 2")
		d.expect(d.ann, exitDone, "pins", "ok 2/2.* diary")
	})
}
