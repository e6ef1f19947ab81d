package e2e

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// inputsRun is a dry run with the inputs of joinSpec.
type inputsRun struct{ client.DryRun }

func newInputsRun(config string) *inputsRun {
	return &inputsRun{client.DryRun{Place: "derivation", Inputs: joinSpec().Inputs, Output: "out", Config: []byte(config), Text: true}}
}

func (r *inputsRun) add(topic string, events ...event) *inputsRun {
	for _, e := range events {
		record := client.NewJSONRecord([]byte(e.key), []byte(e.value))
		record.Timestamp, record.Partition = fmt.Append(nil, e.at), &e.partition
		r.Records, r.RecordTopics = append(r.Records, record), append(r.RecordTopics, topic)
	}
	return r
}

// results returns the outputs as KEY=VALUE.
func (r *inputsRun) results(t *testing.T, c *client.Client, module string) (all []string) {
	t.Helper()
	for i, v := range must(c.DryRunModule(deadline(t), module, 0, r.DryRun))(t).Verdicts {
		if v.Index != i || v.Message != "" || v.Fuel == 0 {
			t.Errorf("record %d: %+v", i, v)
		}
		for _, o := range v.Outputs {
			var key, value string
			must(0, json.Unmarshal(o.Key, &key))(t)
			must(0, json.Unmarshal(o.Value, &value))(t)
			all = append(all, key+"="+value)
		}
	}
	return all
}

func TestDryRunOfAJoinIsLikeUse(t *testing.T) {
	t.Parallel()
	j := newJoiner(t, harness.Options{}, 1, 1)
	id := must(registryOf(t, j.b).CreateSchema(deadline(t), "a-value", userSchema("")))(t).ID
	const config = `{"type":"full","within":"1s","grace":"0s"}`
	run := newInputsRun(config).
		add("a", event{at: 1000, value: avroUser(t, id, 1, "x")}, event{at: 1000, value: avroUser(t, id, 1, "y")}).
		add("b", event{at: 1500, value: `{"ref":1}`}, event{at: 1600, value: `{"ref":3}`}).
		add("a", event{at: 1700, value: avroUser(t, id, 2, "z")}, event{at: 9000, value: `{"id":9}`}).
		add("b", event{at: 9000, value: `{"ref":8}`})
	shown := run.results(t, j.c, "join")
	expectValues(t, "results", shown, `1={"a":{"id":1,"mail":"x"},"b":{"ref":1}}`, `1={"a":{"id":1,"mail":"y"},"b":{"ref":1}}`,
		`3={"a":null,"b":{"ref":3}}`, `2={"a":{"id":2,"mail":"z"},"b":null}`)

	for i, topic := range run.RecordTopics {
		must(j.c.ProduceRecords(deadline(t), topic, run.Records[i:i+1]))(t)
	}
	j.put(stageOf("join", config))
	j.awaitCounts(client.JoinCounts{Matched: 3, Unmatched: 2})
	j.expect("out", shown...)
}

func TestDryRunGivesEachRecordItsInput(t *testing.T) {
	t.Parallel()
	c := harness.Start(t, harness.Options{}).Client(t)
	run := newInputsRun(`{"value":{"from":"topic","in":"partition"}}`).
		add("b", event{partition: 2, key: "k", value: "{}"}, event{key: "k", value: "{}"}).add("a", event{key: "k", value: "{}"})
	expectValues(t, "compute", run.results(t, c, "compute"), `k={"from":"b","in":2}`, `k={"from":"b","in":0}`, `k={"from":"a","in":0}`)
	run.Config = nil
	expectValues(t, "aggregate", run.results(t, c, "aggregate"), `k={"count":1}`, `k={"count":2}`, `k={"count":3}`)
}

func TestDryRunChecksItsInputs(t *testing.T) {
	t.Parallel()
	c := harness.Start(t, harness.Options{}).Client(t)
	for want, change := range map[string]func(*inputsRun){
		"2 to 16 inputs":          func(r *inputsRun) { r.Inputs = nil },
		"either a topic":          func(r *inputsRun) { r.Topic = "b" },
		"set place to derivation": func(r *inputsRun) { r.Place = "view" },
		"each of the 1 records":   func(r *inputsRun) { r.RecordTopics = nil },
		"is not an input":         func(r *inputsRun) { r.RecordTopics[0] = "c" },
		"given twice":             func(r *inputsRun) { r.Inputs[1].Topic = "a" },
		"is invalid":              func(r *inputsRun) { r.Inputs[1].Topic = "" },
		"with two inputs":         func(r *inputsRun) { r.Inputs = append(r.Inputs, client.DerivationInput{Topic: "c"}) },
		"send fewer records": func(r *inputsRun) { // no single run exceeds a limit
			large := event{value: `{"id":1,"ref":1,"text":"` + strings.Repeat("x", 20_000) + `"}`}
			for range 50 {
				r.add("a", large).add("b", large)
			}
		},
	} {
		run := newInputsRun(`{"within":"1s"}`).add("a", event{value: "{}"})
		change(run)
		if _, err := c.DryRunModule(deadline(t), "join", 0, run.DryRun); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
}

func TestDryRunJoinsOnlyReadableSchemas(t *testing.T) {
	t.Parallel()
	s := harness.NewSecurity(t)
	b, ctx := harness.Start(t, harness.Options{Security: s}), deadline(t)
	security := client.NewSecurity(b.Client(t))
	token := func(principal string, acls ...client.ACL) string {
		for _, acl := range acls {
			acl.Principal = principal
			must(security.CreateACLs(ctx, acl))(t)
		}
		return must(security.CreateToken(ctx, client.TokenSpec{Principal: principal}))(t).Token
	}
	registry := registryOf(t, b, sr.HTTPClient(s.HTTPClient(t)), sr.BearerToken(token("User:root", client.ACL{Role: "admin", Name: "*"})))
	own := avroUser(t, must(registry.CreateSchema(ctx, "a-value", userSchema("")))(t).ID, 1, "x")
	other := sr.Schema{Schema: strings.Replace(userSchema("").Schema, "User", "Hidden", 1)}
	hidden := avroUser(t, must(registry.CreateSchema(ctx, "b-value", other))(t).ID, 1, "x")
	app := b.ClientWith(t, client.Options{
		Token: token("User:app", client.ACL{Role: "producer", Name: "a"}, client.ACL{ResourceType: "module", Operation: "read", Name: "*"}),
	})
	for _, c := range []struct {
		module, config string
		second         event
		allowed        bool
	}{
		{"join", `{"within":"1s"}`, event{key: own, value: own}, true},
		{"join", `{"within":"1s"}`, event{key: own, value: hidden}, false},
		{"join", `{"within":"1s"}`, event{key: hidden, value: own}, false},
		{"sample", `{"percent":100}`, event{key: hidden, value: hidden}, true}, // it decodes nothing
	} {
		run := newInputsRun(c.config).add("a", event{key: hidden, value: own}).add("b", c.second) // the first key is not compared
		run.Inputs[1].Key = "key"
		res, err := app.DryRunModule(ctx, c.module, 0, run.DryRun)
		if c.allowed && err != nil || !c.allowed && !client.IsCode(err, errcode.NotFound) {
			t.Errorf("%s on %#v: %+v, %v", c.module, c.second, res, err)
		} else if c.allowed && slices.ContainsFunc(res.Verdicts, func(v client.DryRunVerdict) bool { return v.Message != "" }) {
			t.Errorf("%s: %+v", c.module, res)
		}
	}
}
