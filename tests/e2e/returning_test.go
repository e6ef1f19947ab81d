package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/tests/harness"
)

func TestARemovedTotalDoesNotReturnUnchecked(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c, run := b.Client(t), commandsOn(t, b)
	const byValue = `,config={"by":"value"}`
	for name, way := range map[string]struct {
		stage string
		count int
	}{"mixed": {"aggregate" + byValue + " --allow-mixed", 2}, "reset": {"aggregate,id=new" + byValue, 1}} {
		topic(t, c, name+"-in", 1)
		topic(t, c, name, 1)
		create := fmt.Sprintf("derive create %[1]s --topic %[1]s-in --output %[1]s --stage ", name)
		run(create + "aggregate" + byValue)
		produce(t, c, name+"-in", 0, "1")
		awaitOutput(t, b, "consume "+name, `"count":1`)
		run(create + "pass")
		wantText(t, cliFailure(t, b, strings.Fields(create+"aggregate"+byValue)...), "give the stage a new id")
		run(create + way.stage)
		produce(t, c, name+"-in", 0, "1")
		awaitOutput(t, b, "count "+name, "2")
		wantText(t, values(rows(t, c, name, 0))[1], fmt.Sprintf(`"count":%d`, way.count))
	}
}
