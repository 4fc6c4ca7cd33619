package home

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"
)

func mustOpen(t *testing.T, dir string) *Home {
	t.Helper()
	h, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { h.Close() })
	return h
}

func TestOpenMakesANewHome(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "a", "b")
	h := mustOpen(t, dir)
	if h.Dir() != dir {
		t.Errorf("Dir = %q, want %q", h.Dir(), dir)
	}
	if data, err := os.ReadFile(filepath.Join(dir, "format")); err != nil || string(data) != "2\n" {
		t.Errorf("format holds %q, %v, want \"2\\n\"", data, err)
	}
	if got := readPID(filepath.Join(dir, "lock")); got != os.Getpid() {
		t.Errorf("lock names process %d, want %d", got, os.Getpid())
	}
	if info, err := os.Stat(dir); err != nil || (runtime.GOOS != "windows" && info.Mode().Perm() != 0o700) {
		t.Errorf("home has mode %v, %v, want 0700", info.Mode(), err)
	}
	entries, err := os.ReadDir(dir)
	if err != nil || len(entries) != 2 {
		t.Errorf("home holds %v, %v, want format and lock", entries, err)
	}
}

func TestOpenOfANewHomeByManyAtOnce(t *testing.T) {
	for range 200 {
		dir := t.TempDir()
		var opening sync.WaitGroup
		for range 4 {
			opening.Go(func() {
				h, err := Open(dir)
				if err != nil && !errors.As(err, new(*HomeLockedError)) {
					t.Error(err)
				}
				h.Close()
			})
		}
		opening.Wait()
	}
}

func TestOpenGivesAnAbsolutePath(t *testing.T) {
	t.Chdir(t.TempDir())
	if h := mustOpen(t, "home"); !filepath.IsAbs(h.Dir()) {
		t.Errorf("Dir = %q, want an absolute path", h.Dir())
	}
}

func TestOpenAgainAfterClose(t *testing.T) {
	dir := t.TempDir()
	for range 3 {
		h := mustOpen(t, dir)
		var locked *HomeLockedError
		if _, err := Open(dir); !errors.As(err, &locked) || !errors.Is(err, ErrLocked) {
			t.Fatalf("Open of an open home = %v, want *HomeLockedError", err)
		}
		if *locked != (HomeLockedError{Dir: dir, PID: os.Getpid()}) {
			t.Errorf("error is %+v, want dir %s and our process %d", *locked, dir, os.Getpid())
		}
		for range 2 {
			if err := h.Close(); err != nil {
				t.Errorf("Close = %v", err)
			}
		}
		if got := readPID(filepath.Join(dir, "lock")); got != 0 {
			t.Errorf("after Close the lock names process %d, want none", got)
		}
	}
}

func TestOpenTakesWhatMayBeThereBeforehand(t *testing.T) {
	dir := t.TempDir()
	want := identityOf(t, dir) // a restored identity
	for _, name := range []string{"config.toml", ".DS_Store", ".format-123.tmp", "lock", "p2pshare.log"} {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(os.WriteFile(filepath.Join(dir, "trust.txt"), []byte("# friends\n"), 0o600),
		os.MkdirAll(filepath.Join(dir, "cache"), 0o700)); err != nil {
		t.Fatal(err)
	}
	mustOpen(t, dir)
	if got := identityOf(t, dir); got != want {
		t.Errorf("identity is %s, want %s", got, want)
	}
}

func TestOpenTakesAPreparedStore(t *testing.T) {
	disk := t.TempDir()
	if err := errors.Join(os.Mkdir(filepath.Join(disk, "ab"), 0o700), os.WriteFile(filepath.Join(disk, "ab", "old copy"), []byte("x"), 0o600)); err != nil {
		t.Fatal(err)
	}
	for name, prepare := range map[string]func(store string) error{
		"mount point":          func(store string) error { return os.Mkdir(store, 0o700) },
		"link":                 func(store string) error { return os.Symlink(disk, store) },
		"link to a disk away":  func(store string) error { return os.Symlink(filepath.Join(disk, "away"), store) },
		"directory with files": func(store string) error { return os.CopyFS(store, os.DirFS(disk)) },
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if err := prepare(filepath.Join(dir, "store")); err != nil {
				t.Skip(err) // Windows allows links only to some users
			}
			mustOpen(t, dir)
		})
	}
}

func TestOpenRefusesAndLeavesAlone(t *testing.T) {
	for _, test := range []struct{ name, file, data, want string }{
		{"a newer format", "format", "3\n", "has format 3, this p2pshare knows up to 2: upgrade p2pshare"},
		{"a format that is no number", "format", "one\n", "does not hold a version number"},
		{"an empty format", "format", "", "does not hold a version number"},
		{"a negative format", "format", "-1\n", "does not hold a version number"},
		{"a file called store", "store", "x", `"store": choose an empty folder`},
		{"a directory of other files", "thesis.odt", "x", `"thesis.odt": choose an empty folder`},
	} {
		t.Run(test.name, func(t *testing.T) {
			dir := t.TempDir()
			path := filepath.Join(dir, test.file)
			if err := os.WriteFile(path, []byte(test.data), 0o600); err != nil {
				t.Fatal(err)
			}
			if _, err := Open(dir); err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("Open = %v, want %q in it", err, test.want)
			}
			entries, _ := os.ReadDir(dir)
			if data, err := os.ReadFile(path); err != nil || string(data) != test.data || len(entries) != 1 {
				t.Errorf("the directory was changed: %v, %q, %v", entries, data, err)
			}
		})
	}
}

