package client

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/record"
)

// Places to start reading at; a decimal offset or a time in RFC 3339 form may be given instead.
const (
	Earliest = "earliest"
	Latest   = "latest"
)

// PartitionFetch asks for one partition's records.
type PartitionFetch struct {
	Topic     string // or a view
	Partition int32
	Offset    string // Earliest, Latest, a number, or a time in RFC 3339 form; empty means Earliest
	MaxBytes  int    // 0: the broker's default. at least one batch is answered even if it is larger
	MinBytes  int
	Wait      time.Duration // how long to wait for MinBytes
	Stages    []AdHocStage  // a read pipeline for this fetch alone
	// Where is a condition of the built-in filter. The broker returns only the matching records of those that the fetch
	// would return, and reports its progress in FetchedHead.Search.
	Where string
	Until string // with Where: the position before which the search ends, or the time that matches must precede
}

// The types of a fetch with a condition.
type (
	SearchProgress    = api.SearchProgress
	UnevaluatedRecord = api.UnevaluatedRecord
)

// errUnfiltered keeps a client from taking all records for matches.
var errUnfiltered = errors.New("the response does not confirm that the condition was applied; upgrade the broker")

// AdHocStage is a stage of a read pipeline that exists for one fetch.
type AdHocStage struct {
	Module string // name or name@version
	Config json.RawMessage
}

// FetchPartition reads one partition. The caller releases the result.
func (c *Client) FetchPartition(ctx context.Context, f PartitionFetch) (*FetchResult, error) {
	p := strconv.Itoa(int(f.Partition))
	r := get("fetch "+f.Topic+"/"+p, "/v1/topics/"+seg(f.Topic)+"/partitions/"+p+"/records")
	r.query, r.wait, r.accept, r.of = f.query(), f.Wait, typeBatches, partitionKey{f.Topic, f.Partition}
	out := FetchedPartition{FetchedHead: api.FetchedHead{Topic: f.Topic, Partition: f.Partition}}
	r.verify = out.verify
	r.decode = func(resp *fasthttp.Response) error {
		if f.Where != "" && (json.Unmarshal(resp.Header.Peek("Wasmill-Search"), &out.Search) != nil || out.Search == nil) {
			return errUnfiltered
		}
		return out.decode(resp)
	}
	resp := fasthttp.AcquireResponse()
	if err := c.do(ctx, r, resp); err != nil {
		fasthttp.ReleaseResponse(resp)
		return nil, err
	}
	return &FetchResult{Partitions: []FetchedPartition{out}, resp: resp}, nil
}

// decode reads the response to a fetch of one partition.
func (p *FetchedPartition) decode(resp *fasthttp.Response) error {
	for name, dst := range map[string]*int64{
		"Wasmill-High-Watermark":   &p.HighWatermark,
		"Wasmill-Log-Start-Offset": &p.LogStartOffset,
		"Wasmill-Next-Offset":      &p.NextOffset,
	} {
		n, err := strconv.ParseInt(string(resp.Header.Peek(name)), 10, 64)
		if err != nil || n < 0 {
			return fmt.Errorf("header %s is %q", name, resp.Header.Peek(name))
		}
		*dst = n
	}
	p.Batches, p.Provisional = resp.Body(), string(resp.Header.Peek("Wasmill-Provisional")) == "true"
	for _, err := range record.All(p.Batches) { // finds a truncated body
		if err != nil {
			return err
		}
	}
	return nil
}

var errUnverified = errors.New("a fetched batch fails verification")

func (p *FetchedPartition) verify() error {
	for b, err := range record.All(p.Batches) {
		if err != nil || b.CheckHeader(record.Limits{MaxBatchBytes: math.MaxInt32, MaxRecords: math.MaxInt32}) != nil {
			return errUnverified
		}
	}
	return nil
}

func verifyAll(parts []FetchedPartition) (err error) {
	for i := 0; i < len(parts) && err == nil; i++ {
		err = parts[i].verify()
	}
	return err
}

func (f PartitionFetch) query() url.Values {
	q := url.Values{}
	set := func(name string, n int64) {
		if n > 0 {
			q.Set(name, strconv.FormatInt(n, 10))
		}
	}
	for name, value := range map[string]string{"offset": f.Offset, "where": f.Where, "until": f.Until} {
		if value != "" {
			q.Set(name, value)
		}
	}
	set("max_bytes", int64(f.MaxBytes))
	set("min_bytes", int64(f.MinBytes))
	if f.Wait > 0 {
		q.Set("wait", f.Wait.String())
	}
	for _, s := range f.Stages {
		q.Add("module", s.Module)
		config := string(s.Config)
		if config == "" {
			config = "{}"
		}
		q.Add("module_config", config)
	}
	return q
}

