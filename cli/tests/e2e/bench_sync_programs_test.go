package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// syncLine is two machines on one line.
type syncLine struct {
	*trial
	network *lab.Network
	hosts   []string
}

var syncAddresses = [2]string{"10.77.0.1", "10.77.0.2"}

func newSyncLine(x *trial) *syncLine {
	x.needs("sync", "cp", "rsync")
	network := lab.NewNetwork(x)
	return &syncLine{x, network, network.LAN(2)}
}

// limitRate slows both directions down to a rate such as 20mbit.
func (l *syncLine) limitRate(rate string) {
	for _, host := range l.hosts {
		l.network.RunIn(host, "tc", "qdisc", "replace", "dev", "eth0", "root", "tbf", "rate", rate, "burst", "64k", "latency", "100ms")
	}
}

func (l *syncLine) countBytes() int64 { return countDeviceBytes(l, l.network, l.hosts[0], "eth0") }

// countDeviceBytes returns the size of all packets of a network device so far, in both directions.
func countDeviceBytes(t testing.TB, network *lab.Network, host, device string) (sum int64) {
	counters := "/sys/class/net/" + device + "/statistics/"
	for word := range strings.FieldsSeq(network.RunIn(host, "cat", counters+"tx_bytes", counters+"rx_bytes")) {
		n, err := strconv.ParseInt(word, 10, 64)
		lab.NoError(t, err)
		sum += n
	}
	return sum
}

// syncRun is a program that runs on both machines, and keeps a folder on the second like one on the first.
type syncRun struct {
	join  func() // begins the first sync
	nudge func() // follows each change, for programs that do not notice it
	stop  func()
}

// syncProgram starts a syncRun.
type syncProgram struct {
	name  string
	start func(l *syncLine, from, to string) syncRun
}

var ourSync = syncProgram{"p2pshare sync", func(l *syncLine, from, to string) syncRun {
	ann, bob := l.startDevices(from, to)
	return syncRun{
		join:  func() { l.joinDevices(ann, bob) },
		nudge: func() {},
		stop:  func() { ann.turnOff(syscall.SIGTERM); bob.turnOff(syscall.SIGTERM) },
	}
}}

func (l *syncLine) startDevices(from, to string) (ann, bob *syncDevice) {
	ann = newSyncDevice(l, "ann", lab.NewLANPeer(l, l.hosts[0]))
	bob = newSyncDevice(l, "bob", lab.NewLANPeer(l, l.hosts[1]))
	ann.folder = from
	bob.folder = to
	ann.turnOn()
	bob.turnOn()
	lab.SeeEachOther(l, ann.daemon, bob.daemon)
	return ann, bob
}

// joinDevices has no time limit, because each command waits until its device has all files.
func (l *syncLine) joinDevices(ann, bob *syncDevice) {
	l.run(bob.Peer, "sync", l.run(ann.Peer, "sync", ann.folder).last.Text("code"), bob.folder)
}

// rsync reads from a daemon, without encryption. Only rsyncAndWait waits for the disk, as p2pshare does.
var rsyncCompressed, rsyncAndWait = newRsync("rsync -az", "-az", false), newRsync("rsync -a; sync -f", "-a", true)

func newRsync(name, flags string, waitsForDisk bool) syncProgram {
	return syncProgram{name, func(l *syncLine, from, to string) syncRun {
		module := lab.StartRsync(l, l.hosts[0], syncAddresses[0], from)
		copyAll := func() {
			l.tool("ip", "netns", "exec", l.hosts[1], "rsync", flags, module, to)
			if waitsForDisk {
				l.tool("sync", "-f", to)
			}
		}
		return syncRun{join: copyAll, nudge: copyAll, stop: func() {}}
	}}
}

