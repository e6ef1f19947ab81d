package main

import (
	"math/rand/v2"
	"time"

	"github.com/wasmill/wasmill/core/record"
)

// noise is text without a pattern, of which every value is a piece.
type noise []byte

const noiseBytes = 1 << 20

func newNoise(seed uint64) noise {
	rng := rand.New(rand.NewPCG(seed, 1))
	n := make(noise, noiseBytes)
	for i := range n {
		n[i] = byte('a' + rng.IntN(26))
	}
	return n
}

// value is the i-th value, another one each time at next to no cost.
func (n noise) value(i, size int) []byte {
	at := i * 61 % (len(n) - size)
	return n[at : at+size]
}

// values are as many as fit into a record batch of so many bytes, at least one.
func (n noise) values(size, batchBytes int) [][]byte {
	const overhead = 16 // of a record in a batch, at most
	out := make([][]byte, max(1, (batchBytes-record.HeaderSize)/(size+overhead)))
	for i := range out {
		out[i] = n.value(i, size)
	}
	return out
}

// encode makes the record batch that Wasmill and Kafka share.
func encode(values [][]byte) ([]byte, error) {
	var b record.Builder
	now := time.Now().UnixMilli()
	for _, v := range values {
		b.Append(record.Record{Timestamp: now, Value: v})
	}
	return b.Build(nil)
}

// after is the offset behind the whole record batches in b, and how many bytes those are: Kafka may cut the last one.
// It verifies their checksums, as the clients of both brokers do.
func after(b []byte, offset int64) (next int64, whole int, err error) {
	next = offset
	for rest := b; len(rest) > 0; {
		batch, more, err := record.Split(rest)
		if err != nil {
			break
		}
		if err := batch.CheckHeader(record.Limits{MaxBatchBytes: fetchBytes, MaxRecords: fetchBytes}); err != nil {
			return 0, 0, err
		}
		next, rest = batch.NextOffset(), more
		whole += batch.Size()
	}
	return next, whole, nil
}
