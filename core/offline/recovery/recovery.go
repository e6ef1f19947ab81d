// Package recovery turns the data directories of stopped brokers into a new cluster: the survivors of a lost majority,
// or copies that were taken at different times.
//
// The brokers exchange inventories on their peer ports, apart from any running cluster. The one with the newest
// metadata makes a plan, stores it and hands it to the others. Each then rewrites its own directory. The plan gives
// the cluster a new id, so that no broker outside of it can talk to it. docs/formats/recovery.md has the details.
package recovery

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"slices"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

var (
	// ErrStandalone means that the directory is not that of a cluster's member.
	ErrStandalone = errors.New("the data directory does not belong to a cluster of several brokers")
	// ErrReachable means that a broker that is named as lost still runs.
	ErrReachable = errors.New("a broker that is named as lost is reachable")
	// ErrNoReplica means that partitions would have to be recreated, without consent.
	ErrNoReplica = errors.New("some partitions have no surviving replica")
)

// Request is what the operator asks for. All brokers must be given the same.
type Request struct {
	Lost          []string `json:"lost,omitempty"` // broker ids, sorted
	RecreateEmpty bool     `json:"recreate_empty,omitempty"`
	DryRun        bool     `json:"dry_run,omitempty"`
	// Outdated treats the directory as a copy, after witness.ErrCopiedApart. Such brokers meet apart from the others.
	Outdated bool `json:"outdated,omitempty"`
}

func (r Request) equal(o Request) bool {
	return slices.Equal(r.Lost, o.Lost) && r.RecreateEmpty == o.RecreateEmpty && r.DryRun == o.DryRun &&
		r.Outdated == o.Outdated
}

// Options are one broker's part in a recovery.
type Options struct {
	Request
	FS        vfs.FS
	Dir       *datadir.Dir
	Peer      broker.PeerOptions // its listener stays open; without one, the broker must be the only survivor
	Advertise string             // URL for clients
	// Discover returns the peer addresses of recovering brokers by id. It is nil if there is no --join list.
	Discover func(context.Context) map[string]string
	// IsEmpty reports whether a broker without data answers at a URL.
	IsEmpty func(ctx context.Context, url string) bool
	Report  io.Writer
	Logger  *slog.Logger
}

// Pending reports whether a broker must call Run before it opens a directory.
func Pending(fsys vfs.FS, dir datadir.Layout) bool {
	return exists(fsys, dir.Restored()) || exists(fsys, dir.Recovery())
}

// Run recovers the directory together with the other survivors, or finishes an interrupted recovery. It may be
// repeated after any error.
func Run(ctx context.Context, o Options) error {
	o.Lost = slices.Compact(slices.Sorted(slices.Values(o.Lost)))
	identity, err := o.Dir.Identity()
	if err != nil {
		return err
	}
	s := &session{Options: o, identity: identity}
	if slices.Contains(o.Lost, identity.Broker) {
		return fmt.Errorf("this is broker %s, which is named as lost; run the recovery on the survivors",
			identity.Broker)
	}
	d, err := readDecision(o.FS, o.Dir.Recovery())
	if err != nil {
		return err
	}
	if d != nil {
		return s.resume(ctx, d)
	}
	if s.own, err = takeInventory(o, identity); err != nil {
		return err
	}
	if len(s.own.image.Brokers()) == 0 && !identity.Joined {
		if s.own.Restored && !o.DryRun && len(o.Lost) == 0 {
			return continueAlone(o.FS, o.Dir.Layout, s.own)
		}
		return ErrStandalone
	}
	if s.isRepetition() {
		_, err := fmt.Fprintf(o.Report, "This broker has already been recovered; its cluster is %s.\n",
			identity.Cluster)
		return err
	}
	d, err = s.agree(ctx)
	if d != nil {
		err = errors.Join(err, s.finish(d))
	}
	return err
}

// isRepetition reports whether the brokers that are named as lost were removed by the last recovery.
func (s *session) isRepetition() bool {
	last, err := readDecision(s.FS, s.Dir.Recovered())
	return err == nil && last != nil && len(s.Lost) > 0 && slices.Equal(last.Plan.Request.Lost, s.Lost) &&
		!slices.ContainsFunc(s.Lost, func(id string) bool { return s.own.image.Broker(id) != nil })
}

// resume finishes the recovery that an earlier run has decided on. Other brokers may have applied it already.
func (s *session) resume(ctx context.Context, d *decision) (err error) {
	if s.DryRun {
		_, err := fmt.Fprintf(s.Report, "A recovery was interrupted. The next start finishes it.\n%s", d.Plan.Report)
		return err
	}
	s.Outdated = d.Plan.Request.Outdated
	if !d.Agreed {
		if err = s.handOut(ctx, d, false); !d.Agreed {
			return err
		}
	}
	err = errors.Join(err, s.finish(d))
	if err == nil && len(s.Lost) > 0 && !slices.Equal(s.Lost, d.Plan.Request.Lost) {
		return errors.New("an interrupted recovery with other lost brokers was finished instead; run the command " +
			"again for those that are still members")
	}
	return err
}

func (s *session) finish(d *decision) error {
	if err := apply(s.FS, s.Dir, s.identity.Broker, &d.Plan); err != nil {
		return fmt.Errorf("the recovery is unfinished, and the next start resumes it: %w", err)
	}
	_, err := fmt.Fprintf(s.Report, "%sThis broker now belongs to cluster %s.\n", d.Plan.Report, d.Plan.Cluster)
	return err
}

// decisionVersion is the version of the stored decision, and of the messages.
const decisionVersion = 1

// decision is a plan as it is stored.
type decision struct {
	Version int  `json:"version"`
	Agreed  bool `json:"agreed"` // false while its author still has to hand it to other brokers
	Plan    plan `json:"plan"`
}

func (d *decision) store(fsys vfs.FS, name string) error {
	text, err := json.Marshal(d)
	if err != nil {
		return err
	}
	return vfs.ReplaceFileSynced(fsys, name, append(text, '\n'))
}

// readDecision returns nil if there is no such file.
func readDecision(fsys vfs.FS, name string) (*decision, error) {
	text, err := vfs.ReadFile(fsys, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var d decision
	if err := json.Unmarshal(text, &d); err != nil {
		return nil, fmt.Errorf("%s is damaged: %w; copy it from another survivor", name, err)
	}
	if d.Version != decisionVersion {
		return nil, fmt.Errorf("%s has version %d; run the release that wrote it", name, d.Version)
	}
	return &d, nil
}

func exists(fsys vfs.FS, name string) bool {
	_, err := fsys.Stat(name)
	return !errors.Is(err, fs.ErrNotExist)
}
