package tier

import (
	"context"
	"fmt"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/storage/objectstore"
)

// registryDir has an empty object for each topic of a cluster that may have objects, so that deleted topics are found
// without a listing of everything.
const registryDir = "topics"

// Register records that a topic of a cluster may have objects.
func (s *Store) Register(ctx context.Context, cluster string, topicID uint64) error {
	return s.putDurably(ctx, fmt.Sprintf("%s/%s/%d", cluster, registryDir, topicID), nil)
}

// CheckTopics fails if the cluster's directory has a topic that the cluster has never known.
func (s *Store) CheckTopics(ctx context.Context, cluster Cluster, known func(topicID uint64) bool) error {
	registered, err := s.list(ctx, path.Join(cluster.Name, registryDir), 0)
	for _, o := range registered {
		id, ok := registeredTopic(o)
		if !ok || known(id) {
			continue
		}
		if err := cluster.Refresh(ctx); err != nil {
			return err
		}
		if !known(id) {
			return s.noteOutdated(o.Name, "the metadata")
		}
	}
	return err
}

func registeredTopic(o objectstore.Object) (id uint64, ok bool) {
	number, _, _ := strings.Cut(path.Base(o.Name), ".") // an interrupted write leaves a suffix
	id, err := strconv.ParseUint(number, 10, 64)
	return id, err == nil
}

// TopicCollector deletes the objects of deleted topics. Not safe for concurrent use.
type TopicCollector struct {
	Store *Store
	due   map[string]time.Time // when each deleted topic is listed next, by its object in the registry
}

// Pending reports whether Run has found deleted topics that it has not finished.
func (c *TopicCollector) Pending() bool { return len(c.due) > 0 }

// Run does one step. It deletes a topic's objects one Cluster.Delay after it has found the topic deleted. It forgets the
// topic when no object has appeared after a further delay, because an upload may have been in flight.
func (c *TopicCollector) Run(ctx context.Context, cluster Cluster, deleted func(directory string, topicID uint64) bool) error {
	var registered []objectstore.Object
	for _, directory := range cluster.directories() {
		more, err := c.Store.list(ctx, path.Join(directory, registryDir), 0)
		if err != nil {
			return err
		}
		registered = append(registered, more...)
	}
	due := map[string]time.Time{}
	for _, o := range registered {
		id, ok := registeredTopic(o)
		if !ok || !deleted(directoryOf(o), id) {
			continue
		}
		at, known := c.due[o.Name]
		if known && time.Now().Before(at) {
			due[o.Name] = at
			continue
		}
		if known {
			found, err := c.deleteAll(ctx, cluster, topicDir(directoryOf(o), id))
			if err == nil && !found {
				err = c.Store.delete(ctx, cluster, o.Name)
			}
			if err != nil {
				return err
			}
			if !found {
				continue
			}
		}
		due[o.Name] = time.Now().Add(cluster.Delay)
	}
	c.due = due
	return nil
}

func (c *TopicCollector) deleteAll(ctx context.Context, cluster Cluster, dir string) (found bool, _ error) {
	for {
		objects, err := c.Store.list(ctx, dir, pageObjects)
		if err != nil || len(objects) == 0 {
			return found, err
		}
		for _, o := range objects {
			if err := c.Store.delete(ctx, cluster, o.Name); err != nil {
				return true, err
			}
		}
		if found = true; len(objects) < pageObjects {
			return true, nil
		}
	}
}
