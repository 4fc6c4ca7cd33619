package household

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// measure returns how long a command takes that must succeed.
func (g *telling) measure(d *device, format string, args ...any) (took time.Duration, screen string) {
	g.t.Helper()
	began := time.Now()
	c := g.run(d, format, args...)
	screen = g.awaitEnd(c)
	if c.exit != exitDone {
		g.t.Fatalf("%s has exit code %d:\n%s", c, c.exit, g.transcript)
	}
	return c.endedAt.Sub(began), screen
}

// startBootstrapPeer starts a bootstrap peer at home, and returns the flag with which others use it.
func (g *telling) startBootstrapPeer() (flag string) {
	server := g.addLaptop("server")
	id := g.awaitText(g.run(server, "bootstrap --json --listen 4001"), `"peer_id":"(\w+)"`)
	return "--bootstrap " + addressOf(server) + "/p2p/" + id
}

// addDaemonWith is like addDaemon, with flags. The daemon listens at addressOf.
func (g *telling) addDaemonWith(name, flags string) *device {
	d := g.addLaptop(name)
	d.id = g.awaitText(g.run(d, "daemon --json --listen 4001 %s", flags), `"peer_id":"(\w+)"`)
	return d
}

func addressOf(d *device) string {
	_, addr := d.machine.Interface()
	return "/ip4/" + addr.Addr().String() + "/tcp/4001"
}

func TestSilentProviderCostsASearchOneSecond(t *testing.T) {
	tellOutage(t, func(g *telling) {
		flags := g.startBootstrapPeer() + " --no-lan"
		ann, cat := g.addDaemonWith("ann", flags), g.addDaemonWith("cat", flags)
		for _, d := range []*device{ann, cat} {
			g.saveFile(d, "docs/a.pdf", "the report")
			g.measure(d, "add %s/docs", d.dir)
		}
		cat.machine.Silence(longOutage)

		get := func(what string) time.Duration {
			bob := g.addLaptop(fmt.Sprint("bob", len(what)))
			took, _ := g.measure(bob, "get %s -o %s/ %s", what, bob.dir, flags)
			return took
		}
		whole := get("docs")
		for _, what := range []string{"docs/a.pdf", "docs --peer " + addressOf(ann) + "/p2p/" + ann.id} {
			if took := get(what); took > whole+1300*time.Millisecond {
				t.Errorf("get %s has taken %s, and get docs %s:\n%s", what, took, whole, g.transcript)
			}
		}
	})
}

func TestAddDoesNotWaitForANeighborThatHasLeft(t *testing.T) {
	departures := map[string]func(*device){
		"stopped":  (*device).switchOff,
		"lid shut": func(d *device) { d.machine.Silence(longOutage) },
	}
	for how, leave := range departures {
		for _, hasServer := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, server %t", how, hasServer), func(t *testing.T) {
				tellOutage(t, func(g *telling) {
					flags, want := "", `"announced":"lan"`
					if hasServer {
						flags, want = g.startBootstrapPeer(), `"announced":"both"`
					}
					ann, bob, cat := g.addDaemonWith("ann", flags), g.addDaemonWith("bob", flags), g.addDaemonWith("cat", flags)
					g.measure(ann, "add %s", g.saveFile(ann, "first.txt", "the first"))
					g.measure(cat, "get first.txt -o %s/", cat.dir) // neighbors that have met form a DHT
					time.Sleep(10 * time.Second)
					leave(cat)
					cat.machine.Silence(longOutage) // a dial is not even refused

					took, screen := g.measure(ann, "add --json %s", g.saveFile(ann, "film.mp4", "the film"))
					if took > 300*time.Millisecond || !strings.Contains(screen, want) {
						t.Errorf("add has taken %s, want %s at once:\n%s", took, want, g.transcript)
					}
					if hasServer {
						dan := g.addLaptop("dan")
						g.measure(dan, "get film.mp4 -o %s/ --no-lan %s", dan.dir, flags)
					}
					g.measure(bob, "get film.mp4 -o %s/", bob.dir)
				})
			})
		}
	}
}
