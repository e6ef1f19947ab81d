package records

import (
	"encoding/json"
	"strconv"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record/recordjson"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// appendProduced appends a produce result as JSON. It is written by hand because it is the answer to
// every produce: the small ones must cost no more than their append.
func appendProduced(dst []byte, res *broker.ProduceResult) []byte {
	dst = append(dst, `{"topic":`...)
	dst = recordjson.AppendString(dst, res.Topic)
	dst = append(dst, `,"partitions":[`...)
	for i := range res.Partitions {
		dst = wire.Comma(dst, i)
		dst = appendProducedPartition(dst, &res.Partitions[i])
	}
	dst = append(dst, ']')
	dst = appendList(dst, "dropped", res.Dropped, appendIndex)
	dst = appendList(dst, "rejected", res.Rejected, appendRejected)
	dst = appendList(dst, "routed", res.Routed, appendRouted)
	return append(dst, '}')
}

// appendList adds a member of a list's elements, nothing for an empty one.
func appendList[T any](dst []byte, name string, list []T, element func([]byte, *T) []byte) []byte {
	if len(list) == 0 {
		return dst
	}
	dst = append(append(append(dst, `,"`...), name...), `":[`...)
	for i := range list {
		dst = element(wire.Comma(dst, i), &list[i])
	}
	return append(dst, ']')
}

// rawList is a list as a field of an error.
func rawList[T any](list []T, element func([]byte, *T) []byte) json.RawMessage {
	dst := []byte{'['}
	for i := range list {
		dst = element(wire.Comma(dst, i), &list[i])
	}
	return append(dst, ']')
}

func appendIndex(dst []byte, index *int) []byte { return strconv.AppendInt(dst, int64(*index), 10) }

func appendProducedPartition(dst []byte, p *broker.ProducedPartition) []byte {
	dst = append(dst, `{"partition":`...)
	dst = strconv.AppendInt(dst, int64(p.Partition), 10)
	dst = append(dst, `,"base_offset":`...)
	dst = strconv.AppendInt(dst, p.BaseOffset, 10)
	dst = append(dst, `,"count":`...)
	dst = strconv.AppendInt(dst, int64(p.Count), 10)
	if p.Duplicate {
		dst = append(dst, `,"duplicate":true`...)
	}
	if p.Error != nil {
		dst = append(dst, `,"error":`...)
		dst = appendError(dst, p.Error)
	}
	return append(dst, '}')
}

// appendError appends an error inside of an answer.
func appendError(dst []byte, e *errcode.Error) []byte {
	b, err := wire.WithAdvice(e).MarshalJSON()
	if err != nil {
		return append(dst, "null"...)
	}
	return append(dst, b...)
}

func appendRejected(dst []byte, r *broker.RejectedRecord) []byte {
	dst = append(dst, `{"index":`...)
	dst = strconv.AppendInt(dst, int64(r.Index), 10)
	dst = append(dst, `,"code":`...)
	dst = strconv.AppendInt(dst, int64(r.Code), 10)
	dst = append(dst, `,"message":`...)
	dst = recordjson.AppendString(dst, r.Message)
	if r.Module != "" {
		dst = append(dst, `,"module":`...)
		dst = recordjson.AppendString(dst, r.Module)
	}
	return append(dst, '}')
}

func appendRouted(dst []byte, r *broker.RoutedRecord) []byte {
	dst = append(dst, `{"index":`...)
	dst = strconv.AppendInt(dst, int64(r.Index), 10)
	dst = append(dst, `,"topic":`...)
	dst = recordjson.AppendString(dst, r.Topic)
	dst = append(dst, `,"partition":`...)
	dst = strconv.AppendInt(dst, int64(r.Partition), 10)
	dst = append(dst, `,"offset":`...)
	dst = strconv.AppendInt(dst, r.Offset, 10)
	return append(dst, '}')
}

// appendPlaces adds where each of the request's records is, null for one that is not in the topic, or of which that is not
// known any more.
func appendPlaces(dst []byte, res *broker.ProduceResult, records int) []byte {
	places := make([]place, records)
	for i := range places {
		places[i].offset = -1
	}
	gone := make(map[int]bool, len(res.Dropped)+len(res.Rejected)+len(res.Routed))
	for _, i := range res.Dropped {
		gone[i] = true
	}
	for i := range res.Rejected {
		gone[res.Rejected[i].Index] = true
	}
	for i := range res.Routed {
		gone[res.Routed[i].Index] = true
	}
	for i := range res.Partitions {
		placeRecords(places, &res.Partitions[i], gone)
	}
	dst = append(dst, `,"records":[`...)
	for i, p := range places {
		if dst = wire.Comma(dst, i); p.offset < 0 {
			dst = append(dst, "null"...)
			continue
		}
		dst = strconv.AppendInt(append(dst, `{"partition":`...), int64(p.partition), 10)
		dst = append(strconv.AppendInt(append(dst, `,"offset":`...), p.offset, 10), '}')
	}
	return append(dst, ']')
}

// placeRecords fills in the places of what was written to a partition. Unless they are consecutive, a record that was left
// out has taken its offset all the same. A pipeline that writes others in addition leaves nothing to tell by.
func placeRecords(places []place, p *broker.ProducedPartition, gone map[int]bool) {
	left := 0
	for i := range p.Sent.Count {
		if gone[p.Sent.Number(i)] {
			left++
		}
	}
	whole := p.Count == p.Sent.Count // what was routed was kept too
	if p.BaseOffset < 0 || !whole && p.Count+left != p.Sent.Count {
		return
	}
	offset := p.BaseOffset
	for i := range p.Sent.Count {
		written := whole || !gone[p.Sent.Number(i)]
		if written {
			places[p.Sent.Number(i)] = place{p.Partition, offset}
		}
		if written || !p.Consecutive {
			offset++
		}
	}
}
