package main

import (
	"strings"
	"testing"
)

const chainManifest = `
topics: [{name: in}, {name: clean}, {name: totals}]
derivations:
  - {name: clean, topic: in, output: clean, stages: [{module: filter, config: {keep: value.n > 0}}]}
  - {name: totals, topic: clean, output: totals, stages: [{module: aggregate, config: {by: value.k, fields: [n]}}]}
`

func (s session) awaitOutput(line, text string) {
	s.await(line+" shows "+text, func() bool {
		_, output := s.try("", line)
		return strings.Contains(output, text)
	})
}

func (s session) refuses(line, text string) {
	s.Helper()
	if code, output := s.try("", line); code == 0 || !strings.Contains(output, text) {
		s.Fatalf("%s: exit code %d, want a refusal with %q:\n%s", line, code, text, output)
	}
}

func TestAReplayNeitherDestroysNorDoublesResults(t *testing.T) {
	t.Parallel()
	s := newSession(t, "off")
	s.want(0, chainManifest, "apply --no-trial -f -")
	s.want(0, `{"k":"a","n":10}`+"\n"+`{"k":"a","n":20}`, "produce in")
	s.awaitOutput("consume totals", `"sum":30`)

	s.refuses("derive replay clean --from earliest", "derivation totals would process it a second time")
	s.refuses("derive replay totals --from 1", "does not start at the earliest record")
	s.want(0, "", "topic purge clean --before latest")
	s.refuses("derive replay totals --from earliest", "no longer has its oldest records")

	s.want(0, "", "derive pause clean")
	s.want(0, "", "derive pause totals")
	s.refuses("derive replay clean --from earliest", "purge their outputs")
	s.want(0, "", "topic purge totals --before latest")
	for _, name := range []string{"clean", "totals"} {
		s.want(0, "", "derive replay "+name+" --from earliest")
		s.want(0, "", "derive resume "+name)
	}
	s.want(0, `{"k":"a","n":1}`, "produce in")
	s.awaitOutput("consume totals", `"sum":31`)

	s.want(0, "", "derive replay clean --from earliest --allow-duplicates")
	s.awaitOutput("consume totals", `"sum":62`)
	s.want(0, "", "derive replay totals --from latest --allow-data-loss")
}

func TestStagesStopAtABadRecordByDefault(t *testing.T) {
	t.Parallel()
	s := newSession(t, "off")
	s.want(0, chainManifest+"views: [{name: v, topic: in, stages: [{module: filter, config: {keep: value.n > 0}}]}]", "apply --no-trial -f -")
	s.want(0, "oops\n"+`{"k":"a","n":7}`, "produce in")
	s.refuses("consume v", "wasmill view skip v --partition 0 --offset 0")
	s.refuses("status", "readers stop at offset 0 of partition 0")
	s.awaitOutput("status", "wasmill derive skip clean --partition 0 --offset 0")
	s.want(0, "", "view skip v --partition 0 --offset 0")
	s.want(0, "", "consume v", `"n":7`)
	s.want(0, "", "derive skip clean --partition 0 --offset 0 --dead-letter-topic bad")
	s.awaitOutput("consume totals", `"sum":7`)
	s.want(0, "", "consume bad", "oops")
}
