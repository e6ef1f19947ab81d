package resource

import (
	"cmp"
	"context"

	"github.com/wasmill/wasmill/core/api"
)

// Queue is a work queue. Its start applies only at creation.
type Queue struct {
	Name string `json:"name" manifest:"required"`
	api.QueueSpec

	declared bool
	problem  string // of a live queue
}

func listQueues(ctx context.Context, c *Cluster) (list []Resource, err error) {
	queues, err := c.Queues(ctx)
	c.ShareQueues = nil
	for _, q := range queues {
		if q.ShareGroup != "" {
			c.ShareQueues = append(c.ShareQueues, q)
			continue
		}
		list = append(list, &Queue{Name: q.Name, QueueSpec: api.QueueSpec{
			Topic: q.Topic, LeaseMS: q.LeaseMS, MaxDeliveries: q.MaxDeliveries, DeadLetterTopic: q.DeadLetterTopic, MaxPending: q.MaxPending,
			DueHeader: q.DueHeader,
		}, problem: q.Problem})
	}
	return list, err
}

// Key implements Resource.
func (q *Queue) Key() string { return q.Name }

// Load implements Resource.
func (q *Queue) Load(r *Report) {
	q.declared = true
	r.checkName("name", KindQueue, q.Name)
	if q.Topic == "" {
		r.Problem("", `the key "topic" is missing`)
	}
	q.LeaseMS, q.MaxPending = cmp.Or(q.LeaseMS, 30_000), cmp.Or(q.MaxPending, 10_000)
	if q.DeadLetterTopic != "" {
		q.MaxDeliveries = cmp.Or(q.MaxDeliveries, 5)
	}
}

// Needs implements Resource.
func (q *Queue) Needs() []Need {
	needs := []Need{{Ref: Ref{KindTopic, q.Topic}, OrKind: KindView, Path: "topic"}}
	if q.DeadLetterTopic != "" {
		needs = append(needs, topicNeeds(q.DeadLetterTopic, deadLetterKey, q.declared)...)
	}
	return needs
}

// Plan implements Resource.
func (q *Queue) Plan(ctx context.Context, p *Planning) error {
	source, _, err := p.Resolve(ctx, q.Needs()[0])
	p.require("alter", "queue", q.Name)
	p.require("read", source.Kind, q.Topic)
	if q.DeadLetterTopic != "" {
		p.require("write", "topic", q.DeadLetterTopic)
	}
	live, exists := p.Live.(*Queue)
	if !exists {
		return err
	}
	declared := q.QueueSpec
	declared.Start = ""
	if p.compare("", live.QueueSpec, declared); live.Topic != q.Topic {
		p.conflict("topic", "queue %s reads %s, which cannot be changed; give the queue a new name", q.Name, live.Topic)
	}
	if live.problem != "" {
		p.notef("%s", live.problem)
	}
	return err
}

// Put implements Resource.
func (q *Queue) Put(ctx context.Context, c *Cluster, _ Resource) error {
	_, err := c.PutQueue(ctx, q.Name, q.QueueSpec)
	return err
}

// Delete implements Resource.
func (q *Queue) Delete(ctx context.Context, c *Cluster) error { return c.DeleteQueue(ctx, q.Name) }
