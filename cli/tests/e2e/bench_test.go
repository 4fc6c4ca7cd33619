package e2e

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// rows defines the benchmark table. Each row measures complete commands, from the start to the exit of the
// process, in comparison with common tools and the same data.
var rows = []struct {
	name string
	run  func(*trial)
}{
	{"add", rowAdd},
	{"add-many", rowAddMany},
	{"add-named", rowAddNamed},
	{"add-scale", rowAddScale},
	{"million-files", rowMillionFiles},
	{"grown", rowGrown},
	{"send-cold", rowSendCold},
	{"get", rowGet},
	{"get-busy-disk", rowBusyDisk},
	{"get-sealed", rowSealed},
	{"get-private", rowPrivateGet},
	{"four", rowFour},
	{"four-limited", rowFourLimited},
	{"crowd", rowCrowd},
	{"crowd-limited", rowCrowdLimited},
	{"fleet", rowFleet},
	{"swarm-1", rowSwarm(equalFiles(1), 1.25)},
	{"swarm-40", rowSwarm(equalFiles(40), 1.5)},
	{"swarm-400", rowSwarm(equalFiles(400), 1.5)},
	{"swarm-4000", rowSwarm(equalFiles(4000), 1.25)},
	{"swarm-mixed", rowSwarm(mixedFiles, 1.5)},
	{"swarm-far", rowSwarmFar},
	{"swarm-homes", rowSwarmHomes},
	{"swarm-office-get", rowSwarmOffice((*swarm).prepareGetWithDaemons)},
	{"swarm-office-follow", rowSwarmOffice((*swarm).prepareFollow)},
	{"swarm-office-pin", rowSwarmOffice((*swarm).preparePin)},
	{"swarm-office-sync", rowSwarmOffice((*swarm).prepareSync)},
	{"swarm-wifi-1", rowSwarmWiFi(equalFiles(1), false)},
	{"swarm-wifi-400", rowSwarmWiFi(equalFiles(400), false)},
	{"swarm-air-1", rowSwarmWiFi(equalFiles(1), true)},
	{"swarm-air-400", rowSwarmWiFi(equalFiles(400), true)},
	{"swarm-alone-1", rowSwarmAlone(equalFiles(1))},
	{"swarm-alone-4000", rowSwarmAlone(equalFiles(4000))},
	{"swarm-fast-1", rowSwarmFast(equalFiles(1))},
	{"swarm-fast-4000", rowSwarmFast(equalFiles(4000))},
	{"swarm-apart-1", rowSwarmApart(equalFiles(1))},
	{"swarm-apart-1000", rowSwarmApart(equalFiles(1000))},
	{"thousand", rowThousand},
	{"server", rowServer},
	{"server-full", rowServerFull},
	{"departed", rowDeparted},
	{"many", rowMany},
	{"many-tiny", rowManyTiny},
	{"tiny", rowTiny},
	{"interfaces-small", rowInterfaces(0, oneSmallFile)},
	{"interfaces-large", rowInterfaces(0, oneLargeFile)},
	{"interfaces-files", rowInterfaces(0, smallFileSet(2000), smallFileSet(20_000))},
	{"interfaces-deep", rowInterfaces(0, deepTree)},
	{"interfaces-far-small", rowInterfaces(interfacesTrip, oneSmallFile)},
	{"interfaces-far-large", rowInterfaces(interfacesTrip, oneLargeFile)},
	{"interfaces-far-files", rowInterfaces(interfacesTrip, smallFileSet(2000), smallFileSet(20_000))},
	{"interfaces-far-deep", rowInterfaces(interfacesTrip, deepTree)},
	{"text-20", rowText(20, 1.05)},
	{"text-100", rowText(100, 1.2)},
	{"text-300", rowText(300, 1.3)},
	{"update-15000", rowUpdate(writeProject, false)},
	{"update-15000-daemon", rowUpdate(writeProject, true)},
	{"update-100000", rowUpdate(writeHundredThousand, false)},
	{"update-100000-daemon", rowUpdate(writeHundredThousand, true)},
	{"idle", rowIdle},
	{"idle-public", rowIdlePublic},
	{"killed", rowKilled},
	{"damaged", rowDamaged},
	{"far", rowFar},
	{"far-many", rowFarMany},
	{"far-send", rowFarSend},
	{"lossy", rowLossy},
	{"lossy-bbr", rowLossyBBR},
	{"house", rowHouse},
	{"house-5", rowHouseAt(5, false)},
	{"house-5-quic", rowHouseAt(5, true)},
	{"house-20", rowHouseAt(20, false)},
	{"house-20-quic", rowHouseAt(20, true)},
	{"house-100", rowHouseAt(100, false)},
	{"house-100-quic", rowHouseAt(100, true)},
	{"house-three", rowHouseThree},
	{"house-rough", rowHouseRough},
	{"house-short", rowHouseShort},
	{"house-first", rowHouseFirst},
	{"house-lossy", rowHouseLossy},
	{"house-routers", rowHouseRouters},
	{"liar", rowLiar},
	{"slow", rowSlow},
	{"besieged", rowBesieged},
	{"large", rowLarge},
	{"sync-text", rowSyncText},
	{"sync-edits", rowSyncEdits},
	{"sync-many", rowSyncMany},
	{"sync-tiny", rowSyncTiny},
	{"sync-million", rowSyncMillion},
}

