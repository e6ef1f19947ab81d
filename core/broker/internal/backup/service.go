// Package backup takes a consistent cut of the cluster and keeps it readable while a client copies it. It also
// remembers the last backup, and receives the records of a topic that is restored.
//
// The broker that receives the request coordinates three steps:
//
//  1. Every broker holds new proposals on the partitions that it leads.
//  2. The coordinator reads the current metadata.
//  3. Every broker captures and releases each partition, then confirms that it was still the leader.
//
// An entry in the cut was proposed before step 1 ended. Whatever caused it was applied before that, so steps 2 and 3
// see the cause too. The cut is therefore a state that a power loss of all brokers could leave.
package backup

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/semaphore"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/admin"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/flows"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/core/task/backoff"
	"github.com/wasmill/wasmill/raftstore/peer"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

const (
	// A broker holds writes for at most firstHold. The limit doubles with each attempt, up to maxHold.
	firstHold, maxHold = 500 * time.Millisecond, 4 * time.Second
	// retryFor is how long Begin repeats attempts, for example during an election.
	retryFor = 10 * time.Second
	// maxLayoutPause is how long topics are neither created, deleted nor moved, if that keeps a cut from succeeding.
	maxLayoutPause = 5 * time.Second
	// pingWait and captureWait bound the calls to other brokers that do not delay writes.
	pingWait, captureWait = 2 * time.Second, 10 * time.Second
)

// Service serves backup sessions. It is safe for concurrent use.
type Service struct {
	ID        raft.ServerID
	Peers     remote.Peers // nil for a broker that is alone
	Directory *remote.Directory
	Catalog   *catalog.Catalog
	Image     func() *metadata.Image
	Refresh   func(context.Context) error // gets the newest metadata
	// ReadModule returns the bytes of the module with a SHA-256 hash.
	ReadModule func(ctx context.Context, hash string) ([]byte, error)
	Topics     *admin.Topics
	Loader     *transform.Loader
	FS         vfs.FS
	DataDir    string
	Original   func() error // fails if the data directory is a copy
	Logger     *slog.Logger

	local sessions
	last  lastBackup
}

// New completes svc, whose dependencies must be set.
func New(svc *Service) *Service {
	svc.local.catalog, svc.local.captured = svc.Catalog, map[string]*session{}
	svc.local.files = semaphore.NewWeighted(int64(reconcile.CachedSegments(svc.Topics.Changes.MaxFiles)))
	svc.last.open(svc.FS, svc.DataDir, svc.Logger)
	return svc
}

// Run answers other brokers. When ctx ends, it releases all sessions.
func (svc *Service) Run(ctx context.Context) {
	if svc.Peers != nil {
		svc.Peers.Handle(remote.ServiceBackup, func(ctx context.Context, _ raft.ServerID, b []byte) ([]byte, error) {
			var m message
			decoder := json.NewDecoder(bytes.NewReader(b))
			if err := decoder.Decode(&m); err != nil {
				return nil, errcode.New(errcode.InvalidRequest, "backup request of another broker: %w", err)
			}
			m.batches = b[decoder.InputOffset():]
			return svc.answer(ctx, m)
		})
		svc.followLast(ctx)
	}
	<-ctx.Done()
	svc.local.releaseAll()
}

// message is a request of remote.ServiceBackup.
type message struct {
	Step    string          `json:"step"`
	Session string          `json:"session"`
	Limit   time.Duration   `json:"limit_ns,omitempty"` // of stepHold and stepPause
	Read    *api.BackupRead `json:"read,omitempty"`     // of stepRead
	Last    time.Time       `json:"last,omitzero"`      // of stepLast
	Restore *restoreStep    `json:"restore,omitempty"`  // of stepRestore

	batches []byte // of stepRestore; they follow the JSON object
}

const (
	stepHold    = "hold"
	stepCapture = "capture" // the response is a JSON list of api.BackupPartition
	stepRead    = "read"    // the response is the data
	stepRenew   = "renew"
	stepRelease = "release"

	// Brokers of release 0.4.0 refuse the following steps. A backup succeeds without them.
	stepPause     = "pause"     // of the layout; a limit of 0 ends it
	stepDirectory = "directory" // the response is an api.BackupDirectory
	stepLast      = "last"      // the response is the time of the last backup
	stepRestore   = "restore"   // the response is an api.RestoredPartition
)

