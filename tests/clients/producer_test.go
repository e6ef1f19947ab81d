//go:build unix

package clients

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func TestRecordsKeepTheirBytes(t *testing.T) {
	conform(t, func(e *env) {
		e.topic("t", 3, "message.timestamp.before.max.ms=9223372036854775807")
		var vectors []struct {
			datum
			Bytes *string
		}
		text, err := os.ReadFile("../../sdk/client/records.json")
		e.must(nil, err)
		e.must(nil, json.Unmarshal(text, &vectors))
		const timestamp = 1767323045678
		var sent []input
		var want []received
		for i, v := range vectors {
			d, raw := v.datum, datum{Hex: v.Bytes}.bytes()
			sent = append(sent, input{
				Value: d, Key: d, Headers: map[string]datum{"h": d}, Timestamp: timestamp, Partition: new(int32(2)),
			})
			want = append(want, received{
				Topic: "t", Partition: 2, Offset: int64(i), Timestamp: timestamp,
				Key: raw, Value: raw, Headers: [][2][]byte{{[]byte("h"), raw}},
			})
		}
		e.equal("outcomes", e.ok(job{Op: "produce", Records: sent}, nil).Outcomes, sequence("2:%d", len(sent)))
		e.equal("stored", e.stored("t"), want)
		e.equal("consumed", e.read(job{Op: "consume"}, 0), want)
	})
}

func TestProducerSurvivesBrokerKills(t *testing.T) {
	conform(t, func(e *env) {
		e.topic("t", 1)
		var requests, kills atomic.Int32
		e.proxy.inject(on("/records", func(x *exchange) *response {
			r := forward(x)
			if k := kills.Load(); r != nil && k < 4 && requests.Add(1) > 3 {
				return nil // written, but not acknowledged before the next kill
			}
			return r
		}))
		wait := e.background(job{Op: "produce", Records: inputs(numbers(5000)...), Bytes: 2000}, nil)
		for range 4 {
			e.await("more writes", func() bool { return requests.Load() > 3 })
			e.broker.Kill(e)
			requests.Store(0)
			kills.Add(1)
			e.start()
		}
		e.equal("result", wait(), result{Outcomes: sequence("0:%d", 5000)})
		e.equal("stored", values(e.stored("t")), numbers(5000))
	})
}

func TestTransformVerdicts(t *testing.T) {
	conform(t, func(e *env) {
		e.topic("t", 1)
		e.must(e.admin.SetPipeline(e.ctx, "t", e.commands()))
		records := inputs("rejected", "dropped", "1")
		res := e.run(job{Op: "produce", Records: records}, nil)
		e.equal("outcomes", res.Outcomes[:2], []string{"INVALID_RECORD", "dropped"})
		e.equal("place", parsePosition(res.Outcomes[2]), map[int32]int64{0: e.stored("t")[0].Offset})
		res = e.run(job{Op: "produce", Records: records[:2], Unobserved: true}, nil)
		e.equal("flush", []any{res.Error, res.Failed}, []any{"INVALID_RECORD", 1})
		e.equal("write", e.ok(job{Op: "write", Records: records[:1]}, nil).Outcomes, []string{"INVALID_RECORD"})
		e.equal("stored", values(e.stored("t")), []string{"1"})
	})
}

func TestRefusedRecordFailsAlone(t *testing.T) {
	conform(t, func(e *env) {
		for name, bad := range map[string]input{
			"MESSAGE_TOO_LARGE":          inputs(strings.Repeat("x", 5000))[0],
			"HTTP_413":                   inputs(strings.Repeat("x", 1000))[0],
			"INVALID_TIMESTAMP":          {Timestamp: time.Now().AddDate(1, 0, 0).UnixMilli()},
			"UNKNOWN_TOPIC_OR_PARTITION": {Partition: new(int32(7))},
		} {
			e.topic(name, 1, "max.message.bytes=2048")
			if e.proxy.inject(forward); name == "HTTP_413" {
				e.proxy.inject(limitBody(500))
			}
			res := e.run(job{Op: "produce", Topic: name, Records: slices.Insert(inputs(numbers(99)...), 50, bad)}, nil)
			e.equal("outcomes", res.Outcomes, slices.Insert(sequence("0:%d", 99), 50, name))
			e.equal("stored", values(e.stored(name)), numbers(99))
		}
	})
}

// The halves of a request have new identities, so the broker would not recognize them as duplicates.
func TestPossiblyWrittenRequestIsNotSplit(t *testing.T) {
	conform(t, func(e *env) {
		e.topic("t", 1)
		var attempts atomic.Int32
		e.proxy.inject(on("/records", func(x *exchange) *response {
			return []fault{loseResponse, tooLarge, forward}[min(attempts.Add(1), 3)-1](x)
		}))
		res := e.run(job{Op: "produce", Records: inputs(numbers(10)...), Unobserved: true}, nil)
		e.equal("flush", res.Error, "HTTP_413")
		e.equal("stored", values(e.stored("t")), numbers(10))
	})
}
