package crash

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// produceKeyed repeats a JSON request with an Idempotency-Key until a broker has taken it.
func (f *fleet) produceKeyed(broker int, key string) (written client.ProducedPartition) {
	f.until("the request is taken", func() bool {
		body := strings.NewReader(`{"records":[{"value":"` + key + `"}]}`)
		r, err := http.NewRequestWithContext(f.deadline(), http.MethodPost, f.urls[broker]+"/v1/topics/"+shared+"/records", body)
		if err != nil {
			f.t.Fatal(err)
		}
		r.Header, r.Close = http.Header{"Content-Type": {"application/json"}, "Idempotency-Key": {key}}, true
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			return false
		}
		defer resp.Body.Close()
		var result client.ProduceResult
		if resp.StatusCode != http.StatusOK || json.NewDecoder(resp.Body).Decode(&result) != nil {
			return false
		}
		written = result.Partitions[0]
		return written.Error == nil
	})
	return written
}

// TestKeyOutlastsItsLeader: the brokers that are left know a request that a killed leader has written.
func TestKeyOutlastsItsLeader(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	f := newFleet(t, 1, 3, "")
	f.rest()
	f.produceKeyed(0, "other")
	first, leader := f.produceKeyed(0, "once"), -1
	f.until("the leader is known", func() bool {
		if topic, err := f.impatient().Topic(f.deadline(), shared); err == nil {
			leader = slices.Index(f.ids[:3], topic.State[0].Leader)
		}
		return leader >= 0
	})
	f.brokers[leader].Kill(t)
	for _, other := range []int{(leader + 1) % 3, (leader + 2) % 3} {
		if again := f.produceKeyed(other, "once"); !again.Duplicate || again.BaseOffset != first.BaseOffset {
			t.Errorf("the first answer was %+v, that to the repetition is %+v", first, again)
		}
		if n := f.countValues(f.brokers[other].Client(t), shared)["once"]; n != 1 {
			t.Errorf("the record is there %d times", n)
		}
	}
}
