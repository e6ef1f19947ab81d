package client

import (
	"net/url"
	"strconv"
)

// Condition says what must hold for a PUT or DELETE of a pipeline, view, derivation or connector to be carried
// out; otherwise the call fails with CodeVersionConflict.
type Condition struct {
	header, value string
	flag          string // a query parameter, in place of a header
}

// IfVersion demands that the version in force is this one, as the last Get or Put returned it.
func IfVersion(version uint64) Condition {
	return Condition{header: "If-Match", value: `"` + strconv.FormatUint(version, 10) + `"`}
}

// IfAbsent demands that there is nothing of the name yet.
func IfAbsent() Condition { return Condition{header: "If-None-Match", value: "*"} }

// Strict demands that the broker's check of the stages against schemas and recent records has no findings. Otherwise
// the call fails with CodeInvalidPipeline and changes nothing. Deletions and rollbacks do not accept it.
func Strict() Condition { return Condition{flag: "strict"} }

// AllowMixed changes a pipeline or derivation although records in the state of a join, window or total then pass a part of each
// flow. Without it, such a call fails with CodeDeploymentBlocked.
func AllowMixed() Condition { return Condition{flag: "allow_mixed"} }

// under puts conditions on the call. It is not repeated then: the repetition would meet the version that
// the first attempt made.
func (r call) under(conditions []Condition) call {
	for _, c := range conditions {
		if c.flag != "" {
			if r.query == nil {
				r.query = url.Values{}
			}
			r.query.Set(c.flag, "true")
			continue
		}
		r.header = append(r.header, [2]string{c.header, c.value})
		r.repeatable = false
	}
	return r
}
