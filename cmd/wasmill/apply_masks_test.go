package main

import (
	"strings"
	"testing"
)

func TestApplyHidesTheKeyOfARenamedPlugin(t *testing.T) {
	t.Parallel()
	s := newSession(t, "off")
	hashing := func(key string) string {
		return `topics: [{name: in}]
modules: [{name: shop-redact, builtin: redact}]
pipelines: [{topic: in, stages: [{module: shop-redact, config: {hash: [mail], key: ` + key + `-0123456789abcdef}}]}]`
	}
	s.want(0, hashing("first"), "apply --no-trial -f -")
	if plan := s.want(1, hashing("second"), "diff -f -", "config.key: (hidden) -> (hidden)"); strings.Contains(plan, "0123456789") {
		t.Errorf("diff prints a key:\n%s", plan)
	}
}

func TestApplyGuardsMasks(t *testing.T) {
	t.Parallel()
	s := newSession(t, "off")
	const line = "apply --no-trial -f -"
	masking := func(path, option string) string {
		return `topics: [{name: in}, {name: out}]
derivations: [{name: copy, topic: in, output: out, stages: [{module: pass}]}]
pipelines: [{topic: out, stages: [{module: redact, config: {mask: [` + path + `]}}]` + option + `}]`
	}
	s.want(0, masking("card", ""), line)
	s.want(0, `{"card":"4111"}`, "produce in")
	s.want(0, "", "consume out --follow --count 1", `{"card":"[redacted]"}`)
	s.want(4, masking("crad", ""), line, `they have "card"`)
	s.want(0, masking("card", ", all_writes: false"), line, "all_writes: true -> false")
	s.want(1, "", "status", "the records of derivation copy bypass its masks")
	s.want(0, masking("card", ""), line, "all_writes: false -> true")
}
