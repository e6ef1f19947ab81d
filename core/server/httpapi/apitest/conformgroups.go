package apitest

import (
	"encoding/json"
	"net/http"

	"github.com/wasmill/wasmill/core/errcode"
)

// conformGroups: a consumer joins, fetches and commits by sending back what it was answered.
func conformGroups(k *kit) {
	const group = "/v1/groups/g"
	k.want(http.StatusCreated, k.do("POST", "/v1/topics", `{"name":"shared","partitions":2}`))
	k.refused(errcode.GroupIDNotFound, k.do("GET", group, ""))
	k.refused(errcode.UnknownMemberID, k.do("POST", group+"/fetch", `{"member":"x","generation":1}`))
	k.refused(errcode.UnknownTopicOrPartition, k.do("POST", group+"/join", `{"topics":["none"]}`))
	k.refused(errcode.InvalidRequest, k.do("POST", group+"/join", `{"topics":[]}`))
	at := string(k.do("POST", group+"/join", `{"topics":["shared"]}`).body)
	k.want(http.StatusOK, k.do("POST", "/v1/topics/shared/records", `{"records":[{"value":"a","partition":0},{"value":"b","partition":1}]}`))

	got := k.want(http.StatusOK, k.do("POST", group+"/fetch", at))
	values := map[any]bool{}
	for _, p := range got["partitions"].([]any) {
		for _, r := range p.(map[string]any)["records"].([]any) {
			values[r.(map[string]any)["value"]] = true
		}
	}
	if !values["a"] || !values["b"] || len(values) != 2 {
		k.t.Errorf("a member is given %v", values)
	}
	position, err := json.Marshal(got["position"])
	if err != nil {
		k.t.Fatal(err)
	}
	at = string(position)
	k.want(http.StatusNoContent, k.do("POST", group+"/commit", at))
	is := k.want(http.StatusOK, k.do("GET", group, ""))
	k.same(is, "lag", "0")
	k.same(is, "state", `"stable"`)
	k.refused(errcode.NonEmptyGroup, k.do("DELETE", group, ""))
	k.refused(errcode.IllegalGeneration, k.do("POST", group+"/commit", `{"member":"`+got["position"].(map[string]any)["member"].(string)+`","generation":0,"offsets":[]}`))

	k.same(k.want(http.StatusOK, k.do("POST", group+"/reset", `{"topic":"shared","partitions":[1],"to":"earliest"}`)), "offsets",
		`[{"offset":0,"partition":1,"topic":"shared"}]`)
	k.same(k.want(http.StatusOK, k.do("GET", group, "")), "lag", "1")
	k.want(http.StatusNoContent, k.do("POST", group+"/leave", at))
	k.want(http.StatusNoContent, k.do("POST", group+"/leave", at))
	if got := len(k.want(http.StatusOK, k.do("GET", "/v1/groups", ""))["groups"].([]any)); got != 1 {
		k.t.Errorf("%d groups", got)
	}
	k.want(http.StatusNoContent, k.do("DELETE", group, ""))
	k.refused(errcode.GroupIDNotFound, k.do("DELETE", group, ""))
}
