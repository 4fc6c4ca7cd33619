package raftnode

import (
	"context"
	"log/slog"

	"github.com/hashicorp/go-hclog"
)

// raftLogger implements hclog.Logger and writes the messages of hashicorp/raft to a slog.Logger. It logs
// errors of this member as warnings and everything else at debug level. This is because Raft reports each
// election and makes a thousand attempts per hour to reach an offline member. Package coord logs changes of
// the members' states for operators.
type raftLogger struct {
	hclog.Logger // a null logger, for the methods that hashicorp/raft does not use
	log          *slog.Logger
}

func newRaftLogger(log *slog.Logger) raftLogger { return raftLogger{hclog.NewNullLogger(), log} }

// errorsOfOthers are the messages of hashicorp/raft v1.8.0 about faults of other members.
var errorsOfOthers = map[string]bool{
	"failed to appendEntries to":                                true,
	"failed to heartbeat to":                                    true,
	"failed to make requestVote RPC":                            true,
	"failed to pipeline appendEntries":                          true,
	"failed to start pipeline replication to":                   true,
	"failed to send snapshot to":                                true,
	"failed to install snapshot":                                true,
	"failed to receive whole snapshot":                          true,
	"failed to decode incoming command":                         true,
	"failed to flush response":                                  true,
	"failed to accept connection":                               true,
	"peer has newer term, stopping replication":                 true,
	"peer sees incorrect leader":                                true,
	"target does not support pre-vote RPC, treating as granted": true,
}

func (r raftLogger) Log(level hclog.Level, msg string, args ...any) {
	to := slog.LevelDebug
	if level >= hclog.Error && !errorsOfOthers[msg] {
		to = slog.LevelWarn
	}
	if r.log.Enabled(context.Background(), to) {
		r.log.Log(context.Background(), to, "raft: "+msg, args...)
	}
}

func (r raftLogger) Debug(msg string, args ...any) { r.Log(hclog.Debug, msg, args...) }
func (r raftLogger) Info(msg string, args ...any)  { r.Log(hclog.Info, msg, args...) }
func (r raftLogger) Warn(msg string, args ...any)  { r.Log(hclog.Warn, msg, args...) }
func (r raftLogger) Error(msg string, args ...any) { r.Log(hclog.Error, msg, args...) }

func (r raftLogger) With(args ...any) hclog.Logger { return raftLogger{r.Logger, r.log.With(args...)} }
