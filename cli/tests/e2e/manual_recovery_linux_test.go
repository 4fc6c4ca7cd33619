package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// TestRecoveryPage causes the losses that the recovery page describes, and then types the commands of the page. It fails
// if a section has a command that was not typed.
func TestRecoveryPage(t *testing.T) {
	t.Parallel()
	examples, err := readExamples("../../manual/recovery.md")
	if err != nil {
		t.Fatal(err)
	}
	for section, play := range map[string]func(*recovery){
		"":                                      loseMember,
		"Most voters are lost":                  loseVoters,
		"All members have new addresses":        changeAddresses,
		"Full, damaged and failing disks":       damageDisks,
		"A disk was set back to an older state": setBackDisk,
		"The only admin is lost":                loseAdmin,
		"Backups":                               loseGroup,
		"Get an earlier version":                goBack,
		"All your devices are lost":             loseOwner,
	} {
		t.Run(section, func(t *testing.T) {
			t.Parallel()
			r := &recovery{T: t, shells: map[string]*shell{}, real: placeholders{}}
			for _, e := range examples {
				if e.section == section && e.person == "" {
					r.examples = append(r.examples, e)
				}
			}
			people := []string{"ann", "bob", "carol", "dave"}
			for i, host := range lab.NewNetwork(t).LAN(len(people)) {
				r.shells[people[i]] = openShell(t, host, people[i])
			}
			play(r)
			for _, e := range r.examples {
				if !slices.ContainsFunc(r.typed, func(c string) bool { return strings.HasPrefix(c, e.command) }) {
					t.Errorf("%s: the test does not type %s", e.place, e.command)
				}
			}
		})
	}
}

// recovery is the recovery of a group after a loss.
type recovery struct {
	*testing.T
	examples []example // commands of the section
	typed    []string  // those that were typed
	shells   map[string]*shell
	real     placeholders
}

// run types a command that is not on the page.
func (r *recovery) run(person, command string, output ...string) {
	r.Helper()
	r.shells[person].play(r.T, example{r.Name(), "", person, command, output}, r.real)
}

// follow types the command of the page that contains part. Words such as DEVICE are replaced by the value after
// them in words. The output is that on the page, or else the given one.
func (r *recovery) follow(person, part string, words []string, output ...string) {
	r.Helper()
	i := slices.IndexFunc(r.examples, func(e example) bool { return strings.Contains(e.command, part) })
	if i < 0 {
		r.Fatalf("the section has no command with %q", part)
	}
	e := r.examples[i]
	r.typed = append(r.typed, e.command)
	e.person = person
	e.command = strings.NewReplacer(words...).Replace(e.command)
	if len(e.output) == 0 {
		e.output = output
	}
	r.shells[person].play(r.T, e, r.real)
}

// createGroup creates a group of ann and others, and gives everybody its recovery key.
func (r *recovery) createGroup(others ...string) {
	r.Helper()
	r.run("ann", "p2pshare daemon &")
	r.run("ann", "p2pshare group create office >office.key")
	r.copyFile("office.key")
	for _, person := range others {
		r.run(person, "p2pshare daemon &")
		r.join("ann", person)
	}
	if len(others) > 1 {
		r.run("ann", "until p2pshare group status | grep '3 of 3 voters up'; do sleep 1; done")
	}
}

// join invites a person to the group.
func (r *recovery) join(admin, person string) {
	r.Helper()
	r.run(admin, "p2pshare group invite", "p2pshare group join p2pshare-invite-"+person)
	r.run(person, "p2pshare group join p2pshare-invite-"+person, "joined office")
}

// copyFile copies a file of ann to everybody else.
func (r *recovery) copyFile(name string) {
	r.Helper()
	data, err := os.ReadFile(filepath.Join(r.shells["ann"].home, name))
	if err != nil {
		r.Fatal(err)
	}
	for _, s := range r.shells {
		if err := os.WriteFile(filepath.Join(s.home, name), data, 0o600); err != nil {
			r.Fatal(err)
		}
	}
}

