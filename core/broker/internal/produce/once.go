package produce

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"hash/crc32"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/broker/internal/peerapi"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// A request with a key may be repeated: its records are written once. The partitions remember it as they do idempotent
// producers, in the entries of the records themselves. Every batch that the request becomes is the only one, with
// sequence 0, of a producer that exists for it alone: its id is made of the key and the batch's number in its partition,
// its epoch of the records. So all that holds for idempotent producers holds here: over restarts, for attempts at the
// same time, and for what a write pipeline routes.
//
// A repetition must become the same batches. Records without a key go to a partition that the request's key decides. If
// a topic has got partitions or another max.message.bytes since, other batches may come of the same records; these, as
// well as other records under the same key, are refused before anything is written.

// ProduceOnce implements broker.Broker.ProduceOnce.
func (w *Writer) ProduceOnce(ctx context.Context, topicName, key string, recs []InputRecord) (*ProduceResult, error) {
	r, err := w.openProduce(ctx, topicName)
	if err != nil {
		return nil, err
	}
	defer r.close()
	parts, err := r.collectOnce(key, recs)
	if err != nil {
		return nil, err
	}
	r.keyed = true
	if err := r.checkKey(ctx, key, parts); err != nil {
		return nil, err
	}
	return r.produce(ctx, parts, sizeOfRecords(parts, len(recs)))
}

// keyProducer is the id of the producer that a key is for its n-th batch in a partition.
func keyProducer(key string, n int) int64 {
	hash := sha256.Sum256(binary.AppendUvarint([]byte(key), uint64(n)))
	return partition.FirstKeyID | int64(binary.BigEndian.Uint64(hash[:])&(partition.FirstKeyID-1))
}

// collectOnce sorts records into batches that are the same whenever the same records come with the key.
func (r *produceRequest) collectOnce(key string, recs []InputRecord) ([]transform.Part, error) {
	options := transform.PartitionerOptions{Sticky: true, Origin: keyProducer(key, 0), AnyTime: true}
	parts, err := r.collect(recs, transform.NewPartitioner(r.topic.Routing(), options))
	if err != nil {
		return nil, err
	}
	for _, part := range parts {
		for n, batch := range part.Batches {
			batch.Data.SetProducer(record.Producer{ID: keyProducer(key, n), Epoch: contentEpoch(recs, batch.Index)})
		}
	}
	return parts, nil
}

// contentEpoch is an epoch, 1 or more, that stands for what is in records. Their timestamps do not count: without one of
// their own they are those of the attempt.
func contentEpoch(recs []InputRecord, index []int) int16 {
	sum := crc32.NewIEEE()
	field := func(b []byte) {
		length := uint64(len(b)) + 1
		if b == nil {
			length = 0
		}
		// A hash takes all that is written to it.
		_, _ = sum.Write(binary.AppendUvarint(nil, length))
		_, _ = sum.Write(b)
	}
	for _, i := range index {
		field(recs[i].Key)
		field(recs[i].Value)
		for _, h := range recs[i].Headers {
			field(h.Key)
			field(h.Value)
		}
	}
	return int16(sum.Sum32()%(1<<15-1)) + 1
}

// checkKey refuses a key that came before with something else. It consults all replicas on this broker and on the topic's
// leaders. A partition without such a replica is skipped; if it gets records itself, that write fails.
func (r *produceRequest) checkKey(ctx context.Context, key string, parts []transform.Part) error {
	m := peerapi.CheckKey{Partition: r.partition(request.AnyPartition), Key: key, Epochs: make([][]int16, r.topic.Meta.Partitions)}
	for _, part := range parts {
		for _, batch := range part.Batches {
			m.Epochs[part.Number] = append(m.Epochs[part.Number], batch.Data.ProducerEpoch())
		}
	}
	if r.Leaders.Peers == nil {
		return r.checkKeyHere(&m)
	}
	// Every broker asks the leaders in the same order, so that one of several concurrent webhooks gets all claims.
	var asked []raft.ServerID
	var askedHere bool
	for i := range r.topic.Places {
		switch at := &r.topic.Places[i]; {
		case at.Here() && !askedHere:
			askedHere = true
			if err := r.checkKeyHere(&m); err != nil {
				return err
			}
		case !at.Here() && !slices.Contains(asked, at.Leader().ID):
			asked = append(asked, at.Leader().ID)
			_, err := r.Leaders.Call(ctx, at.Leader().ID, remote.Question{Call: peerapi.CallCheckKey, Message: &m}, &peerapi.Done{})
			if errcode.Is(err, errcode.IdempotencyKeyReused) {
				return err
			}
		}
	}
	if !askedHere {
		return r.checkReplicas(&m)
	}
	return nil
}

// checkKeyHere is a leader's part of checkKey.
func (r *produceRequest) checkKeyHere(m *peerapi.CheckKey) error {
	if err := r.checkReplicas(m); err != nil {
		return err
	}
	return r.claimWebhook(m)
}

// checkReplicas looks the key up in this broker's replicas. Followers count, because during an election or a leadership
// transfer no leader knows the key.
func (r *produceRequest) checkReplicas(m *peerapi.CheckKey) error {
	var ids []int64 // by batch number; they are the same in every partition
	for number := range min(int32(len(m.Epochs)), r.topic.Meta.Partitions) {
		at, err := r.topic.Place(number)
		if err != nil {
			return err
		}
		p, err := at.ToWrite()
		if err != nil {
			continue
		}
		for n, epoch := range append(m.Epochs[number], record.NoProducerEpoch) { // behind the last there was none
			if n == len(ids) {
				ids = append(ids, keyProducer(m.Key, n))
			}
			if known := p.ProducerEpoch(ids[n]); known >= 0 && known != epoch {
				return errcode.New(errcode.IdempotencyKeyReused,
					"produce to %q: the key was already used with other records for partition %d, or before the "+
						"topic changed its partition count or max.message.bytes; send new records with a new key", r.topic.Name, number).With("partition", number)
			}
		}
	}
	return nil
}
