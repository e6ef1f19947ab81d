package httpapi

import (
	"encoding/json"
	"testing"
)

func TestCommitReportsARebalance(t *testing.T) {
	t.Parallel()
	ts := serveReal(t)
	const group = "/v1/groups/g"
	ts.want(201, ts.post("/v1/topics", mediaJSON, `{"name":"t","partitions":2}`))
	position := string(ts.want(200, ts.post(group+"/join", mediaJSON, `{"topics":["t"]}`)).body)
	expect := func(when, want string) {
		if got := ts.want(204, ts.post(group+"/commit", mediaJSON, position)).Header.Get(headerRebalance); got != want {
			t.Errorf("%s: %s is %q, want %q", when, headerRebalance, got, want)
		}
	}
	fetch := func() {
		response := ts.want(200, ts.post(group+"/fetch", mediaJSON, `{"wait_ms":0,`+position[1:]))
		next, err := json.Marshal(ts.object(response)["position"])
		if err != nil {
			t.Fatal(err)
		}
		position = string(next)
	}
	expect("alone", "")
	ts.want(200, ts.post(group+"/join", mediaJSON, `{"topics":["t"]}`))
	expect("after a join", "true")
	fetch()
	expect("before the release", "true")
	fetch()
	expect("after the release", "")
}
