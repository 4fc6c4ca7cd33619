package household

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

func TestEncryptingAPinKeepsItsReadableVersions(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		ann, nas := w.addServer("ann"), w.addServer("nas")
		w.createGroup(ann, nas)
		first := w.pinNight(ann, "1", pinDocs+"--replicas all")
		second := w.pinNight(ann, "2", pinDocs)
		time.Sleep(5 * time.Second)
		readableTime := time.Now().Format("2006-01-02T15:04:05")
		third := w.pinNight(ann, "3", sealDocs)

		w.expect(ann, exitDone, "pins --json", `"name":"sealed-.*"all":true`)
		w.expect(ann, exitDone, "pins docs", third+" .*current.*encrypted", second+" +by [^;]*; on ", first)
		w.expect(ann, exitDone, "pins docs/a.txt", third, second, first)

		for text, request := range map[string]string{"1": first, "2": "@office/docs --at " + readableTime, "3": "@office/docs"} {
			w.expect(ann, exitDone, "get -o back"+text+" "+request)
			w.expectText(ann, "back"+text+"/a.txt", text)
		}

		w.expect(ann, exitDone, "unpin "+first, "^deleted ")
		w.refute(w.expect(ann, exitDone, "pins docs", second, third), first)
	})
}

// Every writer can pin under any name, so only a typed ID leads from Ann's encrypted pin to Bob's readable one.
func TestAnotherMembersNamesakeNeedsItsID(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.createGroup(ann, bob)
		ofBob := w.pinNight(bob, "of Bob", pinDocs)
		time.Sleep(5 * time.Second)
		before := time.Now().Format("2006-01-02T15:04:05")
		ofAnn := w.pinNight(ann, "of Ann", sealDocs+"--reader "+bob.id)

		w.expect(ann, exitNotFound, "get -o back @office/docs --at "+before)
		w.expect(ann, exitDone, "get -o back "+ofBob)
		w.expectText(ann, "back/a.txt", "of Bob")

		w.expect(bob, exitDone, "pins docs", ofAnn, ofBob)
		w.expect(bob, exitDone, "get -o back "+ofAnn)
		w.expectText(bob, "back/a.txt", "of Ann")
		w.expect(bob, exitDone, "get -o own @office/docs")
		w.expectText(bob, "own/a.txt", "of Bob")
	})
}

func TestRecoveryFileFindsALaterMember(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		ann, nas := w.addServer("ann"), w.addServer("nas")
		w.addServer("outsider")
		w.createGroup(ann)
		w.pinNight(ann, "1", sealDocs+"--replicas 1")
		fresh := w.addDevice("fresh", w.home)
		w.copyPhrase(ann, fresh)

		w.expect(nas, exitDone, "group join "+w.invite(ann, ""))
		w.pinNight(ann, "2", sealDocs+"--replicas 2")
		w.loseDevice(ann)

		w.expect(fresh, exitDone, "group restore --sealed --key words", "restored  1 of 1")
		w.expectText(fresh, "docs/a.txt", "2")

		w.repeatUntil(nas, "group status --json", `"rescue":{"start":\["`+ann.id+`"\],"command":"p2pshare group recover --group office --key FILE"`)
	})
}
