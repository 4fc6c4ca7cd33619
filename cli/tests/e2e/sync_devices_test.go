package e2e

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/share"
)

// syncDevice is a peer with a daemon and one synced folder.
type syncDevice struct {
	*lab.Peer
	t            testing.TB
	name, folder string
	daemon       *lab.Process // nil while the device is off
}

// newSyncDevice returns a device that is off, and has no folder yet.
func newSyncDevice(t testing.TB, name string, p *lab.Peer) *syncDevice {
	p.Env = append(p.Env, "P2PSHARE_ALIAS="+name)
	return &syncDevice{Peer: p, t: t, name: name, folder: filepath.Join(p.Dir, "notes")}
}

// newSyncPair returns two devices on loopback.
func newSyncPair(t testing.TB) (ann, bob *syncDevice) {
	return newSyncDevice(t, "ann", lab.NewPeer(t, lab.FixedLoopback(t)...)), newSyncDevice(t, "bob", lab.NewPeer(t, lab.FixedLoopback(t)...))
}

func (d *syncDevice) turnOn() {
	d.t.Helper()
	if d.daemon == nil {
		d.daemon = d.Serve(d.t, "daemon")
	}
}

func (d *syncDevice) turnOff(sig os.Signal) {
	d.t.Helper()
	if d.daemon != nil {
		if code := d.daemon.End(d.t, sig); code > 0 {
			d.t.Fatalf("the daemon of %s has ended with exit code %d\n%.5000s", d.name, code, d.daemon.Stderr)
		}
		d.daemon = nil
	}
}

// joinDevices starts the devices. Each joins the folder by a code of the one before it. On loopback, it knows its address.
func joinDevices(all ...*syncDevice) {
	for i, d := range all {
		d.t.Helper()
		d.turnOn()
		if i == 0 {
			continue
		}
		inviter := all[i-1]
		args := []string{"sync", inviter.Must(d.t, "sync", inviter.folder).Text("code"), d.folder}
		if d.Netns == "" {
			args = append(args, "--peer", inviter.daemon.Addr(d.t))
		}
		d.Must(d.t, args...)
	}
}

func (d *syncDevice) path(local string) string { return filepath.Join(d.folder, local) }

func (d *syncDevice) write(local, text string) {
	d.t.Helper()
	lab.NoError(d.t, os.MkdirAll(filepath.Dir(d.path(local)), 0o777))
	lab.NoError(d.t, os.WriteFile(d.path(local), []byte(text), 0o666))
}

func (d *syncDevice) rename(from, to string) {
	d.t.Helper()
	lab.NoError(d.t, os.Rename(d.path(from), d.path(to)))
}

// awaitText waits until a file has a text, and returns how long that took.
func (d *syncDevice) awaitText(local, text string) time.Duration {
	d.t.Helper()
	return awaitNoComplaint(d.t, 20*time.Millisecond, func() string {
		if got, err := os.ReadFile(d.path(local)); string(got) != text {
			return fmt.Sprintf("%s has %.40q (%v) in %s, want %.40q", d.name, got, err, local, text)
		}
		return ""
	}, d)
}

// callSync sends a request to /api/v1/sync, and returns the answer. The daemon's socket takes far less processor time than a
// command, and is also reached from another network namespace.
func (d *syncDevice) callSync(method string, request any) []byte {
	d.t.Helper()
	data, err := d.callRoute(method, "", request)
	if err != nil {
		d.t.Fatalf("%s: %v\n%s", d.name, err, d.daemon.Stderr)
	}
	return data
}

// callRoute is like callSync, for a route below /api/v1/sync. Any goroutine may call it.
func (d *syncDevice) callRoute(method, route string, request any) ([]byte, error) {
	socket, err := filepath.EvalSymlinks(filepath.Join(d.Home, "control.sock"))
	if err != nil {
		return nil, err
	}
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}
	var body bytes.Buffer
	if request != nil {
		if err := json.NewEncoder(&body).Encode(request); err != nil {
			return nil, err
		}
	}
	r, err := http.NewRequest(method, "http://localhost/api/v1/sync"+route, &body)
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/json")
	answer, err := (&http.Client{Timeout: lab.CommandMax, Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}).Do(r)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	return io.ReadAll(answer.Body)
}