// lose ends the daemons of some people.
func (r *recovery) lose(people ...string) {
	r.Helper()
	for _, person := range people {
		r.run(person, "kill -9 $!; wait")
	}
}

// peerOf returns the peer ID of a person.
func (r *recovery) peerOf(person string) string {
	r.Helper()
	return daemonReady.FindStringSubmatch(r.shells[person].Shown.String())[1]
}

// awaitRefusal waits until a member of an earlier epoch is told that the group has continued without it.
func (r *recovery) awaitRefusal(person string) {
	r.Helper()
	r.run(person, "until p2pshare group status | grep 'epoch 2'; do sleep 1; done")
}

const (
	askedForName = "begin epoch 2 of office with this device as only voter? Type the group's name: office"
	recovered    = "recovered office"
)

func loseMember(r *recovery) {
	r.createGroup("bob", "carol")
	r.lose("carol")
	r.follow("ann", "group remove", []string{"DEVICE", r.peerOf("carol")}, "removed …")
	r.run("dave", "p2pshare daemon &")
	r.join("ann", "dave")
}

func loseVoters(r *recovery) {
	r.createGroup("bob", "carol")
	r.lose("bob", "carol")
	r.run("ann", "while p2pshare group status | grep 'leader 12D3'; do sleep 1; done")
	r.follow("ann", "group recover --key", nil)
	r.run("bob", "p2pshare daemon &")
	r.awaitRefusal("bob")
	r.follow("bob", "group leave", nil, "left …")
	r.join("ann", "bob")
}

func loseGroup(r *recovery) {
	r.createGroup("bob")
	r.run("ann", "p2pshare pin report.pdf --replicas 2 --wait", "copies 2 of 2 …")
	r.run("ann", "p2pshare group backup office.backup", "saved office …")
	r.copyFile("office.backup")
	r.lose("ann", "bob")
	r.run("dave", "p2pshare daemon &")
	r.follow("dave", "group restore", nil, "restored office…")
	r.run("dave", "until p2pshare pins | grep ' lost '; do sleep 1; done")
	r.run("bob", "p2pshare daemon &")
	r.awaitRefusal("bob")
	r.follow("bob", "group leave", nil, "left …")
	r.join("dave", "bob")
	r.run("dave", "until p2pshare pins | grep ' [12]/2 '; do sleep 1; done")
}

func goBack(r *recovery) {
	r.createGroup("bob")
	r.run("ann", "mkdir Documents; cp report.pdf Documents; echo first >Documents/taxes.ods")
	r.run("ann", "p2pshare pin Documents --wait", "copies …")
	r.run("ann", "echo second >Documents/taxes.ods; p2pshare pin Documents --replace --wait", "copies …")
	r.follow("bob", "pins Documents", nil)
	r.follow("bob", "pins Documents/taxes.ods", nil)
	r.follow("bob", "taxes.ods", nil, "saved …")
	r.run("bob", "cat taxes.ods", "first")
	r.follow("bob", "--at tuesday", []string{"--at tuesday", "--at today"}, "saved …")
	r.follow("ann", "--replace", nil, "pinned Documents …")

	r.run("ann", "echo third >Documents/taxes.ods; p2pshare pin Documents --replace --wait", "copies …")
	r.run("ann", "third=$(p2pshare pins Documents | grep -o -m1 'Documents#[0-9a-f]*')")
	r.follow("ann", "unpin", []string{"'Documents#5d1c08e2'", "$third"}, "current …")
}

func loseOwner(r *recovery) {
	r.createGroup("bob", "carol")
	r.run("ann", "mkdir taxes; cp report.pdf talk.mp4 film.mkv taxes")
	r.run("ann", "p2pshare pin taxes --sealed --recovery-file recovery.txt", "copies …")
	r.run("ann", "p2pshare pin report.pdf --wait", "copies …")
	r.copyFile("recovery.txt")
	r.lose("ann")
	r.follow("dave", "-o restored", nil)
	r.follow("dave", "--check", nil)
	r.follow("carol", "get @GROUP", []string{"GROUP", "office -o all"}, "saved …")
	r.follow("bob", "group link", nil, "p2pshare-group-office")
	r.run("dave", "cat recovery.txt; rm -r restored")
	r.follow("dave", "--key - ", []string{"LINK", "p2pshare-group-office <recovery.txt"}, "restored 1 of 1 files and folders")
}

