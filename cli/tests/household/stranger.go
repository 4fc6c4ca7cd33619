package household

import (
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"time"
)

// A viewpoint is where a stranger is: a guest on a local network, or somebody on the internet who has joined a network.
type viewpoint struct {
	place   *place // nil: the internet
	network network
}

// listViewpoints returns all from which a stranger may see a device that runs.
func (w *world) listViewpoints() []viewpoint {
	all := []viewpoint{{place: w.home}}
	for _, d := range w.people {
		if len(d.listRunning()) == 0 {
			continue
		}
		seenFrom := []viewpoint{{place: d.place}}
		if d.network == closedNetwork {
			seenFrom = append(seenFrom, viewpoint{d.place, closedNetwork})
		}
		if d.network != noNetwork {
			seenFrom = append(seenFrom, viewpoint{network: d.network})
		}
		for _, v := range seenFrom {
			if !slices.Contains(all, v) {
				all = append(all, v)
			}
		}
	}
	return all
}

// visit lets a new stranger list what he can see, and then try each name and ID that was ever shared. To save time, he
// runs all commands at once.
func (w *world) visit(from viewpoint) {
	var names, words []string
	for _, p := range w.check.listPromises(func(p *promise) bool { return p.kind != copyOfShare }) {
		names = append(names, p.name)
		words = append(words, p.name, p.id)
	}
	if len(names) == 0 {
		return
	}
	eve := w.addStranger(from)
	defer eve.switchOff()

	searches := [][]string{{"lan", "--json"}}
	for _, name := range sortUnique(names) {
		if !w.check.mayList(eve, name) {
			searches = append(searches, []string{"find", "--json", strings.TrimSuffix(name, path.Ext(name))})
		}
	}
	w.runAll(eve, searches)

	var downloads [][]string
	for i, word := range sortUnique(words) {
		downloads = append(downloads, []string{"get", word, "--no-serve", "-o", fmt.Sprintf("%d/", i)})
	}
	w.runAll(eve, downloads)
}

func (w *world) addStranger(from viewpoint) *device {
	at := from.place
	if at == nil {
		at = w.addPlace("the internet", "10.9.0.0/24")
	}
	eve := w.addDevice(fmt.Sprint("eve", len(w.devices)), at)
	eve.network = from.network
	w.story.tell("%s, a stranger at %s, tries everything", eve.name, eve.describePlace())
	args := []string{"daemon"}
	if from.network != noNetwork {
		address, key := splitJoinLine(w.readJoinLine(from.network))
		args = append(args, "--bootstrap", address)
		eve.networkKey = key
	}
	w.await(eve.start(strings.NewReader(""), args...))
	time.Sleep(time.Second)
	return eve
}

func (w *world) runAll(d *device, lines [][]string) {
	w.must(os.Chdir(d.dir))
	var commands []*command
	for _, args := range lines {
		commands = append(commands, d.start(strings.NewReader(""), args...))
	}
	for _, c := range commands {
		w.await(c)
		w.story.keepScreen(c)
	}
	w.pause(time.Second)
}

// sortUnique also drops empty words.
func sortUnique(words []string) []string {
	slices.Sort(words)
	return slices.DeleteFunc(slices.Compact(words), func(word string) bool { return word == "" })
}
