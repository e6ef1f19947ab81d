package remote

import (
	"slices"

	"github.com/hashicorp/raft"
)

// NoteDisk records why the disk of a broker, which may be this one, cannot be written. "" means that it can.
func (d *Directory) NoteDisk(id raft.ServerID, problem string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if problem == "" {
		delete(d.disks, id)
		return
	}
	d.disks[id] = problem
}

// DiskProblem returns "full", "failing" or "stalled" for a broker that cannot write, "fenced" for one without a
// metadata lease, and otherwise "".
func (d *Directory) DiskProblem(id raft.ServerID) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.disks[id]
}

// Available reports whether a broker is reachable and can write.
func (d *Directory) Available(id raft.ServerID) bool {
	return d.Reachable(id) && d.DiskProblem(id) == ""
}

// Impaired returns the reachable brokers that cannot write, sorted.
func (d *Directory) Impaired() (ids []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for id := range d.disks {
		if !d.unreachable[id] {
			ids = append(ids, string(id))
		}
	}
	slices.Sort(ids)
	return ids
}

// Unavailable returns the brokers that should get no new replicas: they are unreachable or cannot write.
func (d *Directory) Unavailable() []string { return append(d.UnreachableNow(), d.Impaired()...) }
