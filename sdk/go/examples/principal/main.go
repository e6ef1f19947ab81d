// Principal replaces each record's key with its authenticated producer, and rejects anonymous records.
package main

import wasmill "github.com/wasmill/wasmill/sdk/go"

func record(r *wasmill.Record, out *wasmill.Output) {
	principal := wasmill.Principal()
	if principal == "" {
		out.Reject(1, "the producer is anonymous")
		return
	}
	r.SetKey([]byte(principal))
	out.Keep()
}

func newTransform() wasmill.Transform { return wasmill.Transform{Record: record} }

func init() { wasmill.Register(newTransform()) }

func main() {}
