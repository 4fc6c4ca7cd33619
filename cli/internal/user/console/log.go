package console

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"sync"

	golog "github.com/ipfs/go-log/v2"
	"github.com/libp2p/go-libp2p/gologshim"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// Logger returns the logger for our own packages. It discards everything unless the user sets -v, log_file or
// log_level.
func (c *Console) Logger() *slog.Logger {
	switch {
	case c.log != nil:
	case c.Verbose == 0:
		c.log = slog.New(slog.DiscardHandler)
	default:
		c.log = newLogger(c.IO.Err, c.logLevel())
	}
	return c.log
}

// logLevel returns the log level that the flag -v selects. The setting log_level overrides it.
func (c *Console) logLevel() slog.Level {
	if c.Verbose > 1 {
		return slog.LevelDebug
	}
	return slog.LevelInfo
}

// OpenLog sets up the log of a daemon. If path is empty, it logs to stderr. If minLevel is nil, the flag -v selects the
// level. The caller must call closeLog at the end.
func (c *Console) OpenLog(path string, minLevel *slog.Level) (closeLog func() error, err error) {
	nothing := func() error { return nil }
	if path == "" && minLevel == nil {
		c.log = nil // Logger then creates one, depending on -v
		return nothing, nil
	}
	level := c.logLevel()
	if minLevel != nil {
		level = *minLevel
	}
	out := c.IO.Err
	closeLog = nothing
	if path != "" {
		f := &logFile{path: path}
		if err := f.open(); err != nil {
			return nil, fault.Errorf(fault.Failed, "log: %s", fault.OneLine(err.Error())).WithHint("choose a file in an existing folder with --log-file")
		}
		out = f
		closeLog = f.close
	}
	c.log = newLogger(out, level)
	return closeLog, nil
}

// SetUpLibp2pLogging discards the log messages of libp2p and its libraries, unless -v is set.
func (c *Console) SetUpLibp2pLogging() {
	level := golog.LevelFatal
	handler := slog.Handler(slog.DiscardHandler)
	if c.Verbose > 0 {
		handler = newLogger(c.IO.Err, slog.LevelWarn).Handler()
		level = golog.LevelError
	}
	golog.SetupLogging(golog.Config{Stderr: c.Verbose > 0, Level: level, Format: golog.PlaintextOutput})
	gologshim.SetDefaultHandler(handler)
}

func newLogger(to io.Writer, level slog.Level) *slog.Logger {
	return slog.New(newRepeatFoldingHandler(slog.NewTextHandler(to, &slog.HandlerOptions{Level: level})))
}

// logMax is the size in bytes at which a log file is renamed.
const logMax = 16 << 20

// logFile is a log file that is renamed to path.1 when it reaches logMax, replacing the previous path.1.
type logFile struct {
	path string

	mu   sync.Mutex
	file *os.File // guarded by mu; nil if the file could not be opened again
	size int64    // guarded by mu
}

func (l *logFile) open() error {
	f, err := osfile.OpenFile(l.path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	info, err := f.Stat()
	if err != nil {
		return errors.Join(err, f.Close())
	}
	l.size = info.Size()
	l.file = f
	if !info.Mode().IsRegular() {
		l.size = -1 << 62 // never rename a pipe or a terminal
	}
	return nil
}

// Write appends a line. If that fails, the line is lost, because a full disk must not stop the daemon.
func (l *logFile) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.size+int64(len(line)) > logMax && l.file != nil {
		l.file.Close()
		osfile.Rename(l.path, l.path+".1") // after an error, the file grows until a later line succeeds
		l.file = nil
	}
	if l.file == nil {
		if err := l.open(); err != nil {
			return 0, fmt.Errorf("log: %w", err)
		}
	}
	n, err := l.file.Write(line)
	l.size += int64(n)
	return n, err
}

func (l *logFile) close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.file == nil {
		return nil
	}
	return l.file.Close()
}
