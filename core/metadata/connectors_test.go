package metadata

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
)

func putSink() PutConnector {
	return PutConnector{
		Kind: "sink", Name: "out", Spec: []byte(` { "url" : "<x>" } `), Setup: []byte("start"),
		Reads: []string{"seen"}, Writes: []string{"replies"}, Secrets: []string{"key", "key"},
		Creator: Creator{Principal: "User:ann", Groups: []string{"Group:b", "Group:a"}},
	}
}

// sinkCommands follow worldCommands.
func sinkCommands() []Command {
	return []Command{
		AgreeVersion{Version: ConnectorVersion}, CreateTopic{Name: "replies"}, PutSecret{Name: "key", Value: "one"},
		PutView{Name: "seen", Topic: "orders", Stages: []Stage{{Module: "spare"}}}, PutUser{Name: "ann"}, putSink(),
	}
}

// connectorCommands follow sinkCommands, and all need ConnectorVersion.
func connectorCommands() []Command {
	link := &TopicLink{ID: 2, Name: "east", Source: "c/t", KeepsRecords: true}
	return []Command{
		putSink(),
		PutConnector{Kind: "link", Name: "east", Spec: []byte(`{}`), Expected: ptr(uint64(0))},
		CreateTopic{Name: "copy1", Link: link}, CreateTopic{Name: "copy2", Link: link},
		AlterTopic{Name: "copy1", Partitions: 2, Linked: 5},
		StopLinkedTopics{Topics: []TopicID{5}, Reason: "truncated"}, PromoteTopics{Link: 2, Topics: []TopicID{6}},
		PutConnector{Kind: "source", Name: "in", Spec: []byte(`{}`), Paused: true}, DeleteConnector{Kind: "source", Name: "in"},
		AlterConnector{Kind: "sink", Name: "out"}, HaltConnector{ID: 1, Version: 1, Resumed: 1, Reason: "gone"},
		AddACLs{ACLs: []ACL{{"User:ann", "allow", "alter", "sink", "out", "literal"}}},
	}
}

func withSink(t *testing.T, more ...Command) *Image {
	t.Helper()
	return build(t, append(append(worldCommands(), sinkCommands()...), more...)...)
}

func sinkOf(i *Image) *Connector { return Connectors{i}.Get("sink", "out") }

func TestConnectorFormat(t *testing.T) {
	for _, c := range connectorCommands() {
		if Needs(c) != ConnectorVersion {
			t.Errorf("%+v needs version %d", c, Needs(c))
		}
	}
	checkLater(t, snapshotNinth, "image-v9.golden", append(sinkCommands(), connectorCommands()...)...)
}

func TestConnectorReferences(t *testing.T) {
	image := withSink(t)
	change := func(f func(*PutConnector)) Command {
		c := putSink()
		f(&c)
		return c
	}
	for _, tt := range []struct {
		command Command
		code    errcode.Code
		text    string
	}{
		{DeleteView{Name: "seen"}, errcode.TopicInUse, "sink out"},
		{DeleteTopic{Name: "replies"}, errcode.TopicInUse, "sink out"},
		{DeleteSecret{Name: "key"}, errcode.SecretInUse, "sink out"},
		{change(func(c *PutConnector) { c.Reads = []string{"none"} }), errcode.UnknownTopicOrPartition, "none"},
		{change(func(c *PutConnector) { c.Writes = []string{"seen"} }), errcode.ViewReadOnly, "seen"},
		{change(func(c *PutConnector) { c.Secrets = []string{"none"} }), errcode.InvalidRequest, "a secret that does not exist"},
		{change(func(c *PutConnector) { c.Spec = []byte(`[]`) }), errcode.InvalidRequest, "JSON object"},
		{change(func(c *PutConnector) { c.Spec = nil }), errcode.InvalidRequest, "sink out"},
		{change(func(c *PutConnector) { c.Kind = "view" }), errcode.InvalidRequest, "kind"},
		{change(func(c *PutConnector) { c.Name = "a/b" }), errcode.InvalidRequest, "a/b"},
		{change(func(c *PutConnector) { c.Expected = ptr(uint64(0)) }), errcode.VersionConflict, "version 1"},
		{AlterConnector{Kind: "link", Name: "out"}, errcode.NotFound, "no link"},
	} {
		if _, _, err := Apply(image, Entry{noon, tt.command}); !errcode.Is(err, tt.code) || !strings.Contains(err.Error(), tt.text) {
			t.Errorf("%+v: got %v, want %v with %q", tt.command, err, tt.code, tt.text)
		}
	}
	withSink(t, PutSecret{Name: "key", Value: "rotated"}, DeleteConnector{Kind: "sink", Name: "out"},
		DeleteView{Name: "seen"}, DeleteTopic{Name: "replies"}, DeleteSecret{Name: "key"})
}

