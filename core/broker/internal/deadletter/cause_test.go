package deadletter

import (
	"reflect"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/record"
)

func headers(pairs string) (all []record.RecordHeader) {
	for pair := range strings.FieldsSeq(strings.ReplaceAll(pairs, "~", "wasmill.")) {
		key, value, _ := strings.Cut(pair, "=")
		all = append(all, record.RecordHeader{Key: []byte(key), Value: []byte(value)})
	}
	return all
}

func TestSplitCause(t *testing.T) {
	const queued = "~queue=q ~deliveries=3 ~topic=jobs ~partition=1 ~offset=9007199254740993 "
	for _, c := range []struct {
		name, headers, own string
		want               *api.DeadLetterCause
	}{
		{"ordinary record", "a=1 ~topic=t", "a=1 ~topic=t", nil},
		{
			"own and later headers stay", "~topic=mine " + queued + "~queue.hops=1 ~topic=later",
			"~topic=mine ~queue.hops=1 ~topic=later",
			&api.DeadLetterCause{Kind: "queue", Topic: "jobs", Partition: 1, Offset: 1<<53 + 1, Queue: "q", Deliveries: 3},
		},
		{
			"dead letter of a dead letter", queued + "~error.code=7 ~stage=1 ~topic=dead ~partition=0 ~offset=-1 ~index=4", queued,
			&api.DeadLetterCause{Kind: "pipeline", Topic: "dead", Offset: -1, Code: 7, Stage: 1},
		},
		{
			"omitted and malformed headers", "a=1 ~error.code=x ~error.message=no ~partition=4294967296", "a=1",
			&api.DeadLetterCause{Kind: "pipeline", Partition: -1, Offset: -1, Message: "no"},
		},
	} {
		values, own := splitDiagnostics(headers(c.headers))
		cause := parseCause(values)
		if !reflect.DeepEqual(cause, c.want) || !reflect.DeepEqual(own, headers(c.own)) {
			t.Errorf("%s: cause %+v, own headers %s", c.name, cause, own)
		}
	}
}
