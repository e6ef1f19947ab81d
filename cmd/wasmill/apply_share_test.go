package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// startShareGroup creates the share group "mailers" on the topic "mails", with the dead-letter topic "failed".
func startShareGroup(s tierSession) *kgo.Client {
	s.Helper()
	c, err := kgo.NewClient(kgo.SeedBrokers(s.kafka), kgo.ShareGroup("mailers"), kgo.ConsumeTopics("mails"))
	if err != nil {
		s.Fatal(err)
	}
	s.Cleanup(c.Close)
	settings := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "mailers",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "errors.deadletterqueue.topic.name", Value: new("failed")}},
	}}}
	if r, err := settings.RequestWith(s.Context(), c); err != nil || r.Resources[0].ErrorCode != 0 {
		s.Fatal(r, err)
	}
	return c
}

func TestCommandsNameShareGroups(t *testing.T) {
	t.Parallel()
	s := newTierSession(t)
	s.want(0, "topics: [{name: mails}, {name: failed}]", applyStdin)
	consumer := startShareGroup(s)
	s.await("the group's queue has its dead-letter topic", func() bool {
		_, output := s.try("", "queue get share:mailers:mails")
		return strings.Contains(output, "failed")
	})
	s.want(0, "ann", "produce mails")
	consumer.PollFetches(t.Context()).EachRecord(func(r *kgo.Record) { r.Ack(kgo.AckReject) })
	if err := consumer.FlushAcks(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.want(0, "", "consume failed --follow --count 1")
	s.want(0, "", "dead-letter list failed", "rejected or never accepted")

	s.want(0, "", "export "+t.TempDir(), "settings of share groups are not exported", `"mailers"`)
	s.want(2, "topics: [{name: mails}]", applyStdin+" --prune", `delete topic failed, which share group "mailers" needs`)
	s.want(0, "topics: [{name: other}]", applyStdin+" --prune", `share group "mailers" reads mails`, "2 deleted")
}
