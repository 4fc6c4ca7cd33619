package integration

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
)

// simulatedNeighbor is the configuration of a peer within peertest.SimulateLAN.
func simulatedNeighbor(role node.Role) node.Config {
	return node.Config{LANPort: 42042, NoDHT: true, Role: role}
}

// shareTree starts a neighbor that shares the directory "tree" with the file a.txt.
func shareTree(t *testing.T) *librarytest.Peer {
	ann, _ := librarytest.Start(t, simulatedNeighbor(node.RolePeer))
	ann.Add(t, filepath.Dir(ann.Write(t, "tree/a.txt", []byte("in the folder"))), share.AddOptions{})
	return ann
}

func TestOneFileOfAFolderWaitsLittleLongerThanALoneFile(t *testing.T) {
	for name, c := range map[string]struct {
		role  node.Role
		limit float64
	}{"with a daemon": {node.RolePeer, 1}, "without": {node.RoleVisitor, 2}} {
		t.Run(name, func(t *testing.T) {
			peertest.SimulateLAN(t, func(t *testing.T) {
				ann := shareTree(t)
				ann.Add(t, ann.Write(t, "lone.txt", []byte("alone")), share.AddOptions{})
				measure := func(text string) time.Duration {
					bob, _ := librarytest.Start(t, simulatedNeighbor(c.role))
					time.Sleep(time.Minute)
					began := time.Now()
					if _, _, err := downloadTyped(t, bob, text, share.GetOptions{}); err != nil {
						t.Fatal(err)
					}
					return time.Since(began)
				}

				lone, inside := measure("lone.txt"), measure("tree/a.txt")
				if inside.Seconds() > c.limit*lone.Seconds() {
					t.Errorf("a file of a folder took %v, and a lone one %v; want at most %v times that", inside, lone, c.limit)
				}
			})
		})
	}
}

func TestDeviceComesBeforeAFolderOfItsName(t *testing.T) {
	for name, c := range map[string]struct {
		hasFolder bool
		deafFor   time.Duration
	}{
		"it answers at once":            {true, 0},
		"it misses the first greeting":  {true, 50 * time.Millisecond},
		"it is late, and there is none": {false, 250 * time.Millisecond},
		"it answers, and there is none": {false, 0},
	} {
		t.Run(name, func(t *testing.T) {
			peertest.SimulateLAN(t, func(t *testing.T) {
				if c.hasFolder {
					shareTree(t)
				}
				machine := peertest.AddMachine(t)
				config := simulatedNeighbor(node.RolePeer)
				config.Alias = "tree"
				config.Machine = machine
				device, _ := librarytest.Start(t, config)
				device.Add(t, device.Write(t, "a.txt", []byte("on the device")), share.AddOptions{})
				time.Sleep(5 * time.Second) // its own greetings are over

				bob, _ := librarytest.Start(t, simulatedNeighbor(node.RoleVisitor))
				machine.Silence(c.deafFor)
				got, _, err := downloadTyped(t, bob, "tree/a.txt", share.GetOptions{})
				if text, _ := os.ReadFile(got.Path); err != nil || string(text) != "on the device" {
					t.Errorf("got %q, %v; want the file of the device", text, err)
				}

				var unknown *report.UnknownOwnerError
				if _, _, err := downloadTyped(t, bob, "bush/a.txt", share.GetOptions{}); !errors.As(err, &unknown) {
					t.Errorf("for an unknown first part: %v, want an UnknownOwnerError", err)
				}
			})
		})
	}
}
