package shuffle

import (
	"fmt"
	"hash/fnv"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/wasmill/wasmill/core/metadata"
)

func TestPartitionersAgreeWithClients(t *testing.T) {
	sarama := kgo.SaramaCompatHasher(func(key []byte) uint32 {
		hash := fnv.New32a()
		_, _ = hash.Write(key)
		return hash.Sum32()
	})
	for n := range 100 {
		key := fmt.Append(nil, "key", n)
		if got, want := PartitionBy(metadata.FNV1a, key, 7), sarama(key, 7); int(got) != want {
			t.Errorf("%s is in partition %d, and in %d for Sarama", key, got, want)
		}
	}
	const checkValue = 0xcbf43926 // of CRC-32; librdkafka takes the hash as unsigned
	if got := PartitionBy(metadata.CRC32, []byte("123456789"), 1000); got != checkValue%1000 {
		t.Errorf("CRC-32 gives partition %d", got)
	}
}
