package lab

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// Browsers starts each of the browsers in a namespace, with its profile in an empty directory.
var Browsers = map[string]func(t testing.TB, ns, profile string) Browser{
	"Chromium": func(t testing.TB, ns, profile string) Browser {
		t.Cleanup(func() { emptyProfile(t, profile) }) // runs after the browser was closed
		return StartChromiumIn(t, ns, slices.Concat(comingChromium, []string{"--ignore-certificate-errors", "--user-data-dir=" + profile})...)
	},
	"Firefox": func(t testing.TB, ns, profile string) Browser { return startFirefox(t, ns, profile) },
}

// comingChromium turns on restrictions that Chromium will have for everybody: pages may not change the ICE
// user name in SDP, and pages on the internet need permission for connections to the local network.
var comingChromium = []string{"--force-fieldtrials=WebRTC-NoSdpMangleUfrag/Enabled/",
	"--enable-features=LocalNetworkAccessChecks,LocalNetworkAccessChecksWebRTC"}

// BrowserUsage returns the current memory and the processor time so far of all processes of a browser. Memory that
// several processes share counts once.
func BrowserUsage(b Browser) (memory int64, cpu time.Duration) {
	for _, pid := range processTree(b.processID()) {
		sizes, err := os.ReadFile(filepath.Join("/proc", pid, "smaps_rollup"))
		stat, err2 := os.ReadFile(filepath.Join("/proc", pid, "stat"))
		if err != nil || err2 != nil {
			continue // the process has ended
		}
		_, rest, _ := strings.Cut(string(sizes), "\nPss:")
		var kib int64
		fmt.Sscan(rest, &kib)
		memory += kib << 10
		cpu += cpuIn(string(stat))
	}
	return memory, cpu
}

// processTree returns a process and its descendants.
func processTree(pid int) (all []string) {
	all = []string{strconv.Itoa(pid)}
	for i := 0; i < len(all); i++ {
		lists, _ := filepath.Glob(filepath.Join("/proc", all[i], "task", "*", "children"))
		for _, path := range lists {
			list, _ := os.ReadFile(path)
			all = append(all, strings.Fields(string(list))...)
		}
	}
	return all
}
