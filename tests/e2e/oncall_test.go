package e2e

import (
	"encoding/json"
	"strings"
	"testing"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

func TestCommandsDescribeStages(t *testing.T) {
	t.Parallel()
	k := newCounter(t, harness.Options{})
	cli := func(args ...string) string { return cliOutput(t, k.b, args...) }

	const config = `{"keep":"value.n > 1 and key != 'a&b'"}`
	k.put(client.Stage{Module: "filter", Config: json.RawMessage(config)})
	wantText(t, cli("derive", "get", "count"), config)
	wantText(t, cli("derive", "get", "count", "--json"), "value.n > 1")

	k.amounts(0, "1", "2")
	wantText(t, cli("pipeline", "test", "visits", "--last", "2", "--stage", `aggregate,config={"size":"1h"}`), "2 records: 2 held")

	try := []string{"pipeline", "try", "visits", "--stage", "filter,config=" + config, "--server", k.b.URL, "--if-version", "0"}
	if r := harness.Run(t, nil, try...); r.Code != 0 {
		t.Fatalf("%+v", r)
	}
	if r := harness.Run(t, nil, try...); r.Code == 0 || !strings.Contains(r.Stderr, "has version 1, not 0") {
		t.Errorf("with an outdated version: %+v", r)
	}
}
