package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// result reads the committed output of a query and compares it with the expected rows.
type result struct {
	query     string
	client    *kgo.Client
	want, got int
	seals     int
	balance   map[string]int // expected minus actual occurrences of each row; nil if rows are only counted
	// current has the rows of each key, if the query updates them. Rows that are only counted are nil.
	current map[string][][]byte
}

// openResult starts at the beginning of the output. The caller closes the client.
func openResult(w workload, query string, brokers []string, compare bool) (*result, error) {
	r := &result{query: query, current: map[string][][]byte{}}
	if compare {
		r.balance = map[string]int{}
	}
	err := w.expected(query, func(row []byte) {
		r.want++
		r.add(row, 1)
	})
	if err != nil {
		return nil, err
	}
	if r.want == 0 {
		return nil, fmt.Errorf("%s has no expected rows; use more events", query)
	}
	r.client, err = kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumeTopics(query),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.MetadataMinAge(250*time.Millisecond))
	return r, err
}

// add counts a row in a form that ignores the order of members and the spelling of numbers. No number of a result has
// more digits than a float64 keeps.
func (r *result) add(row []byte, n int) {
	if r.balance == nil {
		return
	}
	var value any
	if json.Unmarshal(row, &value) == nil {
		row, _ = json.Marshal(value) // it was JSON
	}
	key := string(row)
	if r.balance[key] += n; r.balance[key] == 0 {
		delete(r.balance, key)
	}
}

// ofMarker reports whether a row has the id or the month of the generator's end markers.
func ofMarker(row []byte) bool {
	return bytes.Contains(row, []byte(":9000000000")) || bytes.Contains(row, []byte(`"2025-03-`))
}

// rowsOf returns the rows in the value of a record. Wasmill writes the ranking of q19 as one list.
func rowsOf(value []byte) (rows [][]byte) {
	if value == nil || ofMarker(value) {
		return nil
	}
	var ranking struct{ Top []json.RawMessage }
	if !bytes.HasPrefix(value, []byte(`{"top":`)) || json.Unmarshal(value, &ranking) != nil {
		return [][]byte{value}
	}
	for i, row := range ranking.Top {
		rows = append(rows, fmt.Appendf(nil, `{"rank_number":%d,%s`, i+1, row[1:]))
	}
	return rows
}

// take applies a record of the output. A tombstone in the output of a query that only appends is a surplus row.
func (r *result) take(record *kgo.Record) {
	key := string(record.Key)
	if key == sealKey {
		r.seals++
		return
	}
	rows := rowsOf(record.Value)
	if updates(r.query) {
		for _, row := range r.current[key] {
			r.got--
			r.add(row, 1)
		}
		if r.current[key] = rows; r.balance == nil {
			clear(rows)
		}
	} else if record.Value == nil {
		rows = [][]byte{nil}
	}
	for _, row := range rows {
		r.got++
		r.add(row, -1)
	}
}

// complete reports whether all expected rows have been read. If updates are only counted, more of them may follow.
func (r *result) complete() bool {
	return r.got >= r.want && (!updates(r.query) || len(r.balance) == 0)
}

// readUntil reads until done returns true. It also calls done while no rows arrive.
func (r *result) readUntil(ctx context.Context, done func() (bool, error)) error {
	for {
		if ok, err := done(); ok || err != nil {
			return err
		}
		poll, cancel := context.WithTimeout(ctx, time.Second)
		fetches := r.client.PollFetches(poll)
		cancel()
		fetches.EachRecord(r.take)
		if err := fetches.Err(); ctx.Err() != nil || err != nil && !errors.Is(err, context.DeadlineExceeded) {
			return errors.Join(err, ctx.Err(), r.difference())
		}
	}
}

// verify reads the rest of the output of a query that has finished, and reports any difference.
func (r *result) verify(ctx context.Context, f *feed) error {
	if err := f.seal(ctx, r.query); err != nil {
		return err
	}
	if err := r.readUntil(ctx, func() (bool, error) { return r.seals == f.partitions, nil }); err != nil {
		return err
	}
	return r.difference()
}

func (r *result) difference() error {
	if r.got == r.want && len(r.balance) == 0 {
		return nil
	}
	examples := map[bool]string{}
	for row, n := range r.balance {
		examples[n > 0] = max(examples[n > 0], row)
	}
	return fmt.Errorf("%s has %d rows, want %d; %d differ\nmissing: %s\nsurplus: %s",
		r.query, r.got, r.want, len(r.balance), examples[true], examples[false])
}
