package preflight_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/registry"
)

// builtins takes the names of built-in plugins, each followed by a space and its configuration.
func builtins(texts ...string) (all []api.Stage) {
	for _, text := range texts {
		module, config, _ := strings.Cut(text, " ")
		all = append(all, api.Stage{Module: module, Config: json.RawMessage(config)})
	}
	return all
}

func masking(paths ...string) string {
	config, _ := json.Marshal(map[string][]string{"mask": paths})
	return "redact " + string(config)
}

// refused requires a refusal that matches a regular expression, or success if that is empty.
func (f fixture) refused(err error, pattern string) {
	f.t.Helper()
	if pattern == "" {
		f.check(err)
		return
	}
	f.want([]string{brokertest.WantCode(f.t, pattern, err, errcode.InvalidPipeline).Detail}, pattern)
}

func (f fixture) tryPipeline(topic string, stages ...api.Stage) error {
	_, _, err := f.SetPipeline(f.ctx, topic, api.PipelineSpec{Stages: stages}, nil)
	return err
}

func (f fixture) tryView(topic string, stages ...api.Stage) error {
	_, _, err := f.PutView(f.ctx, topic+"-view", api.ViewSpec{Topic: topic, Stages: stages}, nil)
	return err
}

func (f fixture) tryDerivation(topic, output string, stages ...api.Stage) error {
	_, _, err := f.PutDerivation(f.ctx, output, api.DerivationSpec{Topic: topic, Output: output, Stages: stages}, nil)
	return err
}

func TestMasksAreComparedWithRecordsAndStages(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.topic("in")
	f.produce("in", `{"id":1,"card":"4","phone1":"5","user":{"firstName":"A","email":"a"},"items":[{"serial":1}],"by":{"a@x.org":{"token":1}}}`)
	for _, c := range []struct {
		stages []string
		want   string
	}{
		{[]string{masking("card", "value.user.email", "items[*].serial")}, ""},
		{[]string{masking("password", "ip", "phone2", "billing.email", "token")}, ""},
		{[]string{masking("cart", "card")}, ""},
		{[]string{masking("['cart']")}, ""},
		{[]string{masking("crad")}, `stage 0 \(redact\): the mask "crad" matches no recent record, but they have "card"`},
		{[]string{masking("$.Card")}, `have "card"`},
		{[]string{masking("email")}, `have "user.email"`},
		{[]string{masking("order.card")}, `have "card"`},
		{[]string{masking("usr.first_name")}, `have "user.firstName"`},
		{[]string{masking("items[0].serial")}, `have "items.serial"`},
		{[]string{`pii {"fields":["user.mail"]}`}, `have "user.email"`},
		{[]string{`rename {"fields":{"card":"pan"}}`, masking("pan")}, ""},
		{[]string{`rename {"fields":{"card":"pan"}}`, masking("card")}, `stage 1 .*no such field; mask "pan" instead`},
		{[]string{`project {"fields":{"buyer":"user"}}`, masking("user.email")}, `mask "buyer.email" instead`},
		{[]string{`project {"flatten":"_"}`, masking("user.email")}, `"user_email"`},
		{[]string{`compute {"value":{"contact":"lower(value.user.email)","n":1}}`, masking("contact", "n")}, ""},
		{[]string{`compute {"value":{"contact":"lower(value.user.email)"}}`, masking("email")}, `mask "contact" instead`},
	} {
		t.Log(c.stages)
		f.refused(f.tryView("in", builtins(c.stages...)...), c.want)
	}
	f.topic("out")
	f.refused(f.tryDerivation("in", "out", builtins(`aggregate {"last":["card"]}`, masking("card"))...), `mask "last.card" instead`)
	f.refused(f.tryDerivation("in", "out", builtins(`pass {}`)...), "")
	f.refused(f.tryPipeline("in", builtins(masking("crad"))...), `^pipeline in: .*have "card"`)
	_, _, err := f.SetPipeline(f.ctx, "in", api.PipelineSpec{Candidate: &api.CandidateSpec{Stages: builtins(masking("crad"))}}, nil)
	f.refused(err, `candidate stage 0 .*have "card"`)
}

// A property cannot be added compatibly to an open schema, so its mask must be accepted without that.
func TestAnOpenJSONSchemaPermitsOtherMasks(t *testing.T) {
	t.Parallel()
	f := start(t)
	const lacked = `"mail" hides nothing`
	for topic, c := range map[string]struct{ more, want string }{
		"open":        {"", ""},
		"additional":  {`,"additionalProperties":true`, ""},
		"closed":      {`,"additionalProperties":false`, lacked},
		"unevaluated": {`,"$schema":"https://json-schema.org/draft/2020-12/schema","unevaluatedProperties":false`, lacked},
	} {
		text := `{"type":"object","properties":{"card":{"type":"string"}}` + c.more + `}`
		_, err := broker.NewSchemas(f.Broker.Broker).Serve(f.ctx, &registry.Request{
			Op: registry.Register, Subject: topic + "-value", Definition: schema.Definition{Type: schema.JSON, Text: text},
		})
		f.check(err)
		f.topic(topic, "value.schema.subject="+topic+"-value")
		f.refused(f.tryView(topic, builtins(masking("mail"))...), c.want)
		f.refused(f.tryView(topic, builtins(masking("crad"))...), `"crad".*"card"`)
	}
}