func TestOpenRefusesWhatIsNoDirectory(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(file); err == nil || !strings.Contains(err.Error(), "is not a folder: choose another home") {
		t.Errorf("Open of a file = %v", err)
	}
	if _, err := Open(filepath.Join(file, "below")); err == nil {
		t.Error("Open below a file = nil, want an error")
	}
	if _, err := Open(""); err == nil {
		t.Error("Open of no path = nil, want an error")
	}
}

func TestOpenRefusesWhatIsNotWritable(t *testing.T) {
	if runtime.GOOS == "windows" || os.Geteuid() == 0 {
		t.Skip("modes do not bind this user")
	}
	dir := t.TempDir()
	if err := os.Chmod(dir, 0o500); err != nil {
		t.Fatal(err)
	}
	defer os.Chmod(dir, 0o700)
	for _, home := range []string{dir, filepath.Join(dir, "below")} {
		if _, err := Open(home); !errors.Is(err, os.ErrPermission) || !strings.Contains(err.Error(), "is not writable") {
			t.Errorf("Open(%s) = %v, want that it is not writable", home, err)
		}
	}
}

func TestReadPIDSurvivesAnyContent(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	for data, want := range map[string]int{
		"": 0, "12\n": 0, " 12        \n": 12, "\x0012        \n": 12, " -5        \n": 0, " rubbish   \n": 0, "           \n": 0,
	} {
		if err := os.WriteFile(path, []byte(data), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := readPID(path); got != want {
			t.Errorf("readPID of %q = %d, want %d", data, got, want)
		}
	}
}

const homeDirEnv = "NODE_TEST_HOME_DIR"

// TestHomeChild is the child process of the next test. It keeps the data directory open until its standard
// input ends.
func TestHomeChild(t *testing.T) {
	dir := os.Getenv(homeDirEnv)
	if dir == "" {
		t.Skip("only as a child process")
	}
	mustOpen(t, dir)
	fmt.Println("opened", os.Getpid())
	io.Copy(io.Discard, os.Stdin)
}

func TestOpenIsLockedByAnotherProcessUntilItDies(t *testing.T) {
	dir := t.TempDir()
	child := exec.Command(os.Args[0], "-test.run=^TestHomeChild$")
	child.Env = append(os.Environ(), homeDirEnv+"="+dir)
	stdin, err := child.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	defer stdin.Close()
	stdout, err := child.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}
	line, err := bufio.NewReader(stdout).ReadString('\n')
	if want := fmt.Sprintf("opened %d\n", child.Process.Pid); err != nil || line != want {
		t.Fatalf("child says %q, %v, want %q", line, err, want)
	}
	_, err = Open(dir)
	var locked *HomeLockedError
	if !errors.As(err, &locked) || locked.Dir != dir || locked.PID != child.Process.Pid {
		t.Errorf("Open = %v, want *HomeLockedError for process %d", err, child.Process.Pid)
	}
	if text := fmt.Sprint(err); !strings.Contains(text, strconv.Itoa(child.Process.Pid)) || !strings.Contains(text, "stop it first") {
		t.Errorf("error %q does not say what to do", text)
	}
	child.Process.Kill() // without Close, so that the system must release the lock
	child.Wait()
	mustOpen(t, dir)
	if got := readPID(filepath.Join(dir, "lock")); got != os.Getpid() {
		t.Errorf("lock names process %d, want ours, %d", got, os.Getpid())
	}
}

// TestPIDBesideTheLock simulates an SMB share, where a locked file can't be read or written, with a directory
// in place of the file.
func TestPIDBesideTheLock(t *testing.T) {
	lock := filepath.Join(t.TempDir(), lockFile)
	if err := os.Mkdir(lock, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := writePID(lock, "4711"); err != nil || readPID(lock) != 4711 {
		t.Errorf("writePID = %v, then readPID = %d, want 4711", err, readPID(lock))
	}
	if err := writePID(lock, ""); err != nil || readPID(lock) != 0 {
		t.Errorf("writePID of none = %v, then readPID = %d, want 0", err, readPID(lock))
	}
}

// Commands such as stop open the directory only to see whether it is in use, and must not lock an earlier release out.
func TestOnlyRaiseFormatChangesTheFormat(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, formatFile)
	if err := os.WriteFile(file, []byte("1\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	h, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()

	if format, err := readAndCheckFormat(dir); format != 1 {
		t.Errorf("after Open, the format is %d, %v, want 1", format, err)
	}
	if err := h.RaiseFormat(); err != nil {
		t.Fatal(err)
	}
	if format, err := readAndCheckFormat(dir); format != Format {
		t.Errorf("after RaiseFormat, the format is %d, %v, want %d", format, err, Format)
	}
}
