package cli_test

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/rogpeppe/go-internal/testscript"
)

// TestMain lets the test binary also act as p2pshare, so that scripts can run it as a separate process.
func TestMain(m *testing.M) {
	testset.SpeedUp()
	testscript.Main(m, map[string]func(){
		"p2pshare": func() { os.Exit(cli.Main()) },
		"without":  runWithout,
	})
}

// TestScripts runs the scripts in testdata/script. Besides the commands of testscript they can use:
//
//	start NAME ARG…         run p2pshare --json ARG… in the background until it is
//	                        ready; sets $NAME_ADDR, $NAME_ID, $NAME_API, and
//	                        $NAME_LINK after an add
//	begin NAME REGEXP ARG…  the same, until a line of its stdout matches
//	end NAME SIGNAL CODE    send INT, TERM, HUP or KILL, and wait for this exit code; on Windows, always kill it
//	signal NAME SIGNAL      send it, and do not wait
//	finish NAME CODE        wait until it ends with this exit code, without a signal
//	awaits NAME REGEXP      wait until its stdout matches
//	told NAME REGEXP        check that its stdout so far matches
//	exits CODE ARG…         run p2pshare ARG… and check its exit code
//	until REGEXP ARG…       repeat p2pshare ARG… until its output matches
//	capture VAR REGEXP [NAME]
//	                        set $VAR to the match of the first group in stdout, or in that of NAME
//	mkfile NAME SIZE        create a file with random bytes; SIZE is like 3000 or 64M
//	same FILE FILE          check that two files have the same content
//	exec without NAME,… ARG…
//	                        on Linux, run a program on a system that refuses something:
//	                        a NAME in without_linux_test.go
//
// Each script has its own data directories, and all traffic stays on loopback. To use multicast, a script
// sets P2PSHARE_LAN_PORT to $LAN_PORT and clears P2PSHARE_NO_LAN.
func TestScripts(t *testing.T) {
	// Child processes inherit ignored signals but not handlers. An empty handler therefore gives the
	// processes of the scripts the default action, also if the tests run under nohup.
	if signal.Ignored(syscall.SIGHUP) {
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	}
	testscript.Run(t, testscript.Params{
		Dir:                 filepath.Join("testdata", "script"),
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		Setup: func(env *testscript.Env) error {
			for _, kv := range []string{
				"HOME=" + env.WorkDir,
				"P2PSHARE_HOME=" + filepath.Join(env.WorkDir, "home"),
				"P2PSHARE_LISTEN=/ip4/127.0.0.1/tcp/0",
				"P2PSHARE_NO_LAN=true",
				"GOMAXPROCS=" + strconv.Itoa(runtime.GOMAXPROCS(0)), // see testset.SpeedUp
				"ESC=\x1b[31m", "BIDI=\u202e", "NEWLINE=\n",
				// Programs built with -race sleep for a second before they exit.
				"GORACE=atexit_sleep_ms=0 " + os.Getenv("GORACE"),
			} {
				k, v, _ := strings.Cut(kv, "=")
				env.Setenv(k, v)
			}
			env.Values[processesKey{}] = map[string]*process{}
			port, err := freeUDPPort()
			env.Setenv("LAN_PORT", strconv.Itoa(port))
			return err
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"start":   cmdStart,
			"begin":   cmdBegin,
			"end":     cmdEnd,
			"signal":  cmdSignal,
			"finish":  cmdFinish,
			"awaits":  cmdAwaits,
			"told":    cmdTold,
			"exits":   cmdExits,
			"until":   cmdUntil,
			"capture": cmdCapture,
			"mkfile":  cmdMkfile,
			"same":    cmdSame,
		},
		Condition: func(cond string) (bool, error) {
			switch cond {
			case "root":
				return os.Geteuid() == 0, nil
			case "offline":
				return console.IsOffline(), nil
			case "slow":
				return testset.RunsSlow(), nil
			case "long":
				return !testset.Quick(), nil
			}
			return false, errors.New("unknown condition")
		},
	})
}

// freeUDPPort returns an unused port for the multicast of one script.
func freeUDPPort() (int, error) {
	c, err := net.ListenUDP("udp4", &net.UDPAddr{})
	if err != nil {
		return 0, err
	}
	defer c.Close()
	return c.LocalAddr().(*net.UDPAddr).Port, nil
}

// processMax is the timeout for background processes.
const processMax = 3 * time.Minute

type processesKey struct{}

// process is a p2pshare process that a script runs in the background.
type process struct {
	cmd    *exec.Cmd
	stderr lockedBuffer
	stdout lockedBuffer
	more   chan struct{} // signals new output or the end of stdout; capacity 1
	ended  chan struct{} // closed when the process has exited
}

