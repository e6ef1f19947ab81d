// Fanout sends a copy of each record to every topic of a list, and keeps it. It reads no part of the records.
//
// Configuration: {"topics": ["audit", "search"]}
package main

import (
	"errors"

	wasmill "github.com/wasmill/wasmill/sdk/go"
	"github.com/wasmill/wasmill/sdk/go/jsonscan"
)

func newFanout() wasmill.Transform {
	var topics []string
	return wasmill.Transform{
		Fields: wasmill.FieldTimestamp,
		Init: func([]byte) error {
			list, ok := wasmill.Config("topics")
			if !ok {
				return errors.New(`the configuration needs a list of "topics"`)
			}
			return jsonscan.Elements([]byte(list), func(topic []byte) error {
				topics = append(topics, string(jsonscan.AppendText(nil, topic)))
				return nil
			})
		},
		Record: func(_ *wasmill.Record, out *wasmill.Output) {
			out.Keep()
			for _, topic := range topics {
				out.Route(topic)
			}
		},
	}
}

func init() { wasmill.Register(newFanout()) }

func main() {}