// BenchmarkTransfer measures the rows of the table and prints it. It fails if a result misses its limit. Rows
// whose tools are missing are skipped. The programs run in alternating rounds, of which the table has the
// medians:
//
//	CGO_ENABLED=0 go test ./cli/tests/e2e -run xxx -bench Transfer -benchtime 3x -timeout 2h
//
// To run a single row, use for example -bench Transfer/add. With -v each row is also printed when it is
// complete. Files are created below $TMPDIR, up to 25 GiB. They should fit into the page cache, except for
// the row "large". With -args -no-avx512, no program uses AVX-512, as on most laptops.
//
// Output files are deleted only at the end of a row, except for single large files. On ext4 without a
// journal, creating files soon after deleting many takes ten times as long, which would affect the next
// program.
func BenchmarkTransfer(b *testing.B) {
	processor := chooseInstructions(b)
	var all []*trial
	for _, row := range rows {
		done := len(all)
		b.Run(row.name, func(b *testing.B) {
			x := &trial{TB: b, row: row.name, full: true, more: b.Loop}
			all = append(all, x)
			row.run(x)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(x.rounds), "rounds")
		})
		if testing.Verbose() && len(all) > done { // the group benchmarks may not be selected
			printTable(os.Stderr, all[done:])
		}
	}
	printTable(os.Stdout, all)
	fmt.Println(processor)
}

// variants lists the rows that repeat another row or test under other conditions, only to measure the speed.
var variants = []string{"million-files", "grown", "get-busy-disk", "get-sealed", "get-private", "four-limited", "crowd", "crowd-limited", "lossy-bbr", "many-tiny", "sync-tiny", "sync-million",
	"text-100", "text-300", "update-15000-daemon", "update-100000", "update-100000-daemon"}

// TestTransfer runs each row of BenchmarkTransfer once with small files, the variants only with TESTS=soak. It checks
// the results but not the times.
func TestTransfer(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a minute")
	for _, row := range rows {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			family, _, _ := strings.Cut(row.name, "-")
			onlyMeasures := slices.Contains(variants, row.name) || family == "house" || family == "swarm"
			repeatsInterfaces := family == "interfaces" && row.name != "interfaces-deep"
			if onlyMeasures || repeatsInterfaces {
				testset.SoakOnly(t, "only measures")
			}
			x := &trial{TB: t, row: row.name, more: func() bool { return false }}
			row.run(x)
			for _, l := range x.lines {
				t.Logf("%s: %s", l.what, l.measured)
			}
		})
	}
}

// trial is the state of one row during its measurement.
type trial struct {
	testing.TB
	row  string
	full bool // use the sizes of the table, and check its limits
	// more reports whether to run another round.
	more    func() bool
	rounds  int
	lines   []line
	skipped string // reason
}

// Skip and Skipf store the reason for the table, because a skipped benchmark prints nothing without -v.
func (x *trial) Skip(args ...any) { x.skipped = fmt.Sprint(args...); x.TB.Skip(args...) }

func (x *trial) Skipf(format string, args ...any) {
	x.skipped = fmt.Sprintf(format, args...)
	x.TB.Skip(x.skipped)
}

// line is one line of the printed table.
type line struct{ what, measured, number, verdict string }