// scriptEnv lists the environment variables that are passed to background processes.
var scriptEnv = []string{"HOME", "USERPROFILE", "PATH", "TMPDIR", "XDG_RUNTIME_DIR", "P2PSHARE_HOME", "P2PSHARE_LISTEN",
	"P2PSHARE_BOOTSTRAP", "P2PSHARE_PEER", "P2PSHARE_NO_LAN", "P2PSHARE_LAN_PORT", "P2PSHARE_NO_DHT"}

func startProcess(ts *testscript.TestScript, args []string) *process {
	exe, err := exec.LookPath("p2pshare")
	ts.Check(err)
	p := &process{cmd: exec.Command(exe, append([]string{"--json"}, args...)...),
		more: make(chan struct{}, 1), ended: make(chan struct{})}
	for _, key := range scriptEnv {
		if v := ts.Getenv(key); v != "" {
			p.cmd.Env = append(p.cmd.Env, key+"="+v)
		}
	}
	p.cmd.Dir = ts.MkAbs(".")
	p.cmd.Stderr = &p.stderr
	p.cmd.Stdout = io.MultiWriter(&p.stdout, signalWriter(p.more))
	ts.Check(p.cmd.Start())
	go func() { // ends with the process, which the deferred function kills
		defer close(p.ended)
		p.cmd.Wait()
	}()
	ts.Defer(func() {
		p.cmd.Process.Kill()
		<-p.ended
	})
	return p
}

// signalWriter sends a signal to the channel on each write.
type signalWriter chan struct{}

func (w signalWriter) Write(b []byte) (int, error) {
	select {
	case w <- struct{}{}:
	default: // a signal is already pending
	}
	return len(b), nil
}

// until waits until stdout matches.
func (p *process) until(ts *testscript.TestScript, match *regexp.Regexp) {
	giveUp := time.After(processMax)
	for !match.MatchString(p.stdout.String()) {
		select {
		case <-p.more:
			continue
		case <-p.ended:
			if match.MatchString(p.stdout.String()) {
				return
			}
		case <-giveUp:
		}
		ts.Fatalf("stdout of %v does not match %q:\n%s\nstderr:\n%s", p.cmd.Args, match, p.stdout.String(), p.stderr.String())
	}
}

// wait waits until the process exits, and checks its exit code. It copies stderr to the script's log.
func (p *process) wait(ts *testscript.TestScript, name string, code string) {
	select {
	case <-p.ended:
	case <-time.After(processMax):
		ts.Fatalf("%s does not end; stderr:\n%s", name, p.stderr.String())
	}
	ts.Logf("[%s: stderr]\n%s", name, p.stderr.String())
	if got := strconv.Itoa(p.cmd.ProcessState.ExitCode()); got != code {
		ts.Fatalf("%s exited with %s, want %s", name, got, code)
	}
}

func processes(ts *testscript.TestScript) map[string]*process {
	return ts.Value(processesKey{}).(map[string]*process)
}

func named(ts *testscript.TestScript, name string) *process {
	p := processes(ts)[name]
	if p == nil {
		ts.Fatalf("no process is called %q", name)
	}
	return p
}

func cmdStart(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: start NAME ARG…")
	}
	p := startProcess(ts, args[1:])
	processes(ts)[args[0]] = p
	p.until(ts, regexp.MustCompile(`(?m)^{"event":"ready".*}$`))
	for line := range strings.Lines(p.stdout.String()) {
		var e struct {
			Event, Link, API string
			PeerID           string `json:"peer_id"`
			Addrs            []string
		}
		ts.Check(json.Unmarshal([]byte(line), &e))
		switch e.Event {
		case "added":
			ts.Setenv(args[0]+"_LINK", e.Link)
		case "ready":
			ts.Setenv(args[0]+"_ID", e.PeerID)
			ts.Setenv(args[0]+"_ADDR", e.Addrs[0])
			ts.Setenv(args[0]+"_API", e.API)
		}
	}
}

func cmdBegin(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 3 {
		ts.Fatalf("usage: begin NAME REGEXP ARG…")
	}
	match, err := regexp.Compile(args[1])
	ts.Check(err)
	p := startProcess(ts, args[2:])
	processes(ts)[args[0]] = p
	p.until(ts, match)
}

func cmdEnd(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 3 {
		ts.Fatalf("usage: end NAME INT|TERM|HUP|KILL CODE")
	}
	cmdSignal(ts, neg, args[:2])
	code := args[2]
	if runtime.GOOS == "windows" {
		code = "1" // of a process that was killed
	}
	named(ts, args[0]).wait(ts, args[0], code)
}