func (svc *Service) answer(ctx context.Context, m message) ([]byte, error) {
	switch {
	case m.Step == stepHold:
		return nil, svc.local.hold(m.Session, min(m.Limit, maxHold))
	case m.Step == stepCapture:
		list, err := svc.local.capture(ctx, m.Session)
		if err != nil {
			return nil, err
		}
		return json.Marshal(list)
	case m.Step == stepRead && m.Read != nil:
		return svc.local.read(ctx, make([]byte, 0, minChunk+chunkSpacing), *m.Read)
	case m.Step == stepRenew:
		svc.local.renew(m.Session)
	case m.Step == stepRelease:
		svc.local.release(m.Session)
	case m.Step == stepPause && m.Limit > 0:
		svc.Topics.Changes.Layout.Pause(min(m.Limit, maxLayoutPause))
	case m.Step == stepPause:
		svc.Topics.Changes.Layout.Resume()
	case m.Step == stepDirectory:
		return json.Marshal(svc.describeDirectory())
	case m.Step == stepLast:
		return json.Marshal(svc.last.advance(m.Last))
	case m.Step == stepRestore && m.Restore != nil:
		return svc.restoreHere(ctx, *m.Restore, m.batches)
	default:
		return nil, errcode.New(errcode.InvalidRequest, "unknown backup step %q; upgrade this broker", m.Step)
	}
	return nil, nil
}

func (svc *Service) call(ctx context.Context, to raft.ServerID, m message) ([]byte, error) {
	if to == svc.ID {
		return svc.answer(ctx, m)
	}
	if svc.Peers == nil || !svc.Directory.Reachable(to) {
		return nil, peer.ErrUnreachable
	}
	payload, err := json.Marshal(m)
	if err != nil {
		return nil, err
	}
	return svc.Peers.Call(ctx, to, remote.ServiceBackup, payload, m.batches)
}

// broadcast calls brokers concurrently. It returns the responses, and an error that names the brokers that failed.
func (svc *Service) broadcast(
	ctx context.Context, to []raft.ServerID, m message, wait time.Duration,
) (map[raft.ServerID][]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	responses, errs := make([][]byte, len(to)), make([]error, len(to))
	var calls sync.WaitGroup
	for n, id := range to {
		calls.Go(func() { responses[n], errs[n] = svc.call(ctx, id, m) })
	}
	calls.Wait()
	answered := map[raft.ServerID][]byte{}
	for n, id := range to {
		if errs[n] == nil {
			answered[id] = responses[n]
		} else {
			errs[n] = fmt.Errorf("broker %s: %w", id, errs[n])
		}
	}
	return answered, errors.Join(errs...)
}

func (svc *Service) brokers() []raft.ServerID { return append(svc.Directory.Others(), svc.ID) }

// Begin takes a cut. The session lasts until End, or until it is not renewed.
func (svc *Service) Begin(ctx context.Context) (*api.BackupSession, error) {
	until, retries := time.Now().Add(retryFor), backoff.New(100*time.Millisecond, 2*time.Second)
	first, paused := svc.Image(), false
	defer func() {
		if paused {
			_, _ = svc.broadcast(context.WithoutCancel(ctx), svc.brokers(), message{Step: stepPause}, pingWait) // else it expires
		}
	}()
	for limit := firstHold; ; limit = min(2*limit, maxHold) {
		id := rand.Text()
		session, err := svc.cut(ctx, id, limit)
		if err == nil {
			return session, nil
		}
		svc.End(context.WithoutCancel(ctx), id)
		if !paused && len(metadata.Diff(first, svc.Image()).Topics) > 0 {
			_, _ = svc.broadcast(ctx, svc.brokers(), message{Step: stepPause, Limit: maxLayoutPause}, pingWait) // best effort
			paused, until = true, time.Now().Add(retryFor)
			retries.Reset()
		}
		retries.Wait(ctx.Done())
		if ctx.Err() != nil || time.Now().After(until) {
			return nil, errcode.New(errcode.NotLeaderOrFollower, "cannot start a backup; it needs a metadata quorum, "+
				"a leader for every partition and brokers that support backups: %w", err)
		}
	}
}

