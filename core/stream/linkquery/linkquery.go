// Package linkquery is what a link asks a Wasmill source about the flow that fills a topic. Questions and answers are JSON in
// a tagged field of Kafka's protocol, which other sources ignore. See docs/formats/links.md.
package linkquery

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/stream/streamtime"
)

// Tag is the number of the field. Its low seven bits are set, because the listener sets them in every tag of a request.
const Tag = 0x2bff

// Tagged returns a copy of the field Tag among the unknown tags of a message, or nil if there is none.
func Tagged(tags interface{ Each(func(uint32, []byte)) }) (value []byte) {
	tags.Each(func(key uint32, v []byte) {
		if key == Tag {
			value = append([]byte{}, v...)
		}
	})
	return value
}

// UnknownAliases is the digest in the response to a fetch if the source cannot list its aliases now.
const UnknownAliases = ^uint64(0)

// Original describes a topic in each of its partitions in the response to a fetch, as of after the records were read.
type Original struct {
	Partitions  int32
	AliasDigest uint64 // as in Answer, or UnknownAliases
	Fed, Merged bool   // as in metadata.Topic, for a copy
}

const (
	originalBytes       = 13
	fedFlag, mergedFlag = 1, 2
)

// Encode returns the value of the field Tag.
func (o Original) Encode() []byte {
	b := binary.BigEndian.AppendUint32(make([]byte, 0, originalBytes), uint32(o.Partitions))
	b = binary.BigEndian.AppendUint64(b, o.AliasDigest)
	var flags byte
	if o.Fed {
		flags |= fedFlag
	}
	if o.Merged {
		flags |= mergedFlag
	}
	return append(b, flags)
}

// DecodeOriginal returns false if the field is from a source that does not describe its topics.
func DecodeOriginal(field []byte) (Original, bool) {
	if len(field) < originalBytes {
		return Original{}, false
	}
	flags := field[originalBytes-1]
	return Original{int32(binary.BigEndian.Uint32(field)), binary.BigEndian.Uint64(field[4:]), flags&fedFlag != 0, flags&mergedFlag != 0}, true
}

// maxHops bounds the links that a question passes.
const maxHops = 16

// Question is in a topic of a ListOffsets request. The offsets are listed after it is answered.
type Question struct {
	// Fill asks whether the topic has the results of everything that was acknowledged upstream AgeMS ago.
	Fill  *Waiter `json:"fill,omitempty"`
	AgeMS int64   `json:"age_ms,omitempty"`
	// Probe asks whether the topic depends on the waiter's reader.
	Probe *Waiter `json:"probe,omitempty"`
	// IdleTimeout asks for the Lanes that the broker leads.
	IdleTimeout time.Duration `json:"idle_timeout_ns,omitempty"`
	// Growth asks for the boundaries of added partitions.
	Growth bool `json:"growth,omitempty"`
	// Aliases asks for the other names of fields in the topic's plain JSON.
	Aliases bool `json:"aliases,omitempty"`
	// Promotion asks where the topic has left its own source, or whether it follows one again.
	Promotion bool `json:"promotion,omitempty"`
	// Forwards asks whether the topic's records reach a sink. A Kafka sink asks it, without any other member.
	Forwards bool `json:"forwards,omitempty"`
}

// Waiter is the reader of a table, on whose behalf clusters wait.
type Waiter struct {
	Cluster string    `json:"cluster"`
	Reader  flow.Node `json:"reader"`
	// Path has the topics that were asked on the way, each as CLUSTER/TOPIC. Links can form cycles.
	Path []string `json:"path,omitempty"`
}

// Via returns the waiter that has passed a topic, and false if it must not pass it.
func (w Waiter) Via(cluster, topic string) (_ Waiter, ok bool) {
	step := cluster + "/" + topic
	ok = len(w.Path) < maxHops && !slices.Contains(w.Path, step)
	w.Path = append(slices.Clip(w.Path), step)
	return w, ok
}

// Answer is in the topic of the response.
type Answer struct {
	Partitions int32    `json:"partitions"`
	Behind     *Filler  `json:"behind,omitempty"`  // for Fill; nil if the topic is complete
	Depends    bool     `json:"depends,omitempty"` // for Probe
	Lanes      []Lane   `json:"lanes,omitempty"`
	Growth     []Growth `json:"growth,omitempty"`
	Forwards   bool     `json:"forwards,omitempty"`
	// AliasDigest identifies Aliases, also in the response to a fetch. It is 0 if there are none.
	AliasDigest uint64         `json:"alias_digest,omitempty"`
	Aliases     []schema.Alias `json:"aliases,omitempty"`
	Promotion   *Promotion     `json:"promotion,omitempty"`
	// Follows is the source of a linked topic, for Question.Promotion.
	Follows string `json:"follows,omitempty"`
}

// Promotion is metadata.Promotion with the forks of the partitions that the broker leads.
type Promotion struct {
	Source     string         `json:"source"`
	At         time.Time      `json:"at"`
	Partitions int32          `json:"partitions"`
	Generation int64          `json:"generation"`
	Forks      map[int32]Fork `json:"forks"`
}

// Fork is the range of offsets that a promoted partition has copied without omission.
type Fork struct {
	Begin int64 `json:"begin"`
	End   int64 `json:"end"`
	Epoch int32 `json:"epoch"` // the original's leader epoch before End, or -1
}

// Filler describes what a source waits for. It has no name, because the link's user may not describe it.
type Filler struct {
	Stuck bool `json:"stuck,omitempty"` // only a user can end the wait
}

// Lane is the event time of the writers of one partition.
type Lane struct {
	Partition int32 `json:"partition"`
	streamtime.Origin
}

// Growth is metadata.Growth.
type Growth struct {
	Partitions int32   `json:"partitions"`
	Ends       []int64 `json:"ends"`
}
