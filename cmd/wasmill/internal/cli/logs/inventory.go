package logs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/offline/recovery"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/raftstore/group"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// checkInventory reports what the check of each log cannot find: unreadable metadata, and replicas whose whole directory
// is gone. No broker may be running.
func (d *dryRun) checkInventory(data datadir.Layout) ([]verified, error) {
	if data.Root() != d.root {
		err := d.load(data)
		if damage, ok := errors.AsType[damageError](err); ok && damage.Damaged() {
			return []verified{d.faultOfBroker(data.Stable(), damage)}, nil
		}
		if err != nil {
			return nil, err
		}
	}
	if d.votes == nil { // damaged, which the first log's report says
		return nil, nil
	}
	copied := datadir.At(filepath.ToSlash(d.temp))
	identity, err := copyMetadata(data, copied)
	if err != nil {
		return nil, fmt.Errorf("copy the metadata of %s: %w", data.Root(), err)
	}
	image, err := recovery.ReadMetadata(vfs.OS(), copied)
	if errors.Is(err, recovery.ErrNoMetadata) && len(d.groups) == 0 { // the broker has not received anything yet
		return nil, nil
	}
	if err != nil {
		return []verified{d.faultOfBroker(data.Metadata(), err)}, nil
	}
	return d.missingReplicas(data, image, identity.Broker)
}

// copyMetadata copies what the broker's code would write to when it reads the metadata.
func copyMetadata(from, to datadir.Layout) (datadir.Identity, error) {
	const formatFile = "wasmill.json"
	format, err := os.ReadFile(path.Join(from.Root(), formatFile))
	if err != nil {
		return datadir.Identity{}, err
	}
	if err := errors.Join(os.WriteFile(path.Join(to.Root(), formatFile), format, 0o600), os.Mkdir(to.Metadata(), 0o700)); err != nil {
		return datadir.Identity{}, err
	}
	if err := os.CopyFS(to.Metadata(), os.DirFS(from.Metadata())); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return datadir.Identity{}, err
	}
	return datadir.Identify(vfs.OS(), to.Root(), "")
}

// missingReplicas reports the replicas that a broker has had a term in and still holds by the metadata, but has no directory for.
func (d *dryRun) missingReplicas(data datadir.Layout, image *metadata.Image, broker string) (reports []verified, err error) {
	present := map[string]bool{}
	for _, name := range d.groups {
		present[name] = true
	}
	for _, name := range slices.Sorted(slices.Values(d.votes.Groups())) {
		id, number, ok := datadir.ParseGroup(name)
		t := image.TopicByID(metadata.TopicID(id))
		if !ok || present[name] || t == nil || number >= t.Partitions {
			continue
		}
		term, err := group.CurrentTerm(d.votes.Group(name))
		if err != nil {
			return nil, err
		}
		// A replica that is still being moved here can have an old term and no directory.
		if replicas := image.Assignment(t, number).Replicas; term > 0 && (len(replicas) == 0 || slices.Contains(replicas, broker)) {
			dir := filepath.FromSlash(data.Partition(datadir.Topic{Name: t.Name, ID: id}, number))
			reports = append(reports, verified{
				Dir: dir, Faults: []logFault{{File: dir, Problem: group.ErrLogLost.Error(), Advice: adviceRefused}},
			})
		}
	}
	return reports, nil
}

// faultOfBroker reports damage that prevents the broker's start. It names the original files instead of their copies.
func (d *dryRun) faultOfBroker(file string, damage error) verified {
	problem := strings.ReplaceAll(damage.Error(), filepath.ToSlash(d.temp), d.root)
	return verified{Dir: file, Faults: []logFault{{File: file, Problem: problem, Advice: adviceVotes}}}
}
