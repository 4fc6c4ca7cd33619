package control

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
)

func TestAcceptedOfferIsSavedElsewhere(t *testing.T) {
	t.Parallel()
	d := newSlowDownload(t)
	d.send("talk.mp4")
	d.accept()
	id := d.awaitData()

	askFor(t, d.client, "POST", offers.PathInbox+"/accept", offers.InboxRequest{ID: d.offer}, new(any))
	if dir := d.bob.lib.Inbox()[0].Dir; dir != d.dir {
		t.Errorf("a second accept without a directory has moved the offer to %s", dir)
	}

	other := t.TempDir()
	askFor(t, d.client, "POST", offers.PathInbox+"/accept", offers.InboxRequest{ID: d.offer, Dir: other}, new(any))
	awaitThat(t, "the first part is deleted", func() bool { return slices.Equal(d.listParts(), othersParts) })
	awaitThat(t, "the download continues in the other directory", func() bool {
		_, err := os.Stat(filepath.Join(other, ".talk.mp4.p2p-part"))
		return err == nil
	})
	if lines := d.listTransfers(); len(lines) != 1 || lines[0].ID != id || !lines[0].Movable || filepath.Dir(lines[0].Path) != other {
		t.Errorf("the transfers are %+v", lines)
	}
}

func TestBothSidesNameAnOfferedFileThatWasDeleted(t *testing.T) {
	t.Parallel()
	for name, files := range map[string][]string{"alone": {"gone.txt"}, "beside another": {"gone.txt", "here.txt"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := connectAnnAndBob(t)
			for _, file := range files {
				d.write(d.ann.dir, file, []byte(file))
			}
			d.send(files...)
			d.check(os.Remove(filepath.Join(d.ann.dir, "gone.txt")))
			d.accept()

			var line jobs.Transfer
			awaitThat(t, "the download waits", func() bool {
				for _, line = range d.listTransfers() {
				}
				return line.Obstacle != nil
			})
			if line.Obstacle.Key != "offer.item_gone" || line.Obstacle.Values["name"] != "gone.txt" {
				t.Errorf("the receiver waits because of %+v", *line.Obstacle)
			}
			if sent := d.ann.lib.Offers()[0]; sent.ProblemKey != "offer.unreadable" || !slices.Equal(sent.Lacks, []names.Name{"gone.txt"}) {
				t.Errorf("the sender has %+v", sent)
			}
		})
	}
}

// offerToBob returns when an offer of Ann is in Bob's inbox.
func (d *slowDownload) offerToBob(o share.SendOptions) (id string) {
	o.To = d.bob.node.ID()
	id = must(d.ann.lib.Send(d.Context(), o))(d.T).ID
	awaitThat(d.T, "the offer has arrived", func() bool {
		return slices.ContainsFunc(d.bob.lib.Inbox(), func(o share.Offer) bool { return o.ID == id })
	})
	return id
}

func (d *slowDownload) awaitRowOfOffer(id string) (row share.Activity) {
	awaitThat(d.T, "the offer has a row", func() bool {
		for _, row = range must(d.bob.lib.Activity(d.Context(), 0))(d.T) {
			if row.Offer == id {
				return true
			}
		}
		return false
	})
	return row
}

func TestOfferThatWasNotAcceptedHasARow(t *testing.T) {
	t.Parallel()
	for outcome, c := range map[share.ActivityOutcome]struct {
		end  func(d *slowDownload, id string) error
		text string
	}{
		share.OutcomeDeclined: {text: "for you", end: func(d *slowDownload, id string) error { return d.bob.lib.DeclineOffer(d.Context(), id) }},
		share.OutcomeStopped: {end: func(d *slowDownload, id string) error {
			awaitThat(d.T, "Ann has Bob's answer", func() bool { return len(d.ann.lib.Offers()[0].Takers) > 0 })
			return d.ann.lib.EndOffer(d.Context(), id)
		}},
	} {
		t.Run(string(outcome), func(t *testing.T) {
			t.Parallel()
			d := connectAnnAndBob(t)
			d.write(d.ann.dir, "plan.txt", []byte("plan"))
			id := d.offerToBob(share.SendOptions{Paths: []string{filepath.Join(d.ann.dir, "plan.txt")}, Text: "for you"})
			d.check(c.end(d, id))

			row := d.awaitRowOfOffer(id)
			if row.Action != share.ActivityReceive || row.Outcome != outcome || row.Text != c.text || row.Items[0].Name != "plan.txt" {
				t.Errorf("the row is %+v", row)
			}
		})
	}
}

func TestRemovingARowKeepsTheSameMessageOfAnotherOffer(t *testing.T) {
	t.Parallel()
	d := connectAnnAndBob(t)
	d.check(d.bob.lib.SetAccepting(d.ann.node.ID(), true))
	first := d.offerToBob(share.SendOptions{Text: "call me"})
	d.offerToBob(share.SendOptions{Text: "call me"})

	d.check(d.bob.lib.RemoveActivity(d.awaitRowOfOffer(first).ID))
	if inbox := d.bob.lib.Inbox(); inbox[0].Text != "" || inbox[1].Text != "call me" {
		t.Errorf("the messages are %q and %q, want only the second", inbox[0].Text, inbox[1].Text)
	}
}
