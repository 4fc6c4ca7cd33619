package e2e

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/tests/synclab"
	"golang.org/x/sys/unix"
)

// syncMachine is a synclab.Device with a real daemon. Its folder and its data directory have disks of their own.
type syncMachine struct {
	*syncDevice
	disk, homeDisk, log string
}

const machineDiskMiB = 512

func newSyncMachine(t *testing.T, name string) *syncMachine {
	artifact := filepath.Join(t.ArtifactDir(), name)
	m := &syncMachine{disk: lab.SmallDisk(t, "tmpfs", machineDiskMiB), homeDisk: lab.SmallDisk(t, "tmpfs", machineDiskMiB), log: artifact + ".log"}
	m.syncDevice = newSyncDevice(t, name, lab.NewPeer(t, lab.FixedLoopback(t)...))
	m.folder = filepath.Join(m.disk, "notes")
	m.Home = filepath.Join(m.homeDisk, "home")
	m.Env = append(m.Env, "P2PSHARE_LOG_FILE="+m.log)
	t.Cleanup(func() {
		if t.Failed() {
			exec.Command("cp", "-a", m.folder, artifact).Run()
		}
	})
	return m
}

func (m *syncMachine) Describe() synclab.Setup {
	return synclab.Setup{Name: m.name, Folder: m.folder, Disk: m.disk, Home: m.Home, HomeDisk: m.homeDisk}
}

func (m *syncMachine) IsOn() bool { return m.daemon != nil }
func (m *syncMachine) TurnOn()    { m.turnOn() }
func (m *syncMachine) TurnOff()   { m.turnOff(syscall.SIGTERM) }
func (m *syncMachine) Kill()      { m.turnOff(os.Kill) }

func (m *syncMachine) TurnOnLater(by time.Duration) time.Duration {
	m.daemon = m.Start(m.t, "daemon")
	if lab.CanSetClock {
		m.daemon.AwaitRuntime(m.t)
		m.SetClock(by)
	}
	m.daemon.AwaitReady(m.t)
	return by
}

func (m *syncMachine) SetClock(wrongBy time.Duration) {
	if m.daemon != nil && lab.CanSetClock {
		defer m.Halt()()
		m.daemon.SetClock(m.t, wrongBy)
	}
}

func (m *syncMachine) Halt() (resume func()) {
	if m.daemon == nil {
		return func() {}
	}
	p := m.daemon.Cmd.Process
	lab.NoError(m.t, p.Signal(syscall.SIGSTOP))
	for unix.Waitid(unix.P_PID, p.Pid, new(unix.Siginfo), unix.WSTOPPED|unix.WEXITED|unix.WNOWAIT, nil) == unix.EINTR {
	}
	if strings.Contains(m.daemon.ReadProc(m.t, "status"), "(zombie)") {
		m.t.Fatalf("the daemon of %s has ended\n%.5000s", m.name, m.daemon.Stderr)
	}
	return func() { p.Signal(syscall.SIGCONT) }
}

// HaltAtStep sees only the steps that write to the data directory.
func (m *syncMachine) HaltAtStep(n int, within time.Duration, done <-chan struct{}) (resume func()) {
	for began, size := time.Now(), m.measureState(); time.Since(began) < within; {
		select {
		case <-done:
			return nil
		case <-time.After(50 * time.Microsecond):
		}
		if now := m.measureState(); now != size {
			size = now
			n--
		}
		if n == 0 {
			return m.Halt()
		}
	}
	return nil
}

// measureState returns the total size of the journal, the history and the record in the data directory.
func (m *syncMachine) measureState() (size int64) {
	entries, err := os.ReadDir(filepath.Join(m.Home, "synced"))
	lab.NoError(m.t, err)
	for _, e := range entries {
		if info, err := e.Info(); err == nil {
			size += info.Size()
		}
	}
	return size
}

func (m *syncMachine) ReadLog() string {
	log, _ := os.ReadFile(m.log) // it may have logged nothing
	return string(log)
}

func (m *syncMachine) SetRoom(disk string, room int64) {
	size := int64(machineDiskMiB * lab.MiB)
	if room != synclab.WholeDisk {
		var s unix.Statfs_t
		lab.NoError(m.t, unix.Statfs(disk, &s))
		size = int64(max(1, s.Blocks-s.Bfree))*int64(s.Bsize) + room
	}
	lab.NoError(m.t, unix.Mount("", disk, "", unix.MS_REMOUNT, fmt.Sprint("size=", size)))
}

func (m *syncMachine) Unmount() (mount func()) {
	away := m.t.TempDir()
	moveMount(m.t, m.disk, away)
	return func() { moveMount(m.t, away, m.disk) }
}

func moveMount(t testing.TB, from, to string) {
	lab.NoError(t, errors.Join(unix.Mount(from, to, "", unix.MS_BIND, ""), unix.Unmount(from, unix.MNT_DETACH)))
}

func (m *syncMachine) ReadStatus() (s synclab.Status) {
	lab.NoError(m.t, json.Unmarshal(m.callSync("GET", nil), &s))
	return s
}

func (m *syncMachine) Join(inviter synclab.Device) {
	other := inviter.(*syncMachine)
	code := other.mustCall("POST", lab.Event{"detached": true}).Text("code")
	m.mustCall("POST", lab.Event{"code": code, "peers": []string{other.daemon.Addr(m.t)}, "detached": true})
}

func (m *syncMachine) Leave() { m.mustCall("DELETE", lab.Event{}) }

func (m *syncMachine) SetPause(paused bool) {
	m.mustCall("POST", lab.Event{"pause": paused, "resume": !paused})
}

func (m *syncMachine) Answer(answer string) bool {
	return !bytes.Contains(m.callSync("POST", lab.Event{"dir": m.folder, "answer": answer}), []byte("sync.no_question"))
}

func (m *syncMachine) Send(r synclab.Request) (result share.SyncResult, err error) {
	events, err := m.callRoute("POST", "/"+r.Kind, struct {
		synclab.Request
		Detached bool `json:"detached"`
	}{r, true})
	if err == nil && (decodeLastEvent(events, &result) != nil || result.Dir == "") {
		err = errors.New(string(events))
	}
	return result, err
}

// mustCall sends a request about the folder that must succeed, and returns its last event.
func (m *syncMachine) mustCall(method string, request lab.Event) (last lab.Event) {
	request["dir"] = m.folder
	if answer := m.callSync(method, request); decodeLastEvent(answer, &last) != nil || last.Text("dir") != m.folder {
		m.t.Fatalf("%s answers %s %v with %s", m.name, method, request, answer)
	}
	return last
}

func decodeLastEvent(events []byte, last any) error {
	events = bytes.TrimSpace(events)
	return json.Unmarshal(events[bytes.LastIndexByte(events, '\n')+1:], last)
}