// FetchRequest asks for records of any number of partitions in one round trip.
type FetchRequest struct {
	Partitions []FetchFrom
	MinBytes   int           // answer as soon as this many bytes are there
	Wait       time.Duration // and at the latest after this long
	Where      string        // as in PartitionFetch
}

// FetchResult is the answer, in the request's order.
type FetchResult struct {
	Partitions []FetchedPartition
	resp       *fasthttp.Response // owns every Batches
}

// Release gives the buffers back; no Batches may be used afterwards. Safe to call twice.
func (r *FetchResult) Release() {
	if r.resp != nil {
		fasthttp.ReleaseResponse(r.resp)
		r.resp = nil
	}
}

// FetchedPartition is one partition's part of an answer.
type FetchedPartition struct {
	api.FetchedHead
	Batches []byte `json:"-"` // whole record batches; the first may begin before the offset asked for
}

// Fetch reads many partitions. The caller releases the result. Partitions fail one by one: look at
// each one's Error. The broker that leads the first one is asked, which gets the others' records from theirs.
func (c *Client) Fetch(ctx context.Context, f FetchRequest) (*FetchResult, error) {
	r := post("fetch", "/v1/fetch")
	body, err := json.Marshal(api.FetchRequest{Partitions: f.Partitions, MinBytes: f.MinBytes, WaitMS: f.Wait.Milliseconds(), Where: f.Where})
	if err != nil {
		return nil, fmt.Errorf("fetch: encode: %w", err)
	}
	r.body, r.contentType, r.accept = body, typeJSON, typeFetch
	r.wait, r.repeatable = f.Wait, true
	if len(f.Partitions) > 0 {
		r.of = partitionKey{f.Partitions[0].Topic, f.Partitions[0].Partition}
	}
	resp := fasthttp.AcquireResponse()
	var parts []FetchedPartition
	r.decode = func(resp *fasthttp.Response) (err error) {
		parts, err = parseFetch(resp.Body(), f.Partitions)
		if f.Where != "" && slices.ContainsFunc(parts, func(p FetchedPartition) bool { return p.Error == nil && p.Search == nil }) {
			return errUnfiltered
		}
		return err
	}
	r.verify = func() error { return verifyAll(parts) }
	if err := c.do(ctx, r, resp); err != nil {
		fasthttp.ReleaseResponse(resp)
		return nil, err
	}
	for i := range parts {
		if p := &parts[i]; p.Leader != "" {
			c.servers.learn(partitionKey{p.Topic, p.Partition}, p.Leader)
		}
	}
	return &FetchResult{Partitions: parts, resp: resp}, nil
}

// parseFetch takes a binary answer apart, and checks it against the request.
func parseFetch(body []byte, asked []FetchFrom) ([]FetchedPartition, error) {
	head, err := parseFetched(body)
	if err != nil {
		return nil, err
	}
	if len(head.Partitions) != len(asked) {
		return nil, fmt.Errorf("%d partitions in the response, expected %d", len(head.Partitions), len(asked))
	}
	for i := range head.Partitions {
		if p := &head.Partitions[i]; p.Topic != asked[i].Topic || p.Partition != asked[i].Partition {
			return nil, fmt.Errorf("partition %s/%d instead of %s/%d", p.Topic, p.Partition, asked[i].Topic, asked[i].Partition)
		}
	}
	return head.Partitions, nil
}

// fetched is a binary answer: u32 little-endian length of a JSON header, the header, then every partition's batches back to
// back.
type fetched struct {
	Partitions []FetchedPartition `json:"partitions"`

	// For a member of a group: where the records begin that it has not got, by partition, and its position behind them.
	From     []int64       `json:"from"`
	Position GroupPosition `json:"position"`
}

func parseFetched(body []byte) (*fetched, error) {
	if len(body) < 4 {
		return nil, fmt.Errorf("%d bytes are not a valid fetch response", len(body))
	}
	n, rest := binary.LittleEndian.Uint32(body), body[4:]
	if uint64(n) > uint64(len(rest)) {
		return nil, fmt.Errorf("header of %d bytes in a response of %d", n, len(body))
	}
	head := new(fetched)
	if err := json.Unmarshal(rest[:n], head); err != nil {
		return nil, fmt.Errorf("header: %w", err)
	}
	rest = rest[n:]
	for i := range head.Partitions {
		p := &head.Partitions[i]
		if p.Length < 0 || p.Length > len(rest) {
			return nil, fmt.Errorf("%s/%d: length %d with %d bytes left", p.Topic, p.Partition, p.Length, len(rest))
		}
		p.Batches, rest = rest[:p.Length:p.Length], rest[p.Length:]
	}
	if len(rest) != 0 {
		return nil, fmt.Errorf("%d bytes too many", len(rest))
	}
	return head, nil
}
