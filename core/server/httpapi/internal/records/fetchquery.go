package records

import (
	"bytes"
	"context"
	"encoding/json"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// DefaultFetchBytes is the size of a fetch that does not specify one.
const DefaultFetchBytes = 1 << 20

// fetchQuery is what the query of a fetch asks for.
type fetchQuery struct {
	offset   int64             // -1: spec or from names the place
	spec     broker.OffsetSpec // earliest when the query names no offset
	from     []place           // where to begin in each partition; nil: anywhere else
	resumed  bool              // from is what an event stream's client has seen
	maxBytes int
	sized    bool // max_bytes was given
	minBytes int
	wait     time.Duration
	follow   bool
	followed bool // follow was given
	limit    int  // records; 0: any number
	text     bool
	stages   []api.Stage
	configs  []json.RawMessage
	where    *string     // the condition of a search
	until    *fetchQuery // its offset is where the search ends
}

// parseFetchQuery reads a fetch's parameters. Amounts beyond the server's limits are cut to them; a
// parameter that is unknown, repeated or makes no sense is an error.
func parseFetchQuery(args *fasthttp.Args, o *wire.Limits) (fetchQuery, error) {
	q := fetchQuery{offset: -1, maxBytes: min(DefaultFetchBytes, o.MaxFetchBytes), minBytes: 1}
	var seen uint
	for k, v := range args.All() {
		bit, err := q.parameter(k, v)
		if err != nil {
			return q, err
		}
		if bit != 0 && seen&bit != 0 {
			return q, wire.RepeatedParameter(k)
		}
		seen |= bit
	}
	q.maxBytes = min(q.maxBytes, o.MaxFetchBytes)
	q.minBytes = min(q.minBytes, q.maxBytes)
	q.wait = min(q.wait, o.MaxWait)
	if q.until != nil && q.where == nil {
		return q, errcode.New(errcode.InvalidRequest, "until ends a search; add where, or omit until")
	}
	return q, q.configure()
}

// parameter takes one parameter; the bit is set for those that may be given only once.
func (q *fetchQuery) parameter(k, v []byte) (bit uint, err error) {
	switch string(k) {
	case "offset":
		return 1, q.parseOffset(v)
	case "max_bytes":
		q.sized = true
		q.maxBytes, err = wire.ParseAmount(k, v, 1)
		return 2, err
	case "min_bytes":
		q.minBytes, err = wire.ParseAmount(k, v, 0)
		return 4, err
	case "wait":
		q.wait, err = wire.ParseWait(v)
		return 8, err
	case "follow":
		q.followed = true
		q.follow, err = wire.ParseFlag(k, v)
		return 16, err
	case "limit":
		q.limit, err = wire.ParseAmount(k, v, 1)
		return 32, err
	case "text":
		q.text, err = wire.ParseFlag(k, v)
		return 64, err
	case "where":
		q.where = new(string(v))
		return 128, nil
	case "until":
		q.until = &fetchQuery{offset: -1}
		if q.until.parseOffset(v) != nil || q.until.from != nil {
			return 0, errcode.New(errcode.InvalidRequest, "until is %q; it must be an offset, earliest, latest or a time", wire.Clip(v))
		}
		return 256, nil
	case "module":
		if len(q.stages) == api.MaxStages {
			return 0, errcode.New(errcode.InvalidPipeline, "the query names more than %d modules; put the pipeline into a view", api.MaxStages)
		}
		q.stages = append(q.stages, api.Stage{Module: string(v)})
		return 0, nil
	case "module_config":
		return 0, q.addConfig(v)
	}
	return 0, wire.UnknownParameter(k, "offset", "max_bytes", "min_bytes", "wait", "follow", "limit", "text", "module", "module_config",
		"where", "until")
}

func (q *fetchQuery) parseOffset(v []byte) error {
	switch string(v) {
	case "earliest":
		q.spec.At = broker.OffsetEarliest
		return nil
	case "latest":
		q.spec.At = broker.OffsetLatest
		return nil
	}
	if n, err := strconv.ParseInt(string(v), 10, 64); err == nil && n >= 0 {
		q.offset = n
		return nil
	}
	if from, ok := parsePosition(v); ok {
		q.from = from
		return nil
	}
	t, err := time.Parse(time.RFC3339Nano, string(v))
	if err != nil {
		return errcode.New(errcode.InvalidRequest,
			"offset is %q; it must be a non-negative integer, earliest, latest, a time such as 2006-01-02T15:04:05Z (a + in it must be written %%2B), or partition:offset separated by commas", wire.Clip(v))
	}
	q.spec = broker.OffsetSpec{At: broker.OffsetAtTime, Time: t}
	return nil
}

// ParseOffset reads the syntax of the offset parameter. at.Offset is -1 unless text is a number. perPartition reports a
// list of partition:offset pairs, which is not returned.
func ParseOffset(text string) (at broker.GroupPlace, perPartition bool, err error) {
	q := fetchQuery{offset: -1}
	err = q.parseOffset([]byte(text))
	return broker.GroupPlace{OffsetSpec: q.spec, Offset: q.offset}, q.from != nil, err
}

// place is an offset in a partition.
type place struct {
	partition int32
	offset    int64
}

// parsePosition reads partition:offset, with commas between several. An offset of -1 is before the first.
func parsePosition(v []byte) ([]place, bool) {
	var places []place
	for pair := range bytes.SplitSeq(v, []byte{','}) {
		p, o, _ := bytes.Cut(pair, []byte{':'})
		number, perr := strconv.ParseUint(string(p), 10, 31)
		offset, oerr := strconv.ParseInt(string(o), 10, 64)
		if perr != nil || oerr != nil || offset < -1 {
			return nil, false
		}
		places = append(places, place{int32(number), offset})
	}
	return places, true
}

// addConfig takes the next module_config.
func (q *fetchQuery) addConfig(v []byte) error {
	if len(q.configs) == api.MaxStages {
		return errcode.New(errcode.InvalidPipeline, "the query has more than %d module_config", api.MaxStages)
	}
	if !json.Valid(v) {
		return errcode.New(errcode.InvalidJSON, "module_config is not JSON: %q", wire.Clip(v))
	}
	q.configs = append(q.configs, append(json.RawMessage(nil), v...))
	return nil
}

// configure gives the stages their configurations, the first to the first and so on. As many as
// there are modules or none at all: with fewer it would be a guess whose they are.
func (q *fetchQuery) configure() error {
	if len(q.configs) == 0 {
		return nil
	}
	if len(q.configs) != len(q.stages) {
		return errcode.New(errcode.InvalidRequest, "the query has %d module and %d module_config; give every module one ({} for none), in the same order, or none at all",
			len(q.stages), len(q.configs))
	}
	for i := range q.stages {
		q.stages[i].Config = q.configs[i]
	}
	return nil
}

// offsetIn is the offset that the query asks for in one partition.
func (q *fetchQuery) offsetIn(ctx context.Context, b OffsetResolver, topic string, partition int32) (int64, error) {
	if len(q.from) == 0 {
		if q.offset >= 0 {
			return q.offset, nil
		}
		return b.ResolveOffset(ctx, topic, partition, q.spec)
	}
	if len(q.from) > 1 || q.from[0].partition != partition {
		return 0, errcode.New(errcode.InvalidRequest, "the position refers to other partitions; this request reads only partition %d", partition)
	}
	return q.from[0].offset, nil
}
