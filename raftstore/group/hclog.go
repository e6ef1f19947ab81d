package group

import (
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"golang.org/x/time/rate"
)

// raftLogger is an hclog.Logger that writes to a slog.Logger. Raft's Info becomes Debug: raft logs every
// start, election and snapshot at Info, which is too much with thousands of groups.
type raftLogger struct {
	to   *slog.Logger
	name string
	args []any
}

func newRaftLogger(to *slog.Logger) hclog.Logger { return &raftLogger{to: to, name: "raft"} }

func slogLevel(l hclog.Level) slog.Level {
	switch {
	case l >= hclog.Error:
		return slog.LevelError
	case l == hclog.Warn:
		return slog.LevelWarn
	case l == hclog.Info || l == hclog.Debug:
		return slog.LevelDebug
	}
	return slog.LevelDebug - 4
}

func (l *raftLogger) enabled(level hclog.Level) bool {
	return l.to.Enabled(context.Background(), slogLevel(level))
}

// routine are raft's warnings and errors about what every group meets when another server is gone, starts or comes back.
// With thousands of groups they would hide what matters; who connects the servers says once that one is gone.
var routine = map[string]bool{
	"appendEntries rejected, sending older logs": true, "Election timeout reached, restarting election": true,
	"failed to appendEntries to": true, "failed to contact": true, "failed to contact quorum of nodes, stepping down": true,
	"failed to get previous log": true, "peer has newer term, stopping replication": true,
	"failed to heartbeat to": true, "failed to make requestVote RPC": true, "failed to pipeline appendEntries": true,
	"heartbeat timeout reached, starting election":      true,
	"rejecting pre-vote request since we have a leader": true, "rejecting vote request since we have a leader": true,
	"rejecting vote request since our last index is greater": true, "rejecting pre-vote request since our last index is greater": true,
	"rejecting pre-vote request since node is not in configuration": true, "rejecting vote request since node is not in configuration": true,
	"no known peers, aborting election": true, "not part of stable configuration, aborting election": true,
	"skipping application of old log": true, "rejecting vote request since our last term is greater": true, "rejecting pre-vote request since our last term is greater": true,

	// An election that hands over a leadership, and the uncommitted entries that the former leader leaves.
	"duplicate requestVote from": true, "new leader elected, stepping down": true,
	"rejecting vote request since node is not a voter": true, "rejecting pre-vote request since node is not a voter": true,
	"heartbeat timeout reached, not part of a stable configuration or a non-voter, not triggering a leader election": true,
	"previous log term mis-match": true, "clearing log suffix": true,
}

// routineCauses are the texts of the errors with which further messages are routine.
var routineCauses = map[string][]string{
	"failed to take snapshot":    {"wait until the configuration entry", raft.ErrLeadershipTransferInProgress.Error()}, // it is retried
	"failed to get log":          {raft.ErrLogNotFound.Error()},                                                        // a snapshot is sent instead
	"failed to persist vote":     {errWithheld.Error()},
	"failed to install snapshot": {unreachable}, "failed to send snapshot to": {unreachable},
	"failed to start pipeline replication to": {unreachable},
}

// unreachable is the text of peer.ErrUnreachable, which the peer node logs once for all groups.
const unreachable = "the broker cannot be reached"

func isRoutine(msg string, args []any) bool {
	return routine[msg] || slices.ContainsFunc(routineCauses[msg], func(cause string) bool {
		return strings.Contains(fmt.Sprint(args...), cause)
	})
}

// fullDiskLines limits the messages about a full disk. All groups share the disk, and each logs every append that fails.
var fullDiskLines = rate.NewLimiter(rate.Every(10*time.Second), 1)

func repeatsFullDisk(args []any) bool {
	return slices.ContainsFunc(args, func(arg any) bool {
		err, _ := arg.(error)
		return isFull(err)
	}) && !fullDiskLines.Allow()
}

func (l *raftLogger) Log(level hclog.Level, msg string, args ...any) {
	if isRoutine(msg, args) || level >= hclog.Warn && repeatsFullDisk(args) {
		level = min(level, hclog.Debug)
	}
	if !l.enabled(level) {
		return
	}
	for i, a := range args {
		if f, ok := a.(hclog.Format); ok && len(f) > 0 {
			args[i] = fmt.Sprintf(fmt.Sprint(f[0]), f[1:]...)
		}
	}
	l.to.Log(context.Background(), slogLevel(level), l.name+": "+msg, args...)
}

func (l *raftLogger) Trace(msg string, args ...any) { l.Log(hclog.Trace, msg, args...) }
func (l *raftLogger) Debug(msg string, args ...any) { l.Log(hclog.Debug, msg, args...) }
func (l *raftLogger) Info(msg string, args ...any)  { l.Log(hclog.Info, msg, args...) }
func (l *raftLogger) Warn(msg string, args ...any)  { l.Log(hclog.Warn, msg, args...) }
func (l *raftLogger) Error(msg string, args ...any) { l.Log(hclog.Error, msg, args...) }

func (l *raftLogger) IsTrace() bool { return l.enabled(hclog.Trace) }
func (l *raftLogger) IsDebug() bool { return l.enabled(hclog.Debug) }
func (l *raftLogger) IsInfo() bool  { return l.enabled(hclog.Info) }
func (l *raftLogger) IsWarn() bool  { return l.enabled(hclog.Warn) }
func (l *raftLogger) IsError() bool { return l.enabled(hclog.Error) }

func (l *raftLogger) ImpliedArgs() []any { return l.args }
func (l *raftLogger) Name() string       { return l.name }

func (l *raftLogger) With(args ...any) hclog.Logger {
	all := append(l.args[:len(l.args):len(l.args)], args...)
	return &raftLogger{to: l.to.With(args...), name: l.name, args: all}
}

func (l *raftLogger) Named(name string) hclog.Logger { return l.ResetNamed(l.name + "." + name) }

func (l *raftLogger) ResetNamed(name string) hclog.Logger {
	return &raftLogger{to: l.to, name: name, args: l.args}
}

// SetLevel does nothing: the level is the slog handler's.
func (l *raftLogger) SetLevel(hclog.Level) {}

func (l *raftLogger) GetLevel() hclog.Level {
	for level := hclog.Trace; level < hclog.Error; level++ {
		if l.enabled(level) {
			return level
		}
	}
	return hclog.Error
}

func (l *raftLogger) StandardLogger(o *hclog.StandardLoggerOptions) *log.Logger {
	return log.New(l.StandardWriter(o), "", 0)
}

func (l *raftLogger) StandardWriter(*hclog.StandardLoggerOptions) io.Writer {
	return slog.NewLogLogger(l.to.Handler(), slog.LevelDebug).Writer()
}