// syncthingConfig has the IDs and addresses of both devices, and the address of this one. It switches off all that uses the internet.
const syncthingConfig = `<configuration version="51">
<device id="%s"><address>tcp://%s:22000</address></device>
<device id="%s"><address>tcp://%s:22000</address></device>
<gui enabled="true"><address>127.0.0.1:8384</address><apikey>key</apikey></gui>
<options>
<listenAddress>tcp://%s:22000</listenAddress><reconnectionIntervalS>5</reconnectionIntervalS>
<globalAnnounceEnabled>false</globalAnnounceEnabled><localAnnounceEnabled>false</localAnnounceEnabled>
<relaysEnabled>false</relaysEnabled><natEnabled>false</natEnabled><stunKeepaliveStartS>0</stunKeepaliveStartS>
<urAccepted>-1</urAccepted><autoUpgradeIntervalH>0</autoUpgradeIntervalH><crashReportingEnabled>false</crashReportingEnabled>
</options>
</configuration>`

// syncthing is Syncthing 2. It sends a change after one second, instead of its usual ten.
var syncthing = syncProgram{"syncthing", func(l *syncLine, from, to string) syncRun {
	homes := [2]string{l.TempDir(), l.TempDir()}
	ids := [2]string{}
	for side, home := range homes {
		l.network.RunIn(l.hosts[side], "syncthing", "generate", "--home", home, "--no-port-probing")
		ids[side] = strings.TrimSpace(l.network.RunIn(l.hosts[side], "syncthing", "device-id", "--home", home))
	}
	var running []*exec.Cmd
	for side, home := range homes {
		config := fmt.Sprintf(syncthingConfig, ids[0], syncAddresses[0], ids[1], syncAddresses[1], syncAddresses[side])
		lab.NoError(l, os.WriteFile(filepath.Join(home, "config.xml"), []byte(config), 0o600))
		c := lab.CommandIn(l.Context(), l.hosts[side], "syncthing", "serve", "--home", home, "--no-browser", "--no-restart", "--no-upgrade")
		c.Env = append(os.Environ(), "STMONITORED=yes", "HOME="+home)
		lab.NoError(l, c.Start())
		running = append(running, c)
	}
	call := func(side int, route string, flags ...string) ([]byte, error) {
		curl := append([]string{"curl", "-sf", "-H", "X-API-Key: key", "http://127.0.0.1:8384/rest/" + route}, flags...)
		return lab.CommandIn(l.Context(), l.hosts[side], curl...).Output()
	}
	l.await("Syncthing to connect", 200*time.Millisecond, func() bool {
		answer, _ := call(0, "system/connections")
		return strings.Contains(string(answer), `"connected": true`)
	})
	addFolder := func(side int, dir string) {
		const folder = `{"id":"x","path":%q,"devices":[{"deviceID":%q},{"deviceID":%q}],"fsWatcherEnabled":true,"fsWatcherDelayS":1}`
		_, err := call(side, "config/folders/x", "-X", "PUT", "-d", fmt.Sprintf(folder, dir, ids[0], ids[1]))
		lab.NoError(l, err)
	}
	return syncRun{
		join:  func() { addFolder(1, to); addFolder(0, from) },
		nudge: func() {},
		stop: func() {
			for _, c := range running {
				c.Process.Signal(syscall.SIGTERM)
				c.Wait()
			}
		},
	}
}}

// withSyncthing adds Syncthing to the programs of a full measurement, if it is installed.
func (l *syncLine) withSyncthing(programs ...syncProgram) []syncProgram {
	if _, err := exec.LookPath("syncthing"); err != nil || !l.full {
		return programs
	}
	l.needs("curl")
	return append(programs, syncthing)
}

// syncMax is the longest time that a program may take for a step.
const syncMax = 30 * time.Minute

func (l *syncLine) await(what string, every time.Duration, done func() bool) {
	l.Helper()
	for began := time.Now(); !done(); lab.Pause(l.Context(), every) {
		if waited := time.Since(began); waited > syncMax || (!l.full && waited > lab.CommandMax) {
			l.Fatalf("waited in vain for %s", what)
		}
	}
}
