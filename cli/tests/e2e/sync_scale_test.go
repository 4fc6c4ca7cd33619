package e2e

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// TestSyncOfManyFiles measures what a folder of 100,000 files costs on two devices.
func TestSyncOfManyFiles(t *testing.T) {
	testset.SoakOnly(t, "takes some minutes")
	const files, changes, idle = 100_000, 5, time.Minute
	for shape, format := range map[string]string{"flat": "%d-%d-%d.txt", "tree": "%d/%d/%d.txt"} {
		t.Run(shape, func(t *testing.T) {
			ann, bob := newSyncPair(t)
			name := func(i int) string { return fmt.Sprintf(format, i/2000, i/50%40, i%50) }
			for i := range files {
				ann.write(name(i), fmt.Sprint("file ", i))
			}
			// measure returns the larger of the processor times that the two daemons use for each of the given repetitions.
			measure := func(what string, times int, step func(i int)) time.Duration {
				began := time.Now()
				before := [2]time.Duration{}
				if ann.daemon != nil {
					before = [2]time.Duration{ann.daemon.CPU(t), bob.daemon.CPU(t)}
				}
				for i := range times {
					step(i)
					awaitNoComplaint(t, 500*time.Millisecond, func() string { return describeUnrest(ann, bob) }, ann, bob)
				}
				took := time.Since(began) / time.Duration(times)
				awaitIdleDaemons(ann, bob)
				a := (ann.daemon.CPU(t) - before[0]) / time.Duration(times)
				b := (bob.daemon.CPU(t) - before[1]) / time.Duration(times)
				t.Logf("%s: %.1f s; processor %.2f s and %.2f s; memory %d and %d MiB, at the peak %d and %d MiB", what, took.Seconds(), a.Seconds(), b.Seconds(),
					ann.daemon.Memory(t)/lab.MiB, bob.daemon.Memory(t)/lab.MiB, ann.daemon.MemoryPeak(t)/lab.MiB, bob.daemon.MemoryPeak(t)/lab.MiB)
				return max(a, b)
			}
			measure("first sync", 1, func(int) { joinDevices(ann, bob) })
			if s := bob.readStatus(); s.Files != files {
				t.Fatalf("bob has %d files, want %d", s.Files, files)
			}
			ann.turnOff(syscall.SIGTERM)
			bob.turnOff(syscall.SIGTERM)
			measure("restart", 1, func(int) { ann.turnOn(); bob.turnOn() })
			if cpu := measure("one changed file", changes, func(i int) {
				ann.write(name(i*files/changes), "changed")
				bob.awaitText(name(i*files/changes), "changed")
			}); cpu > time.Second {
				t.Errorf("one changed file takes %v of processor time, want at most 1 s", cpu)
			}
			if cpu := measure("idle", 1, func(int) { lab.Pause(t.Context(), idle) }); cpu > idle/100 {
				t.Errorf("an idle daemon uses %v of processor time in %v, want at most 1 %%", cpu, idle)
			}
		})
	}
}

// awaitIdleDaemons waits until the daemons use almost no processor time for a second. They still look at the files that they have saved.
func awaitIdleDaemons(all ...*syncDevice) {
	before := -time.Hour
	awaitNoComplaint(all[0].t, time.Second, func() (complaint string) {
		var now time.Duration
		for _, d := range all {
			now += d.daemon.CPU(d.t)
		}
		if now-before > lab.Tick {
			complaint = "the daemons are still busy"
		}
		before = now
		return complaint
	}, all...)
}

// TestSyncSendsOnlyWhatHasChanged counts the bytes on the network, with all headers, for 4 KiB that change in a large file, and
// for a renamed directory.
func TestSyncSendsOnlyWhatHasChanged(t *testing.T) {
	t.Parallel()
	l := lab.NewNetwork(t)
	hosts := l.LAN(2)
	ann := newSyncDevice(t, "ann", lab.NewLANPeer(t, hosts[0]))
	bob := newSyncDevice(t, "bob", lab.NewLANPeer(t, hosts[1]))
	size := int64(testset.Count(0, 16, 1024)) * lab.MiB
	photos := testset.Count(0, 20, 200)
	lab.WriteRandom(t, ann.path("old/disk.img"), size, "disk")
	for i := range photos {
		lab.WriteRandom(t, ann.path(fmt.Sprintf("old/%d/%d.jpg", i%3, i)), 100*lab.KiB, fmt.Sprint(i))
	}
	joinDevices(ann, bob)
	count := func() (sum int64) {
		awaitNoComplaint(t, 100*time.Millisecond, func() string { return describeUnrest(ann, bob) }, ann, bob)
		for _, ns := range hosts {
			n, err := strconv.ParseInt(strings.TrimSpace(l.RunIn(ns, "cat", "/sys/class/net/eth0/statistics/tx_bytes")), 10, 64)
			lab.NoError(t, err)
			sum += n
		}
		return sum
	}
	measure := func(what string, atMost int64, local string, change func()) {
		before := count()
		change()
		took := awaitNoComplaint(t, 50*time.Millisecond, func() string {
			want, err := os.Stat(ann.path(local))
			lab.NoError(t, err)
			if got, err := os.Stat(bob.path(local)); err != nil || !got.ModTime().Equal(want.ModTime()) {
				return what + " does not arrive"
			}
			return ""
		}, ann, bob)
		sent := count() - before
		t.Logf("%s: %d KiB, %.1f s", what, sent/lab.KiB, took.Seconds())
		if sent > atMost {
			t.Errorf("%s takes %d bytes, want at most %d", what, sent, atMost)
		}
		lab.CheckSameFile(t, ann.path(local), bob.path(local))
	}
	measure(fmt.Sprintf("a change of 4 KiB in %d MiB", size/lab.MiB), lab.MiB, "old/disk.img", func() {
		f, err := os.OpenFile(ann.path("old/disk.img"), os.O_WRONLY, 0)
		lab.NoError(t, err)
		defer f.Close()
		_, err = f.WriteAt(make([]byte, 4*lab.KiB), size/2-2*lab.KiB) // in two chunk groups
		lab.NoError(t, err)
	})
	measure(fmt.Sprintf("a renamed directory with %d files", photos+1), int64(photos)*lab.KiB+40*lab.KiB, "new/disk.img", func() { ann.rename("old", "new") })
	awaitSameFolder(ann, bob)
}