func printTable(w io.Writer, all []*trial) {
	out := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(out, "\nrow\trounds\twhat\tmeasured\tgoal\t")
	for _, x := range all {
		if x.Skipped() {
			fmt.Fprintf(out, "%s\t\tskipped\t%s\t\t\n", x.row, x.skipped)
		}
		for _, l := range x.lines {
			fmt.Fprintf(out, "%s\t%d\t%s\t%s\t%s\t%s\n", x.row, x.rounds, l.what, l.measured, l.number, l.verdict)
		}
	}
	out.Flush()
}

// scaled returns a size or number: full for the table, otherwise small.
func (x *trial) scaled(full, small int64) int64 {
	if x.full {
		return full
	}
	return small
}

// note adds a line without a limit.
func (x *trial) note(what, format string, args ...any) {
	x.lines = append(x.lines, line{what: what, measured: fmt.Sprintf(format, args...)})
}

// atLeast and atMost check limits that depend on the size and the machine. A row can only fail because of
// them at full size.
func (x *trial) atLeast(what string, got, number float64, unit string) {
	x.Helper()
	x.judge(what, got, "≥", number, unit, got >= number, !x.full)
}

func (x *trial) atMost(what string, got, number float64, unit string) {
	x.Helper()
	x.judge(what, got, "≤", number, unit, got <= number, !x.full)
}

// hardLimit checks a limit that applies to all sizes and machines.
func (x *trial) hardLimit(what string, got, number float64, unit string) {
	x.Helper()
	x.judge(what, got, "≤", number, unit, got <= number, false)
}

// judge adds a line with a limit, and fails the row if a relevant limit is missed.
func (x *trial) judge(what string, got float64, relation string, number float64, unit string, held, lenient bool) {
	x.Helper()
	l := line{what, fmt.Sprintf("%.4g %s", got, unit), fmt.Sprintf("%s %.4g", relation, number), "ok"}
	if !held {
		l.verdict = "MISSED"
	}
	if !held && !lenient {
		x.Errorf("%s: %s, want %s", what, l.measured, l.number)
	}
	x.lines = append(x.lines, l)
}

// contender is one program or method in a comparison. run runs it once with separate files, and returns the
// duration of the relevant part.
type contender struct {
	name string
	run  func(round int) time.Duration
}

// contest runs contenders in alternating rounds, in a different order each time, and returns their times.
// Each trial has only one contest.
func (x *trial) contest(bytes int64, contenders ...contender) map[string]values {
	took := map[string]values{}
	x.runRounds(func(round int) {
		for i := range contenders {
			c := contenders[(i+round)%len(contenders)]
			took[c.name] = append(took[c.name], c.run(round).Seconds())
		}
	})
	for _, c := range contenders {
		x.note(c.name, "%s", took[c.name].seconds(bytes))
	}
	return took
}

// runRounds calls run for each round. A trial may call it only once.
func (x *trial) runRounds(run func(round int)) {
	for again := true; again; x.rounds++ {
		if x.full && !x.more() {
			break
		}
		run(x.rounds)
		again = x.full
	}
}

// endOnlyRound ends a trial that takes too long for several rounds.
func (x *trial) endOnlyRound() {
	for x.more() {
	}
	x.rounds = 1
}

// values are the results of several rounds, in seconds if they are from a contest.
type values []float64

// median returns the middle value, or the larger of two.
func (v values) median() float64 { return slices.Sorted(slices.Values(v))[len(v)/2] }

// seconds describes the median and the extremes, and the rate if bytes is not 0.
func (v values) seconds(bytes int64) string {
	s := fmt.Sprintf("%.4g s (%.4g–%.4g)", v.median(), slices.Min(v), slices.Max(v))
	if bytes > 0 {
		s += fmt.Sprintf(", %.0f MB/s", float64(bytes)/v.median()/1e6)
	}
	return s
}

// commandResult is the result and the resource use of a p2pshare command.
type commandResult struct {
	took   time.Duration
	last   lab.Event
	events []lab.Event
	memory int64 // maximum resident memory in bytes; 0 if unknown
	cpu    time.Duration
}

// run runs a command of p that must succeed, with its network flags.
func (x *trial) run(p *lab.Peer, args ...string) commandResult {
	x.Helper()
	c := p.Command(x.Context(), slices.Concat(args, p.Flags)...)
	r, err := watch(c, func(lab.Event) {})
	if err != nil {
		x.Fatalf("p2pshare %s: %v", strings.Join(args, " "), err)
	}
	return r
}

