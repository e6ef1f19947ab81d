package records

import (
	"encoding/json"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// errStreamedSearch refuses a search whose response could not report the records that it failed to evaluate.
var errStreamedSearch = errcode.New(errcode.InvalidRequest,
	"a stream cannot report the progress of a search; request pages as %s, and continue at their next offset", wire.MediaJSON)

// withSearch adds a search to a request.
func withSearch(req broker.FetchRequest, s broker.Search) (broker.FetchRequest, error) {
	if s.Where == "" {
		return req, errcode.New(errcode.InvalidRequest, "where is empty; give a condition such as value.id == 7, or omit it")
	}
	return broker.WithSearch(req, s), nil
}

// searchPartition adds the search of a query, if it has one, to the request for one partition.
func (h *Reader) searchPartition(c *wire.Call, req broker.FetchRequest, q *fetchQuery) (broker.FetchRequest, error) {
	if q.where == nil {
		return req, nil
	}
	s := broker.Search{Where: *q.where, Limit: q.limit}
	if q.until != nil && q.until.spec.At == broker.OffsetAtTime { // an earlier record can follow a later one
		s.Before = q.until.spec.Time
	} else if q.until != nil {
		until, err := q.until.offsetIn(c.Ctx, h.Broker, req.Partitions[0].Topic, req.Partitions[0].Partition)
		if err != nil {
			return req, err
		}
		s.Until = &until
	}
	return withSearch(req, s)
}

// appendSearch appends the member "search", unless progress is nil.
func appendSearch(dst []byte, progress *api.SearchProgress) []byte {
	if progress == nil {
		return dst
	}
	text, _ := json.Marshal(progress) // it has only numbers and a string
	return append(append(dst, `,"search":`...), text...)
}

// setSearchHeader is appendSearch for the formats without an envelope.
func setSearchHeader(c *wire.Call, progress *api.SearchProgress) {
	if progress == nil {
		return
	}
	text, _ := json.Marshal(progress) // as in appendSearch
	c.HTTP.Response.Header.SetBytesV(wire.HeaderSearch, text)
}
