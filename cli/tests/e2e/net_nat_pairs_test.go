package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// meetMax is the maximum duration of a download between two homes.
const meetMax = 10 * time.Second

// TestPeersBehindNATsReachEachOther has homes with different kinds of routers, and a public bootstrap peer.
// With the relay of that peer, two homes arrange a direct connection for the file. If that is impossible, the
// relay carries the file.
func TestPeersBehindNATsReachEachOther(t *testing.T) {
	lab.NeedNFT(t)
	kinds := []lab.Router{{Mapping: lab.FullCone}, {Mapping: lab.PortRestricted}, {NoUDP: true}, {Mapping: lab.Symmetric}, {Refuses: true}}
	// ways lists the expected connection between the home of the row and that of the column. "relay" means
	// that a direct connection is impossible or unreliable.
	ways := []string{
		//cone  restricted no UDP symmetric refuses
		"direct direct     direct direct    direct",
		"direct direct     direct relay     direct",
		"direct direct     direct relay     direct",
		"direct relay      relay  relay     relay",
		"direct relay      relay  relay     relay",
	}
	inet := lab.NewNetwork(t).Internet()
	flags := []string{"--no-lan", "--bootstrap", inet.StartBootstrap("--relay", "10M")}
	sharers := make([]*lab.Process, len(kinds))
	givers := make([]string, len(kinds))
	getters := make([]string, len(kinds))
	for i, kind := range kinds {
		ann := lab.NewPeer(t, flags...)
		ann.Netns = inet.Home(fmt.Sprint("ann", i), kind).Host(fmt.Sprint("ann", i))
		lab.WriteRandom(t, filepath.Join(ann.Dir, fileOf(i)), lab.MiB, fileOf(i))
		givers[i] = ann.Netns
		sharers[i] = ann.Start(t, "add", fileOf(i))
		getters[i] = inet.Home(fmt.Sprint("bob", i), kind).Host(fmt.Sprint("bob", i))
	}
	for _, s := range sharers {
		s.AwaitReady(t)
	}
	results := make([][]string, len(kinds))
	t.Run("pairs", func(t *testing.T) {
		for row, sharer := range kinds {
			results[row] = make([]string, len(kinds))
			for column, getter := range kinds {
				t.Run(fmt.Sprintf("%s to %s", sharer, getter), func(t *testing.T) {
					t.Parallel() // they mostly wait for each other
					want := strings.Fields(ways[row])[column]
					testset.MeasuredWithin(t, meetMax, "get", func() time.Duration {
						bob := lab.NewPeer(t, flags...)
						bob.Netns = getters[column]
						began := time.Now()
						r := bob.Run(t, "get", fileOf(row))
						took := time.Since(began)

						way := connectionType(r)
						results[row][column] += fmt.Sprintf("%s %.1f s  ", way, took.Seconds())
						if way != "direct" && way != want {
							t.Errorf("get: %s, want %s\n%s", way, want, r.Stderr)
						}
						return took
					})
				})
			}
		}
	})
	t.Run("a code", func(t *testing.T) {
		for row, column := range []int{1, 4} { // through a punched hole, and through the relay
			t.Run(fmt.Sprintf("%s to %s", kinds[row], kinds[column]), func(t *testing.T) {
				t.Parallel()
				ann, bob := lab.NewPeer(t, flags...), lab.NewPeer(t, flags...)
				ann.Netns, bob.Netns = givers[row], getters[column]
				lab.WriteRandom(t, filepath.Join(ann.Dir, "letter"), 10*lab.KiB, "letter")
				send, offered := ann.StartSend(t, "letter")
				bob.Must(t, "get", offered.Text("code"))
				lab.CheckSame(t, filepath.Join(ann.Dir, "letter"), filepath.Join(bob.Dir, "letter"))
				if code, _ := send.AwaitEvents(t); code != 0 {
					t.Errorf("send: exit %d\n%s", code, send.Stderr)
				}
			})
		}
	})
	for row, kind := range kinds {
		t.Logf("%-24s %s", kind, strings.Join(results[row], ""))
	}
}

func fileOf(home int) string { return fmt.Sprintf("film%d.mkv", home) }

// connectionType returns the type of connection of a download, or its exit code.
func connectionType(r lab.Result) string {
	if r.Code != 0 {
		return fmt.Sprint("exit ", r.Code)
	}
	sources, _ := r.Events[len(r.Events)-1]["sources"].([]any)
	if len(sources) != 1 {
		return fmt.Sprint(len(sources), " sources")
	}
	way, _ := sources[0].(map[string]any)["via"].(string)
	return way
}
