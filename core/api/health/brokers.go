package health

import (
	"context"
	"fmt"
	"strings"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
)

const (
	maxListedTopics = 10
	takeOver        = "If the original will never run again, run 'wasmill cluster take-over --yes'."
)

func ofBroker(id string) problem { return problem{Kind: api.ProblemOfBroker, Name: id} }

func (r *report) checkCluster(ctx context.Context, s Source) error {
	c, err := s.Cluster(ctx)
	if c == nil {
		return err
	}
	r.examineCluster(c)
	if err := s.Ready(ctx); err != nil {
		r.fail(ofBroker(s.Broker), errcode.From(err).Detail, "")
	}
	return nil
}

// examineCluster adds the problems of brokers, and what the cluster lacks without them.
func (r *report) examineCluster(c *api.Cluster) {
	alone := len(c.Brokers) == 1 // then each partition reports its own problem
	behind := 0
	for _, b := range c.Brokers {
		behind += b.Behind
		if b.State == api.BrokerUnreachable {
			r.examineUnreachable(b)
		}
		if !alone { // topics show the state of leaders alone
			r.examineReplicas(b)
		}
		r.examineCondition(b)
		r.examineCertificates(b)
	}
	cluster := problem{Kind: api.ProblemOfCluster, Name: c.ClusterID}
	if c.Leader == "" && !alone {
		r.fail(cluster, "a majority of the voting brokers must be available to change topics, modules and pipelines",
			"Start them, or run 'wasmill recover' after a permanent loss.")
	}
	if c.Leaderless > 0 && !alone {
		r.fail(cluster, plural(c.Leaderless, "partition")+" without a leader: no writes until a majority of the replicas are available", "")
	}
	if len(c.Origins) > 0 {
		r.warn(cluster, "it was restored from a copy, and retention and purges do not reach the original's objects in the tier store", takeOver)
	}
	*r = append(*r, Obstacles(c)...)
	if behind > 0 {
		r.warn(cluster, plural(behind, "partition")+" with fewer replicas than configured", "")
	}
	for _, name := range c.UnderReplicatedTopics[:min(len(c.UnderReplicatedTopics), maxListedTopics)] {
		remedy := "See 'wasmill topic describe " + name + "'."
		if alone {
			remedy = "Add brokers, or run 'wasmill topic alter " + name + " --replication 1'."
		}
		r.warn(ofTopic(name), "too few copies are in sync", remedy)
	}
	if more := len(c.UnderReplicatedTopics) - maxListedTopics; more > 0 {
		r.warn(cluster, plural(more, "more topic")+" with too few copies", "'wasmill status --json' lists them.")
	}
}

func (r *report) examineUnreachable(b api.Broker) {
	p, cause := ofBroker(b.ID), "it cannot be reached at "+b.HTTP
	if b.HTTP == "" {
		r.fail(p, "it has not connected to the cluster yet", "Start it, or check its network.")
		return
	}
	if b.UnreachableCause != "" {
		cause = fmt.Sprintf("it cannot be reached at its peer address %s: %s", b.Peer, strings.TrimPrefix(b.UnreachableCause, b.Peer+": "))
	}
	remedy := "Start it, or check its network."
	if !b.Maintenance && !b.Draining {
		remedy += fmt.Sprintf(" During planned work, 'wasmill cluster maintenance enable %s' keeps its replicas in place. "+
			"If it is lost, add a broker, then drain and remove the lost one.", b.ID)
		p.Actions = []api.ProblemAction{api.ActionMaintenance}
	}
	r.fail(p, cause, remedy)
}

func (r *report) examineReplicas(b api.Broker) {
	if b.Failing > 0 {
		r.fail(ofBroker(b.ID), plural(b.Failing, "replica")+" damaged or stopped", "See the broker's log.")
	}
}

// examineCondition adds the problems of a broker's storage and metadata.
func (r *report) examineCondition(b api.Broker) {
	p := ofBroker(b.ID)
	if b.DiskProblem == api.DiskFull {
		r.fail(p, "its disk is full", "Free space, delete topics or lower their retention.")
	} else if b.DiskProblem != "" {
		r.fail(p, "its disk is "+b.DiskProblem, "See the broker's log.")
	}
	if b.Copied {
		r.warn(p, "it runs on a copy of its data directory, so it neither uses the tier store nor delivers to sinks", takeOver)
	}
	if b.TierError != "" {
		r.fail(problem{Kind: api.ProblemOfTierStore, Name: "broker " + b.ID}, b.TierError, "")
	}
	if b.Fenced {
		r.fail(p, fmt.Sprintf("it is fenced and refuses writes: its metadata was last confirmed %d s ago", b.MetadataLagMS/1000),
			"Check its network and disk.")
	} else if b.CatchingUp > 0 {
		r.warn(p, plural(b.CatchingUp, "replica")+" catching up", "Do not stop another broker yet.")
	}
}

func (r *report) examineCertificates(b api.Broker) {
	for _, c := range b.Certificates {
		if c.Problem == "" {
			continue
		}
		remedy := "Renew it before you restart any broker. The broker reloads the file by itself."
		if strings.HasSuffix(c.Setting, "-ca") {
			remedy = "Replace the CA before you restart any broker, or remove it from the file if no certificate depends on it."
		}
		r.warn(ofBroker(b.ID), fmt.Sprintf("the certificate %s in --%s %s", c.Subject, c.Setting, c.Problem), remedy)
	}
}

// checkSecrets reports only brokers that cannot decrypt a secret, so a rolling restart that adds a key has no problem.
func (r *report) checkSecrets(ctx context.Context, s Source) error {
	e, err := s.Encryption(ctx)
	if e == nil {
		return err
	}
	for _, b := range e.Brokers {
		if len(b.MissingKeyIDs) > 0 {
			r.fail(ofBroker(b.ID),
				"it cannot decrypt secrets without key "+strings.Join(b.MissingKeyIDs, " and ")+", so their stages and connectors do not run there",
				"Restart it with the key. If the key is lost, give all brokers a new key and set the secrets again.")
		}
	}
	return nil
}
