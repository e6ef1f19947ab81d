package records

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// A fetch that asks for all partitions gets no more than one fetch may.
func TestFetchManySharesTheLimit(t *testing.T) {
	var in fetchRequestBody
	if err := json.Unmarshal([]byte(`{"partitions":[{"offset":0,"max_bytes":70},{"offset":0,"max_bytes":70},{"offset":0,"max_bytes":70}],"wait_ms":9000000000000000000}`), &in); err != nil {
		t.Fatal(err)
	}
	c := &wire.Call{Ctx: t.Context(), Limits: &wire.Limits{MaxFetchBytes: 100, MaxFetchParts: 3, MaxWait: time.Minute}}
	req, err := new(Reader).fetchRequest(c, &in)
	if err != nil {
		t.Fatal(err)
	}
	var got []int
	for _, p := range req.Partitions {
		got = append(got, p.MaxBytes)
	}
	if fmt.Sprint(got) != "[70 30 1]" || req.Wait != time.Minute || req.MinBytes != 1 {
		t.Errorf("shares %v, wait %v, min bytes %d", got, req.Wait, req.MinBytes)
	}
}
