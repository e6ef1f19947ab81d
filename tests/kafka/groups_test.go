//go:build linux

package kafka

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// team is a consumer group that reads the topic of its name.
type team struct {
	name, assignor string // the name is also the drivers' protocol
	all, active    []*program
	want           []string
}

func (g *team) join(t *testing.T, c *cluster, library string, driver ...string) {
	t.Helper()
	p := start(t, g.name+" "+library, append(driver, "consume", c.servers, g.name, g.name, g.name)...)
	g.all, g.active = append(g.all, p), append(g.active, p)
}

// balanced requires that every member has a partition, and every partition one member.
func (g *team) balanced(t *testing.T, c *cluster) error {
	t.Helper()
	response, err := (&kmsg.DescribeGroupsRequest{Groups: []string{g.name}}).RequestWith(t.Context(), c.client)
	if err != nil {
		return err
	}
	described := response.Groups[0]
	var owned []int32
	busy := 0
	for _, m := range described.Members {
		var a kmsg.ConsumerMemberAssignment
		if a.ReadFrom(m.MemberAssignment) == nil && len(a.Topics) == 1 && len(a.Topics[0].Partitions) > 0 {
			owned, busy = append(owned, a.Topics[0].Partitions...), busy+1
		}
	}
	if slices.Sort(owned); described.State != "Stable" || described.Protocol != g.assignor ||
		len(described.Members) != len(g.active) || busy != len(g.active) || !slices.Equal(owned, []int32{0, 1, 2}) {
		return fmt.Errorf("group %s is %s with %q; %d of %d members own %v", g.name, described.State, described.Protocol,
			busy, len(described.Members), owned)
	}
	return nil
}

// feed writes records to all partitions of a balanced group, and returns how many each member had before.
func (g *team) feed(t *testing.T, c *cluster) (before []int) {
	t.Helper()
	eventually(t, func() error { return g.balanced(t, c) }, g.active...)
	for _, p := range g.active {
		before = append(before, len(p.lines()))
	}
	var records []*kgo.Record
	for i := range 100 {
		records = append(records, &kgo.Record{Topic: g.name, Key: fmt.Append(nil, i), Value: fmt.Append(nil, len(g.want)+i)})
	}
	c.send(t, records...)
	g.want = append(g.want, formatAll(records, func(r *kgo.Record) string {
		return fmt.Sprintf("%s %d %d %s", r.Topic, r.Partition, r.Offset, r.Value)
	})...)
	return before
}

// drain requires that the members have shared the records, and have read and committed each one once.
func (g *team) drain(t *testing.T, c *cluster, before []int) {
	t.Helper()
	var got []string
	eventually(t, func() error {
		got = nil
		for _, p := range g.all {
			got = append(got, p.lines()...)
		}
		offsets, err := c.committed(t.Context(), g.name)
		var sum int64
		for _, offset := range offsets {
			sum += offset
		}
		if err == nil && (len(got) < len(g.want) || sum != int64(len(g.want))) {
			err = fmt.Errorf("group %s has read %d and committed %d of %d records", g.name, len(got), sum, len(g.want))
		}
		return err
	}, g.active...)
	wantSame(t, "group "+g.name, got, g.want)
	for i, p := range g.active {
		if len(p.lines()) == before[i] {
			t.Errorf("%s got none of the new records", p.name)
		}
	}
}

// TestGroupsOfSeveralClients has Java and librdkafka share a group in each protocol, while members come and go and the
// coordinator is killed.
func TestGroupsOfSeveralClients(t *testing.T) {
	needPrograms(t)
	c := startCluster(t, 1, nil)
	teams := []*team{
		{name: "classic", assignor: "range"}, {name: "cooperative", assignor: "cooperative-sticky"},
		{name: "consumer", assignor: "uniform"},
	}
	round := func(change func(g *team)) {
		var before [][]int
		for _, g := range teams {
			change(g)
		}
		for _, g := range teams {
			before = append(before, g.feed(t, c))
		}
		for i, g := range teams {
			g.drain(t, c, before[i])
		}
	}
	librdkafka := func(g *team) {
		g.join(t, c, "librdkafka", filepath.Join(installed, "python", "bin", "python"), "-u", "testdata/python/confluent.py")
	}
	round(func(g *team) {
		c.createTopics(t, g.name)
		g.join(t, c, "java", java("java", "Driver")...)
	})
	round(func(g *team) {
		librdkafka(g)
		librdkafka(g)
	})
	c.Kill(t, 0)
	c.restart(t, 0)
	round(func(g *team) { // the leader of a classic group leaves
		g.active[0].finish(t)
		g.active = g.active[1:]
	})
}