func (svc *Service) cut(ctx context.Context, id string, limit time.Duration) (*api.BackupSession, error) {
	// Writes must not wait for a quorum or a broker that is already gone. Such a broker matters only if it leads.
	if err := svc.Refresh(ctx); err != nil {
		return nil, err
	}
	alive, absent := svc.broadcast(ctx, svc.brokers(), message{Step: stepRenew, Session: id}, pingWait)
	brokers := slices.DeleteFunc(svc.brokers(), func(id raft.ServerID) bool { _, ok := alive[id]; return !ok })

	holding, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if _, err := svc.broadcast(holding, brokers, message{Step: stepHold, Session: id, Limit: limit}, limit); err != nil {
		return nil, err
	}
	if err := svc.Refresh(holding); err != nil {
		return nil, err
	}
	image, takenAt := svc.Image(), time.Now().UTC()
	captured, err := svc.broadcast(ctx, brokers, message{Step: stepCapture, Session: id}, captureWait)
	if err != nil {
		return nil, err
	}
	session := &api.BackupSession{
		ID: id, ClusterID: image.ClusterID(), TakenAt: takenAt, ExpiresMs: sessionExpiry.Milliseconds(),
	}
	if session.Partitions, err = cover(image, captured); err != nil {
		return nil, errors.Join(err, absent)
	}
	if session.Directories, err = svc.directories(ctx, brokers); err != nil {
		return nil, err
	}
	if session.Aliases, err = svc.aliases(ctx, image); err != nil {
		return nil, err
	}
	placement := transform.Placement{Loader: svc.Loader, Image: image, Graph: flows.Of(image)}
	for _, t := range image.Topics() {
		if placement.Merged(ctx, t.Name) {
			session.Merged = append(session.Merged, t.Name)
		}
	}
	session.Metadata, err = image.Encode()
	return session, err
}

// aliases returns BackupSession.Aliases. The flow that shows them is not restored with a single topic.
func (svc *Service) aliases(ctx context.Context, image *metadata.Image) (map[string]json.RawMessage, error) {
	if !image.MakesPlainJSON() {
		return nil, nil
	}
	all, listers := map[string]json.RawMessage{}, new(transform.TopicAliases)
	for _, t := range image.Topics() {
		report, err := listers.Of(ctx, svc.Loader, t)
		if err == nil && report.List != nil {
			all[t.Name], err = json.Marshal(report.List)
		}
		if err != nil {
			return nil, fmt.Errorf("list the renamed fields of topic %s: %w", t.Name, err)
		}
	}
	return all, nil
}

// cover picks the capture of every partition of an image.
func cover(image *metadata.Image, captured map[raft.ServerID][]byte) ([]api.BackupPartition, error) {
	found := map[partitionID]api.BackupPartition{}
	for broker, response := range captured {
		var list []api.BackupPartition
		if err := json.Unmarshal(response, &list); err != nil {
			return nil, fmt.Errorf("response of broker %s: %w", broker, err)
		}
		for _, p := range list {
			p.Broker = string(broker)
			found[partitionID{p.TopicID, p.Partition}] = p
		}
	}
	all := []api.BackupPartition{}
	for _, t := range image.Topics() {
		for number := range t.Partitions {
			p, ok := found[partitionID{uint64(t.ID), number}]
			if !ok {
				return nil, fmt.Errorf("partition %s/%d has no available leader", t.Name, number)
			}
			all = append(all, p)
		}
	}
	return all, nil
}

// Renew extends a session on the brokers that can be reached. A later read reports the others.
func (svc *Service) Renew(ctx context.Context, id string) {
	_, _ = svc.broadcast(ctx, svc.brokers(), message{Step: stepRenew, Session: id}, pingWait)
}

// End releases a session. On a broker that cannot be reached, it expires.
func (svc *Service) End(ctx context.Context, id string) {
	_, _ = svc.broadcast(ctx, svc.brokers(), message{Step: stepRelease, Session: id}, pingWait)
}

// Read appends data of a session to dst.
func (svc *Service) Read(ctx context.Context, dst []byte, q api.BackupRead) ([]byte, error) {
	if q.Broker == string(svc.ID) {
		return svc.local.read(ctx, dst, q)
	}
	if svc.Image().Broker(q.Broker) == nil {
		return dst, errcode.New(errcode.NotFound, "the cluster has no broker %.64q; run the backup again", q.Broker)
	}
	data, err := svc.call(ctx, raft.ServerID(q.Broker), message{Step: stepRead, Read: &q})
	if _, refused := errors.AsType[*errcode.Error](err); err != nil && !refused {
		err = errcode.New(errcode.NotLeaderOrFollower, "read the backup from broker %s: %w", q.Broker, err)
	}
	return append(dst, data...), err
}

// Module implements broker.Backups.Module.
func (svc *Service) Module(ctx context.Context, hash string) ([]byte, error) {
	if !svc.Image().HasHash(hash) {
		if err := svc.Refresh(ctx); err != nil {
			return nil, err
		}
	}
	if !svc.Image().HasHash(hash) {
		return nil, errcode.New(errcode.NotFound, "the module was deleted during the backup; run the backup again")
	}
	wasm, err := svc.ReadModule(ctx, hash)
	if err != nil {
		return nil, errcode.New(errcode.StorageFailed, "%w; push the module again or delete it", err)
	}
	return wasm, nil
}