func TestConnectorVersionsAndPauses(t *testing.T) {
	halt, resume := HaltConnector{ID: 1, Version: 1, Reason: "gone"}, AlterConnector{Kind: "sink", Name: "out"}
	replace := putSink()
	replace.Creator, replace.Setup = Creator{Principal: "User:bob"}, []byte("other")
	if c := sinkOf(withSink(t, putSink())); c.Version != 1 {
		t.Errorf("the same definition made version %d", c.Version)
	}
	if c := sinkOf(withSink(t, halt, replace)); c.ID != 1 || c.Version != 2 || !c.Paused || c.Halted != "gone" || string(c.Setup) != "start" {
		t.Errorf("a replaced connector is %+v", *c)
	}
	for _, earlier := range []Command{resume, replace} {
		if c := sinkOf(withSink(t, earlier, halt)); c.Paused {
			t.Errorf("a halt from before %T took effect", earlier)
		}
	}
	if c := sinkOf(withSink(t, halt, resume)); c.Paused || c.Halted != "" {
		t.Errorf("a resumed connector is %+v", *c)
	}
	if c := sinkOf(withSink(t, DeleteConnector{Kind: "sink", Name: "out"}, putSink())); c.ID != 2 || c.Version != 2 {
		t.Errorf("a re-created connector has id %d and version %d", c.ID, c.Version)
	}
	if c := sinkOf(withSink(t, DeleteUser{Name: "ann"}, PutUser{Name: "ann"})); !c.Paused || !c.Creator.Deleted || !strings.Contains(c.Halted, "User:ann") {
		t.Errorf("without its creator, the connector is %+v", *c)
	}
}

func TestRestoreAndRecoveryHaltConnectors(t *testing.T) {
	image := withSink(t, PutConnector{Kind: "source", Name: "in", Spec: []byte(`{}`), Paused: true})
	restored, err := Restore(image, Restoration{})
	if err == nil {
		restored, err = Rename(Lineage{restored}.Recovered(image), "c2", 1)
	}
	if err != nil {
		t.Fatal(err)
	}
	for reason, next := range map[string]*Image{"restored from a backup": restored, "recovered": Lineage{image}.Recovered(image)} {
		if c := sinkOf(next); !c.Paused || !strings.Contains(c.Halted, reason) {
			t.Errorf("%s: the sink is %+v", reason, *c)
		}
		if c := (Connectors{next}).Get("source", "in"); !c.Paused || c.Halted != "" {
			t.Errorf("%s: the paused source is %+v", reason, *c)
		}
	}
	if sinkOf(image).Paused {
		t.Error("the original image was changed")
	}
	if !(Connectors{restored}).Knew(successorIDGap) {
		t.Error("the successor would reuse ids that its original may have issued")
	}
}

func TestSinkSkips(t *testing.T) {
	agree, skip := AgreeVersion{Version: DeliveryVersion}, AlterConnector{Kind: "sink", Name: "out", Skip: &SinkSkip{Offset: 7}}
	replace := putSink()
	replace.Spec = []byte(`{}`)
	c := sinkOf(withSink(t, agree, HaltConnector{ID: 1, Version: 1, Reason: "bad"}, skip, replace))
	if c.Paused || c.Halted != "" || len(c.Skips) != 1 || Needs(skip) != DeliveryVersion {
		t.Errorf("after a halt, a skip and a change, the sink is %+v", *c)
	}
	commands := []Command{agree, AlterConnector{Kind: "sink", Name: "out", Paused: true}}
	for offset := range int64(maxSinkSkips + 1) {
		skip.Skip = &SinkSkip{Offset: offset}
		commands = append(commands, skip)
	}
	if c := sinkOf(withSink(t, commands...)); !c.Paused || len(c.Skips) != maxSinkSkips || c.Skips[0].Offset != 1 {
		t.Errorf("after a pause and many skips, the sink is %+v", *c)
	}
}