func cmdSignal(ts *testscript.TestScript, neg bool, args []string) {
	signals := map[string]syscall.Signal{"INT": syscall.SIGINT, "TERM": syscall.SIGTERM, "KILL": syscall.SIGKILL, "HUP": syscall.SIGHUP}
	if neg || len(args) != 2 || signals[args[1]] == 0 {
		ts.Fatalf("usage: signal NAME INT|TERM|HUP|KILL")
	}
	signal := signals[args[1]]
	if runtime.GOOS == "windows" {
		signal = syscall.SIGKILL // the only one there
	}
	ts.Check(named(ts, args[0]).cmd.Process.Signal(signal))
}

func cmdFinish(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: finish NAME CODE")
	}
	named(ts, args[0]).wait(ts, args[0], args[1])
}

func cmdAwaits(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: awaits NAME REGEXP")
	}
	match, err := regexp.Compile(args[1])
	ts.Check(err)
	named(ts, args[0]).until(ts, match)
}

func cmdTold(ts *testscript.TestScript, neg bool, args []string) {
	if len(args) != 2 {
		ts.Fatalf("usage: [!] told NAME REGEXP")
	}
	match, err := regexp.Compile("(?m)" + args[1])
	ts.Check(err)
	if stdout := named(ts, args[0]).stdout.String(); match.MatchString(stdout) == neg {
		ts.Fatalf("stdout of %s matches %q = %v:\n%s", args[0], match, !neg, stdout)
	}
}

func cmdExits(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 1 {
		ts.Fatalf("usage: exits CODE ARG…")
	}
	err := ts.Exec("p2pshare", args[1:]...)
	code := 0
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		code = exit.ExitCode()
	} else {
		ts.Check(err)
	}
	if strconv.Itoa(code) != args[0] {
		ts.Fatalf("p2pshare exited with %d, want %s", code, args[0])
	}
}

func cmdUntil(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: until REGEXP ARG…")
	}
	match, err := regexp.Compile("(?m)" + args[0])
	ts.Check(err)
	for giveUp := time.Now().Add(processMax); ; time.Sleep(100 * time.Millisecond) { // leave the processor to the peers
		err := ts.Exec("p2pshare", args[1:]...)
		if output := ts.ReadFile("stdout") + ts.ReadFile("stderr"); match.MatchString(output) {
			return
		} else if time.Now().After(giveUp) {
			ts.Fatalf("p2pshare %v does not print what matches %q (%v):\n%s", args[1:], args[0], err, output)
		}
	}
}

func cmdCapture(ts *testscript.TestScript, neg bool, args []string) {
	if neg || (len(args) != 2 && len(args) != 3) {
		ts.Fatalf("usage: capture VAR REGEXP [NAME]")
	}
	stdout := ts.ReadFile("stdout")
	if len(args) == 3 {
		stdout = named(ts, args[2]).stdout.String()
	}
	m := regexp.MustCompile(args[1]).FindStringSubmatch(stdout)
	if len(m) != 2 {
		ts.Fatalf("no group of %q matches in stdout", args[1])
	}
	ts.Setenv(args[0], m[1])
}

func cmdMkfile(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: mkfile NAME SIZE")
	}
	digits, mega := strings.CutSuffix(args[1], "M")
	n, err := strconv.ParseInt(digits, 10, 64)
	ts.Check(err)
	if mega {
		n <<= 20
	}
	f, err := os.Create(ts.MkAbs(args[0]))
	ts.Check(err)
	defer f.Close()
	var seed [32]byte
	copy(seed[:], args[0])
	_, err = io.CopyN(f, rand.NewChaCha8(seed), n)
	ts.Check(err)
}

func cmdSame(ts *testscript.TestScript, neg bool, args []string) {
	if len(args) != 2 {
		ts.Fatalf("usage: same FILE FILE")
	}
	if same := sameFiles(ts, ts.MkAbs(args[0]), ts.MkAbs(args[1])); same == neg {
		ts.Fatalf("%s and %s: same bytes = %v", args[0], args[1], same)
	}
}

func sameFiles(ts *testscript.TestScript, a, b string) bool {
	var readers [2]*bufio.Reader
	for i, name := range []string{a, b} {
		f, err := os.Open(name)
		ts.Check(err)
		defer f.Close()
		readers[i] = bufio.NewReaderSize(f, 1<<20)
	}
	var x, y [64 << 10]byte
	for {
		n, errX := io.ReadFull(readers[0], x[:])
		m, errY := io.ReadFull(readers[1], y[:])
		if !bytes.Equal(x[:n], y[:m]) {
			return false
		}
		if errX != nil || errY != nil {
			return (errX != nil) == (errY != nil)
		}
	}
}

// lockedBuffer is a buffer for concurrent reading and writing.
type lockedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer // guarded by mu
}

func (l *lockedBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *lockedBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}
