package group

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"golang.org/x/time/rate"

	"github.com/wasmill/wasmill/raftstore/peer"
)

func TestRaftLogger(t *testing.T) {
	var out bytes.Buffer
	handler := slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug,
		ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
			if a.Key == slog.TimeKey {
				return slog.Attr{}
			}
			return a
		}})
	l := newRaftLogger(slog.New(handler))
	l.Trace("t")
	l.Debug("d")
	l.Info("i", "servers", hclog.Fmt("%d of %s", 1, "x"))
	l.Debug("nothing", "to format", hclog.Format{})
	l.With("group", "g").Named("sub").Warn("w", "k", 2)
	l.ResetNamed("other").Error("e")
	l.Error("failed to take snapshot", "error", errors.New("the disk is full"))
	l.Error("failed to take snapshot", "error", errors.New("cannot take snapshot now, wait until the configuration entry at 13 has been applied"))
	l.Error("failed to get log", "servers", hclog.Fmt("x"), "error", raft.ErrLogNotFound)
	l.Error("failed to get log", "error", errors.New("bad sector"))
	l.Error("failed to install snapshot", "error", peer.ErrUnreachable)
	l.Warn("failed to contact", "server-id", "2")
	l.StandardLogger(nil).Print("standard")
	want := `level=DEBUG msg="raft: d"
level=DEBUG msg="raft: i" servers="1 of x"
level=DEBUG msg="raft: nothing" "to format"=[]
level=WARN msg="raft.sub: w" group=g k=2
level=ERROR msg="other: e"
level=ERROR msg="raft: failed to take snapshot" error="the disk is full"
level=DEBUG msg="raft: failed to take snapshot" error="cannot take snapshot now, wait until the configuration entry at 13 has been applied"
level=DEBUG msg="raft: failed to get log" servers=x error="log not found"
level=ERROR msg="raft: failed to get log" error="bad sector"
level=DEBUG msg="raft: failed to install snapshot" error="the broker cannot be reached"
level=DEBUG msg="raft: failed to contact" server-id=2
level=DEBUG msg=standard
`
	if got := out.String(); got != want {
		t.Errorf("logged\n%s, want\n%s", got, want)
	}
	if l.IsTrace() || !l.IsDebug() || !l.IsInfo() || !l.IsWarn() || !l.IsError() {
		t.Error("wrong levels are enabled")
	}
	if l.GetLevel() != hclog.Debug {
		t.Errorf("level is %v", l.GetLevel())
	}
	with := l.With("a", 1)
	if got := with.ImpliedArgs(); len(got) != 2 || len(l.ImpliedArgs()) != 0 || !strings.HasPrefix(with.Name(), "raft") {
		t.Errorf("implied arguments %v, name %s", got, with.Name())
	}
}

func TestGroupsShareOneMessageAboutAFullDisk(t *testing.T) {
	defer func(old *rate.Limiter) { fullDiskLines = old }(fullDiskLines)
	fullDiskLines = rate.NewLimiter(0, 1)
	var out bytes.Buffer
	for range 3 {
		l := newRaftLogger(slog.New(slog.NewTextHandler(&out, nil)))
		l.Error("failed to append to logs", "error", fmt.Errorf("allocate: %w", syscall.ENOSPC))
		l.Error("failed to append to logs", "error", syscall.EIO)
	}
	if full, other := strings.Count(out.String(), syscall.ENOSPC.Error()), strings.Count(out.String(), syscall.EIO.Error()); full != 1 || other != 3 {
		t.Errorf("logged\n%s", &out)
	}
}

// A candidate asks twice when a leadership is handed over, as happens for the partitions of each new topic.
func TestRepeatedVoteRequestIsNoWarning(t *testing.T) {
	var out bytes.Buffer
	config, store := raft.DefaultConfig(), raft.NewInmemStore()
	config.LocalID = "voter"
	config.Logger = newRaftLogger(slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelWarn})))
	address, transport := raft.NewInmemTransport("")
	voter, err := raft.NewRaft(config, &raft.MockFSM{}, store, store, raft.NewInmemSnapshotStore(), transport)
	mustDo(t, err)
	_, candidate := raft.NewInmemTransportWithTimeout("", time.Minute)
	candidate.Connect(address, transport)
	request := &raft.RequestVoteRequest{
		RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("candidate"), Addr: []byte("candidate")}, Term: 1,
	}
	for range 2 {
		var response raft.RequestVoteResponse
		if err := candidate.RequestVote(config.LocalID, address, request, &response); err != nil || !response.Granted {
			t.Errorf("%+v, %v", response, err)
		}
	}
	mustDo(t, voter.Shutdown().Error())
	if out.Len() > 0 {
		t.Errorf("logged %s", &out)
	}
}
