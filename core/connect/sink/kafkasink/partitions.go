package kafkasink

import (
	"fmt"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
)

// keptPartitions implements the setting keep_partitions.
type keptPartitions struct {
	remote atomic.Int32 // the number of partitions that a producer last knew; 0 if unknown
}

func (k *keptPartitions) option() kgo.Opt {
	return kgo.RecordPartitioner(kgo.BasicConsistentPartitioner(func(string) func(*kgo.Record, int) int {
		return func(r *kgo.Record, count int) int {
			k.remote.Store(int32(count))
			return int(r.Partition)
		}
	}))
}

// check returns an error if the remote topic is known to have fewer partitions than needed.
func (k *keptPartitions) check(topic string, needed int32) error {
	if count := k.remote.Load(); count > 0 && count < needed {
		return fmt.Errorf("remote topic %q has %d partitions, but the sink needs %d; add partitions there, or remove kafka.keep_partitions",
			topic, count, needed)
	}
	return nil
}