func setBackDisk(r *recovery) {
	const data = ".local/share/p2pshare"
	r.createGroup("bob", "carol")
	r.lose("carol", "bob")
	r.run("bob", "cp -r "+data+" older")
	r.run("bob", "p2pshare daemon &")
	r.run("ann", "until p2pshare pin report.pdf; do sleep 1; done")
	r.run("ann", "kill $!; wait") // after a crash, ann may not know that the change was committed
	r.lose("bob")
	r.run("bob", "rm -r "+data+"; mv older "+data)
	r.run("bob", "p2pshare daemon &")
	r.run("carol", "p2pshare daemon &")
	r.run("bob", "echo new >new.txt; until p2pshare pin new.txt; do sleep 1; done")
	r.run("ann", "p2pshare daemon &")
	r.run("ann", "until p2pshare group status | grep stopped; do sleep 1; done")
	r.follow("ann", "group status", nil)
	r.follow("ann", "group recover", nil)
	r.run("ann", "until p2pshare pins --fresh | grep report.pdf; do sleep 1; done")
}

func loseAdmin(r *recovery) {
	r.createGroup("bob", "carol")
	r.lose("ann")
	r.run("bob", "until p2pshare pins --fresh; do sleep 1; done")
	r.follow("bob", "group status", nil, "… (12D3KooWleader) online …, leader")
	leader := "bob"
	if strings.HasPrefix(r.peerOf("carol"), strings.TrimSuffix(r.real["12D3KooWleader"], "…")) {
		leader = "carol"
	}
	r.follow(leader, "group recover", []string{"FILE", "office.key"}, askedForName, recovered)
	r.run("dave", "p2pshare daemon &")
	r.join(leader, "dave")
}

func changeAddresses(r *recovery) {
	for _, s := range r.shells {
		s.Write(r.T, "export P2PSHARE_NO_LAN=true\n")
	}
	people := []string{"ann", "bob", "carol"}
	r.createGroup(people[1:]...)
	r.lose(people...)
	for i, person := range people {
		r.run(person, fmt.Sprintf("ip address flush dev eth0; ip address add 10.77.0.%d/24 dev eth0", 100+i))
	}
	r.run("ann", "p2pshare daemon &")
	r.follow("ann", "p2pshare id", []string{"p2pshare id", "p2pshare id | tee address"})
	r.copyFile("address")
	for _, person := range people[1:] {
		r.follow(person, "--peer", []string{"ADDRESS", "$(grep -o '/ip4/10.*' address | head -1) &"})
	}
	r.run("ann", "until p2pshare group status | grep '3 of 3 voters up'; do sleep 1; done")
}

func damageDisks(r *recovery) {
	r.createGroup("bob")
	r.lose("ann")
	r.run("ann", "for f in .local/share/p2pshare/groups/*/log/*.wal; do dd if=/dev/urandom of=$f bs=4096 count=1 conv=notrunc; done")
	r.run("ann", "p2pshare daemon &")
	r.run("ann", "p2pshare group status | grep damaged")
	r.run("bob", "while p2pshare group status | grep 'leader 12D3'; do sleep 1; done")
	r.follow("bob", "group recover", nil, askedForName, recovered)
	r.awaitRefusal("ann")
	r.follow("ann", "group leave", nil, "left …")
	r.join("bob", "ann")
	r.lose("ann")
	r.run("ann", "dd if=/dev/urandom of=.local/share/p2pshare/catalog.db bs=4096 seek=3 count=2 conv=notrunc")
	r.follow("ann", "repair", nil, "the new catalog has 0 shares")
	r.run("ann", "rm -r .local/share/p2pshare/[^i]*")
	r.run("ann", "p2pshare daemon &")
	r.follow("bob", "group remove", []string{"DEVICE", r.peerOf("ann")}, "removed …")
	r.join("bob", "ann")
}
