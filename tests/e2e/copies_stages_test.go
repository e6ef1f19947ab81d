package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/tests/harness"
)

// Both inputs have a field "mail". Each derivation writes to the topic of its name.
const copyingStages = `
derivations:
  - name: pairs
    inputs: [{topic: users, key: value.id}, {topic: orders, key: value.id}]
    output: pairs
    stages: [{module: join, config: {within: 1m, grace: 0s, late: route, late_topic: late}}]
  - {name: of-user, topic: pairs, output: of-user, stages: [{module: compute, config: {value: {m: "concat('to ', value.users.mail)"}}}]}
  - {name: of-order, topic: pairs, output: of-order, stages: [{module: compute, config: {value: value.orders}}]}
  - name: by-mail
    inputs: [{topic: orders, key: value.mail}, {topic: users, key: value.mail}]
    output: by-mail
    stages: [{module: join, config: {within: 1m, grace: 0s, type: full}}, {module: compute, config: {value: {id: value.users.id}}}]
  - {name: from-key, topic: by-mail, output: from-key, stages: [{module: compute, config: {set: {k: key}}}]}
  - {name: header, topic: users, output: header, stages: [{module: compute, config: {headers: {m: value.mail}, remove: [mail]}}]}
  - {name: removed, topic: users, output: removed, stages: [{module: compute, config: {set: {n: value.id + 1}, remove: [mail]}}]}
  - name: last
    topic: users
    output: last
    stages: [{module: aggregate, config: {last: [$.mail]}}, {module: compute, config: {value: {m: "value.last['$.mail']"}}}]
  - {name: distinct, topic: users, output: distinct, stages: [{module: aggregate, config: {distinct: [mail], first: [id]}}]}
  - name: top
    topic: users
    output: top
    stages:
      - {module: aggregate, config: {top_records: 1, rank_by: value.id}}
      - {module: split, config: {field: top}}
      - {module: project, config: {fields: {m: mail}}}
  - {name: sessions, topic: users, output: sessions, stages: [{module: aggregate, config: {by: value.mail, gap: 1s, grace: 0s}}]}
  - name: asks
    topic: users
    output: asks
    stages: [{module: lookup, config: {table: known, key: value.mail, found: drop}}, {module: compute, config: {remove: [mail]}}]
topics: [{name: users}, {name: orders}, {name: late}, {name: known, config: {cleanup.policy: compact}}`

// The records that the real plugins write are the judge of the list.
func TestCopiesAgreeWithTheRecords(t *testing.T) {
	t.Parallel()
	outputs := strings.Fields("pairs of-user of-order by-mail from-key header removed last distinct top sessions asks")
	b := harness.Start(t, harness.Options{})
	cliOutput(t, b, "apply", "-f", inputFile(t, copyingStages+", {name: "+strings.Join(outputs, "}, {name: ")+"}]"))
	const dropped, state = "yes not_compacted tombstones_dropped", "yes state"
	const lateLetters = "possibly dead_letter not_compacted"
	want := map[string]string{
		"topic users": "yes not_compacted", "topic header": "yes not_compacted", "topic late": dropped,
		"topic pairs": dropped, "topic of-user": dropped, "topic by-mail": dropped, "topic from-key": dropped, "topic last": dropped,
		"topic top": dropped, "topic sessions": dropped, "derivation asks": "possibly",
		"derivation pairs": state, "derivation by-mail": state, "derivation last": state, "derivation distinct": state,
		"derivation top": state, "derivation sessions": state,
		"topic dead-letters.derivation.by-mail": lateLetters, "topic dead-letters.derivation.sessions": lateLetters + " tombstones_dropped",
	}
	wantCopies(t, copiesOf(t, b.Client(t), "users", "mail"), want)

	for _, name := range []string{"users", "orders"} { // the second record closes the windows of the first
		const line = `{"key":"k","timestamp":%d,"value":{"id":1,"mail":"%s@example.org"}}`
		lines := inputFile(t, fmt.Sprintf(line, 1000, name), fmt.Sprintf(line, 1_000_000, name))
		cliOutput(t, b, "produce", name, "--format", "ndjson", "-f", lines)
	}
	for _, name := range outputs {
		_, listed := want["topic "+name]
		harness.Eventually(t, patience, func(context.Context) error {
			if all := cliOutput(t, b, "consume", name, "--json"); all == "" || strings.Contains(all, "users@example.org") != listed {
				return fmt.Errorf("topic %s is listed: %v, and has %q", name, listed, all)
			}
			return nil
		})
	}
}
