package recovery

import (
	"fmt"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/datadir"
)

// findings are what the operator must know about a plan.
type findings struct {
	restored     bool // from copies
	needsConsent bool
	complete     int      // partitions that have all acknowledged records
	partitions   []string // a line for each of the others
	rewound      []string // derivations
}

// note records what a partition may lose.
func (f *findings) note(topic string, part partitionPlan, best replica, old metadata.Assignment, all survivors) {
	gone, problems, existed := 0, "", false
	members := slices.Compact(slices.Sorted(slices.Values(slices.Concat(old.Replicas, old.Target))))
	for _, id := range members {
		var r replica
		if all[id] != nil {
			r = all[id].Replicas[datadir.GroupName(uint64(part.Topic), part.Number)]
		}
		if r.End.Index == 0 {
			gone++
		}
		if r.Problem != "" {
			problems += fmt.Sprintf("; the replica on broker %s is unusable: %s", id, r.Problem)
		}
		existed = existed || all[id] == nil || r.Problem != ""
	}
	name := fmt.Sprintf("%s/%d", topic, part.Number)
	switch {
	case len(part.Voters) == 0 && existed:
		f.needsConsent = true
		f.partitions = append(f.partitions, name+": NO SURVIVING REPLICA, all records are lost"+problems)
	case len(part.Voters) == 0:
		f.partitions = append(f.partitions, name+": starts empty, because its brokers had not created it yet")
	case 2*gone > len(old.Wanted()) || 2*gone > len(old.Replicas) || old.Target != nil && gone > 0 || problems != "":
		f.partitions = append(f.partitions, fmt.Sprintf(
			"%s: records from offset %d on may be lost; continues from broker %s%s",
			name, best.Offset, part.Voters[0], problems))
	default:
		f.complete++
	}
}

// report says what may be lost.
func (p *planner) report() string {
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	f, image := p.findings, p.newest.image
	line("Surviving brokers: %s", strings.Join(p.survivors.ids(), ", "))
	if len(p.Request.Lost) > 0 {
		line("Lost brokers: %s", strings.Join(p.Request.Lost, ", "))
	}
	if f.restored {
		line("The directories are copies: everything written after they were taken is lost.")
	}
	survives := func(id string) bool { return p.survivors[id] != nil }
	lostVoters := slices.DeleteFunc(slices.Clone(p.newest.Voters), survives)
	if 2*len(lostVoters) > len(p.newest.Voters) {
		line("Metadata: changes that did not reach broker %s may be lost. Review topics, pipelines, users and ACLs.",
			p.newest.Broker)
	} else {
		line("Metadata: complete; continues from broker %s.", p.newest.Broker)
	}
	line("Partitions: %d of %d are complete.", f.complete, len(p.Partitions))
	for _, text := range f.partitions {
		line("  %s", text)
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(f.rewound))) {
		line("Derivation %s: its output keeps records whose source records are lost.", name)
	}
	for _, newest := range image.Modules() {
		for _, m := range image.ModuleVersions(newest.Name) {
			if !p.hasModule(m.SHA256) {
				line("Module %s@%d: no survivor has its file. Push it again.", m.Name, m.Version)
			}
		}
	}
	needed := 0
	for _, t := range image.Topics() {
		needed = max(needed, int(t.Replication))
	}
	if needed > len(p.survivors) {
		line("Topics keep their replication factors, and get their replicas back once the cluster has %d brokers.",
			needed)
	}
	return b.String()
}

func (p *planner) hasModule(hash string) bool {
	return slices.ContainsFunc(p.survivors.ids(), func(id string) bool {
		return slices.Contains(p.survivors[id].Modules, hash+".wasm")
	})
}