// watch runs a command and calls on for each of its events.
func watch(c *exec.Cmd, on func(lab.Event)) (commandResult, error) {
	var r commandResult
	var stderr bytes.Buffer
	c.Stderr = &stderr
	out, err := c.StdoutPipe()
	if err != nil {
		return r, err
	}
	began := time.Now()
	if err := c.Start(); err != nil {
		return r, err
	}
	lines := bufio.NewScanner(out)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		var e lab.Event
		if err = json.Unmarshal(lines.Bytes(), &e); err != nil {
			break
		}
		// Read the peak with each event, because it is not available after the process has exited. The last
		// of ten events per second is printed just before that.
		r.memory = max(r.memory, peakOf(c.Process.Pid))
		r.events = append(r.events, e)
		r.last = e
		on(e)
	}
	if err = errors.Join(err, lines.Err(), c.Wait()); err != nil {
		return r, fmt.Errorf("%w\n%s", err, stderr.String())
	}
	r.took = time.Since(began)
	r.cpu = c.ProcessState.UserTime() + c.ProcessState.SystemTime()
	if len(r.events) == 0 {
		return r, errors.New("it printed nothing")
	}
	return r, nil
}

// peakOf returns the maximum resident memory of a process so far, or 0 if it is unknown. The kernel's rusage
// would also include the parent's memory before the exec.
func peakOf(pid int) int64 {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0
	}
	_, rest, _ := strings.Cut(string(status), "\nVmHWM:")
	var kib int64
	fmt.Sscan(rest, &kib)
	return kib << 10
}

// tool runs a program and returns how long it took.
func (x *trial) tool(args ...string) time.Duration {
	x.Helper()
	began := time.Now()
	if out, err := exec.CommandContext(x.Context(), args[0], args[1:]...).CombinedOutput(); err != nil {
		x.Fatalf("%s: %v\n%.2000s", strings.Join(args, " "), err, out)
	}
	return time.Since(began)
}

// prepareWrite gives each program the same conditions for writing this number of bytes. It writes out the
// data of earlier programs. It also uses and frees as much memory, because a virtual machine returns free memory
// to its host. Getting it back can take longer than the download, and would hit the programs by chance.
func (x *trial) prepareWrite(bytes int64) {
	x.Helper()
	if !x.full {
		return
	}
	x.tool("sync")
	touchMemory(x, bytes+bytes/4)
}

// prepareCopy is like prepareWrite, and also reads the files below from, because some machines drop idle pages from their cache.
func (x *trial) prepareCopy(from string, bytes int64) {
	x.Helper()
	if x.full {
		x.tool("sh", "-c", `find "$0" -type f -exec cat {} + > /dev/null`, from)
	}
	x.prepareWrite(bytes)
}

// compareTimes checks that our median is at most limit times that of another contender.
func (x *trial) compareTimes(took map[string]values, ours, other string, limit float64) {
	x.Helper()
	x.atMost("time by that of "+other, took[ours].median()/took[other].median(), limit, "×")
}

// compareSynced checks that we are faster than another program followed by a wait for the disk.
func (x *trial) compareSynced(ours values, other string, synced values) {
	x.Helper()
	x.note(other, "%s", synced.seconds(0))
	x.atMost("time by that of "+other, ours.median()/synced.median(), 0.9, "×")
}

// needs skips a row if its tools are not installed.
func (x *trial) needs(tools ...string) {
	x.Helper()
	for _, tool := range tools {
		if _, err := exec.LookPath(tool); err != nil {
			x.Skipf("%s is not installed", tool)
		}
	}
}

// remove deletes a large file. This does not slow down the next program.
func (x *trial) remove(path string) {
	x.Helper()
	if err := os.Remove(path); err != nil {
		x.Fatal(err)
	}
}

// sourcesOf returns the number of bytes from each peer of a download.
func sourcesOf(done lab.Event) map[string]int64 {
	given := map[string]int64{}
	list, _ := done["sources"].([]any)
	for _, s := range list {
		source := lab.Event(s.(map[string]any))
		given[source.Text("peer")] += source.Number("bytes")
	}
	return given
}

// percents returns the percentages of the total, sorted.
func percents(given map[string]int64) []float64 {
	var sum int64
	for _, n := range given {
		sum += n
	}
	var all []float64
	for _, n := range slices.Sorted(maps.Values(given)) {
		all = append(all, 100*float64(n)/float64(max(1, sum)))
	}
	return all
}