func TestTheOutputOfAPipelineDoesNotDisproveItsMasks(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.topic("in")
	stages := builtins(`redact {"remove":["card"],"mask":["e_mail"]}`, `rename {"fields":{"e_mail":"email"}}`)
	f.refused(f.tryPipeline("in", stages...), "")
	f.produce("in", `{"card":"4","cart":7,"e_mail":"a","phone":"5"}`)
	f.refused(f.tryPipeline("in", stages...), "")
	f.refused(f.tryPipeline("in", append(stages, builtins(masking("phones"))...)...), `have "phone"`)
}

func TestMasksFollowTheFlow(t *testing.T) {
	t.Parallel()
	f := start(t)
	for _, name := range []string{"raw", "orders", "payments", "matched"} {
		f.topic(name)
	}
	const join, rename = `join {"within":"1h"}`, `rename {"fields":{"email":"contact"}}`
	match := func(stages ...string) error {
		_, _, err := f.PutDerivation(f.ctx, "match", api.DerivationSpec{
			Inputs: []api.DerivationInput{{Topic: "orders"}, {Topic: "payments"}}, Output: "matched", Stages: builtins(stages...),
		}, nil)
		return err
	}
	f.register("payments-value", "id")
	f.refused(match(join, masking("email")), `mask "orders.email" instead`)
	f.refused(match(join, masking("payments.card")), `"payments.card" hides nothing`)
	f.refused(match(masking("email"), join), "") // one input may have it
	f.refused(match(join), "")
	f.refused(f.tryView("matched", builtins(masking("email"))...), `mask "orders.email" instead`)
	f.refused(f.tryPipeline("matched", builtins(masking("email"))...), `mask "orders.email" instead`)
	f.refused(f.tryView("matched", builtins(masking("orders.email"))...), "")

	f.refused(f.tryDerivation("raw", "orders", builtins(rename)...), `would break view matched-view: .*mask "orders.contact" instead, or mask both`)
	f.refused(f.tryView("matched", builtins(masking("orders.email", "orders.contact"))...), "")
	f.refused(f.tryDerivation("raw", "orders", builtins(rename)...), "")
}

func TestADerivationCannotRouteToItsSource(t *testing.T) {
	t.Parallel()
	f := start(t)
	for _, name := range []string{"jobs", "done", "other"} {
		f.topic(name)
	}
	route := func(to string) []api.Stage {
		return []api.Stage{f.plugin("route")(fmt.Sprintf(`{"routes":[{"when":"value.tries < 3","to":%q}]}`, to), false)}
	}
	f.refused(f.tryDerivation("jobs", "done", route("jobs")...), `cannot route to its source "jobs"`)
	f.refused(f.tryDerivation("jobs", "done", route("other")...), "")
	f.refused(f.tryPipeline("jobs", route("jobs")...), "")
}

func TestStoredMistakesAreReported(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.topic("in")
	f.topic("out")
	problems := func() (texts []string) {
		checked, err := f.Broker.Broker.CheckFlow(f.ctx)
		f.check(err)
		for _, p := range checked.Problems {
			texts = append(texts, p.Kind+" "+p.Name+": "+p.Detail)
		}
		return texts
	}
	redact := f.plugin("redact")
	f.refused(f.tryPipeline("out", redact(`{"mask":["card"]}`, false)), "")
	f.refused(f.tryDerivation("in", "out", builtins("pass {}")...), "")
	f.produce("in", `{"card":"4"}`)
	f.want(problems())

	_, _, err := f.SetPipeline(f.ctx, "out", api.PipelineSpec{Stages: []api.Stage{redact(`{"mask":["card"]}`, false)}, AllWrites: new(false)}, nil)
	f.check(err)
	stages := shape.StoredStages([]api.Stage{redact(`{"mask":["crad"]}`, false)})
	_, err = f.Parts.Changes.Serve(f.ctx, metadata.PutView{Name: "v", Topic: "in", Stages: stages}, "") // as an earlier release did
	f.check(err)
	f.want(problems(), "^pipeline out: the records of derivation out bypass its masks", `^view v: stage 0 .*"crad".*have "card"`)
}

func TestDecodingAdviceSuitsAllInputs(t *testing.T) {
	t.Parallel()
	f := start(t)
	for _, name := range []string{"a", "b", "out"} {
		f.topic(name)
	}
	warnings := func(decode bool, encode string) []string {
		stages := builtins(`filter {"keep":"value.id exists"}`, `join {"within":"1h"}`)
		stages[0].Decode, stages[0].Encode = decode, encode
		d, _, err := f.PutDerivation(f.ctx, "d", api.DerivationSpec{
			Inputs: []api.DerivationInput{{Topic: "a"}, {Topic: "b"}}, Output: "out", Stages: stages,
		}, nil)
		f.check(err)
		return d.Warnings
	}
	f.register("a-value", "id")
	f.want(warnings(false, ""), "^input a: .*set encode=json")
	f.want(warnings(false, "json"))
	f.register("b-value", "id")
	f.want(warnings(false, ""), "^input a: .*set decode=true", "^input b: .*set decode=true")
	f.want(warnings(true, ""))
}
