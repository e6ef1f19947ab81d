package cli

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

func TestIfAbsentNamesDifferingSettings(t *testing.T) {
	name := topic(t, "--cleanup", "compact,delete")
	for flags, want := range map[string]string{
		"": "",
		"-p 1 --cleanup delete,compact -c min.cleanable.dirty.ratio=0.50 -c flush=fsync": "",
		"-p 3 --cleanup compact --json": "partitions is 1, not 3; cleanup.policy is compact,delete, not compact.",
		"-c flush=relaxed":              "flush is fsync, not relaxed.",
	} {
		r := at(t, server, "", strings.Fields("topic create "+name+" --if-absent "+flags)...)
		if r.code != exit.OK || !strings.Contains(r.err, want) || strings.Contains(r.err, "settings differ") != (want != "") {
			t.Errorf("%q: %+v", flags, r)
		}
	}
}

func TestDeriveCreateIsRepeatable(t *testing.T) {
	pushCommands(t)
	create := "derive create repeated --json -t " + topic(t) + " -o " + topic(t) + " "
	t.Cleanup(func() { at(t, server, "", "derive", "delete", "repeated") })
	var first client.Derivation
	var last string
	for _, step := range []struct {
		flags   string
		version uint64
		idle    int64
		warns   bool
	}{
		{"-s commands --start-from -1h", 1, client.IdleTimeoutAuto, false},
		{"-s commands --start-from -2h", 1, client.IdleTimeoutAuto, false},
		{"-s commands,on_error=pause,id=a --start-from -1h --idle-timeout 2m", 2, 120_000, false},
		{"-s commands,on_error=pause,id=a --start-from earliest", 2, 120_000, true},
		{"-f -", 2, 120_000, false},
		{"-f - --idle-timeout off", 3, -1, false},
	} {
		r := at(t, server, last, strings.Fields(create+step.flags)...)
		var d client.Derivation
		if err := json.Unmarshal([]byte(r.out), &d); err != nil || r.code != exit.OK {
			t.Fatalf("%s: %+v, %v", step.flags, r, err)
		}
		if last = r.out; first.ID == 0 {
			first = d
		}
		if d.ID != first.ID || d.StartFrom != first.StartFrom || d.Version != step.version || d.IdleTimeoutMS != step.idle ||
			strings.Contains(r.err, "derive replay repeated --from earliest") != step.warns {
			t.Errorf("%s: %+v", step.flags, r)
		}
	}
	if out := must(t, "", "derive", "get", "repeated"); !strings.Contains(out, "Idle timeout  off") || !strings.Contains(out, ",id=a") {
		t.Errorf("got\n%s", out)
	}
	toOtherOutput := "derive create repeated --start-from -1h -t " + first.Topic + " -o " + topic(t)
	for line, code := range map[string]int{
		create + "--idle-timeout 0": exit.Usage, create + "--idle-timeout 30": exit.Usage, toOtherOutput: exit.Refused,
	} {
		if r := at(t, server, "", strings.Fields(line+" -s commands")...); r.code != code {
			t.Errorf("%s: %+v", line, r)
		}
	}
}