func (d *syncDevice) readStatus() (s share.Synced) {
	d.t.Helper()
	if data := d.callSync("GET", nil); json.Unmarshal(data, &s) != nil || s.Dir == "" {
		d.t.Fatalf("%s lists %s, want one synced folder", d.name, data)
	}
	return s
}

// awaitNoComplaint repeats a check, and returns how long it took until it had no complaint. If it waits in vain, it reports the
// states and logs of the devices.
func awaitNoComplaint(t testing.TB, every time.Duration, check func() string, all ...*syncDevice) time.Duration {
	t.Helper()
	for began := time.Now(); ; lab.Pause(t.Context(), every) {
		complaint := check()
		if complaint == "" {
			return time.Since(began)
		}
		if time.Since(began) > lab.CommandMax {
			t.Fatal(complaint, describeDevices(all))
		}
	}
}

func describeDevices(all []*syncDevice) (text string) {
	for _, d := range all {
		if d.daemon != nil {
			log := d.daemon.Stderr.String()
			text += fmt.Sprintf("\n%s: %+v\n%s", d.name, d.readStatus(), log[max(0, len(log)-3000):])
		}
	}
	return text
}

// describeUnrest returns why the devices do not yet agree that nothing is left to do, or "".
func describeUnrest(all ...*syncDevice) string {
	for _, d := range all {
		s := d.readStatus()
		current := 0
		for _, other := range s.Devices {
			if other.Current {
				current++
			}
		}
		if s.State != share.FollowCurrent || current < len(all)-1 {
			return d.name + " is not at rest"
		}
	}
	return ""
}

// walkFolder visits the entries of the folder, without the old versions. It leaves out what vanishes meanwhile.
func (d *syncDevice) walkFolder(visit func(local string, e fs.DirEntry)) {
	fs.WalkDir(os.DirFS(d.folder), ".", func(local string, e fs.DirEntry, err error) error {
		if local == lab.OldVersions {
			return fs.SkipDir
		}
		if err == nil && local != "." && !strings.HasPrefix(local, ".Probe-") { // see lab.ReadSums
			visit(local, e)
		}
		return nil
	})
}

// readFolder returns the sums of the files and directories. That of a directory is zero.
func (d *syncDevice) readFolder() lab.Sums {
	files := lab.Sums{}
	d.walkFolder(func(local string, e fs.DirEntry) {
		if e.IsDir() {
			files[local] = [32]byte{}
		} else if data, err := os.ReadFile(d.path(local)); err == nil {
			files[local] = sha256.Sum256(data)
		}
	})
	return files
}

// describeDifference returns why the devices are not at rest with the same folder, or "".
func describeDifference(all ...*syncDevice) string {
	if unrest := describeUnrest(all...); unrest != "" {
		return unrest
	}
	first := all[0].readFolder()
	for _, d := range all[1:] {
		if differ := lab.DifferentFiles(first, d.readFolder()); len(differ) > 0 {
			return fmt.Sprintf("%s and %s differ in %.1000q", all[0].name, d.name, differ)
		}
	}
	return describeUnrest(all...)
}

// awaitSameFolder waits until the devices are at rest with the same folder, and returns how long that took.
func awaitSameFolder(all ...*syncDevice) time.Duration {
	all[0].t.Helper()
	return awaitNoComplaint(all[0].t, 200*time.Millisecond, func() string { return describeDifference(all...) }, all...)
}

// checkCalm checks that nothing in the folders is written, renamed or replaced while during runs.
func checkCalm(during func(), all ...*syncDevice) {
	all[0].t.Helper()
	look := func() lab.Sums {
		files := lab.Sums{}
		for _, d := range all {
			d.walkFolder(func(local string, e fs.DirEntry) {
				if info, err := e.Info(); err == nil && !e.IsDir() {
					files[d.name+": "+local] = sha256.Sum256(fmt.Append(nil, info.ModTime(), info.Mode(), info.Size()))
				}
			})
		}
		return files
	}
	before := look()
	during()
	if differ := lab.DifferentFiles(before, look()); len(differ) > 0 {
		all[0].t.Fatalf("these files have changed although nobody works: %.1000q%s", differ, describeDevices(all))
	}
}

// checkCopies checks the number of conflict copies on each device.
func checkCopies(want int64, all ...*syncDevice) {
	for _, d := range all {
		d.t.Helper()
		if s := d.readStatus(); s.Copies != want {
			d.t.Errorf("%s has the conflict copies %q, want %d", d.name, s.CopyPaths, want)
		}
	}
}
