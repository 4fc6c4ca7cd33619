package lab

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"
)

// MemoryPeak returns the process's maximum resident memory in bytes.
func (p *Process) MemoryPeak(t testing.TB) int64 { t.Helper(); return p.StatusBytes(t, "VmHWM") }

// Memory returns the process's current resident memory in bytes.
func (p *Process) Memory(t testing.TB) int64 { t.Helper(); return p.StatusBytes(t, "VmRSS") }

// StatusBytes returns a size from /proc/PID/status in bytes.
func (p *Process) StatusBytes(t testing.TB, key string) int64 {
	t.Helper()
	status := p.ReadProc(t, "status")
	for line := range strings.Lines(status) {
		if rest, ok := strings.CutPrefix(line, key+":"); ok {
			kib, err := strconv.ParseInt(strings.Fields(rest)[0], 10, 64)
			if err != nil {
				t.Fatal(err)
			}
			return kib << 10
		}
	}
	t.Fatalf("no %s in /proc", key)
	return 0
}

// ReadProc reads a file of /proc/PID. Files in its directory net describe the network namespace of the process.
func (p *Process) ReadProc(t testing.TB, name string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(p.Cmd.Process.Pid), name))
	if err != nil && runtime.GOOS != "linux" {
		t.Skipf("this is measured by /proc: %v", err)
	} else if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// Tick is the unit of processor times in /proc, USER_HZ.
const Tick = 10 * time.Millisecond

// CPU returns the processor time of the process, with a precision of one tick.
func (p *Process) CPU(t testing.TB) time.Duration {
	t.Helper()
	return cpuIn(p.ReadProc(t, "stat"))
}

// cpuIn returns the processor time in the contents of /proc/PID/stat.
func cpuIn(stat string) (sum time.Duration) {
	fields := strings.Fields(stat[strings.LastIndexByte(stat, ')')+1:]) // from the third field
	for _, f := range fields[11:13] {                                   // utime and stime
		n, err := strconv.ParseInt(f, 10, 64)
		if err != nil {
			panic(err) // can't happen: the kernel writes numbers
		}
		sum += time.Duration(n) * Tick
	}
	return sum
}

// Downloads that resume from existing data.

// IOCounter returns a value from /proc/PID/io: the bytes that a process has read (rchar) or written (wchar),
// for files and sockets together.
func (p *Process) IOCounter(t testing.TB, key string) int64 {
	t.Helper()
	_, rest, _ := strings.Cut("\n"+p.ReadProc(t, "io"), "\n"+key+": ")
	var n int64
	if _, err := fmt.Sscan(rest, &n); err != nil {
		t.Fatalf("no %s in /proc/PID/io: %v", key, err)
	}
	return n
}

// SentBytes returns the bytes that a process has sent, including frames and encryption. It is only valid for a
// process that reads from the page cache and writes almost nothing else.
func (p *Process) SentBytes(t testing.TB) int64 { t.Helper(); return p.IOCounter(t, "wchar") }
