package groupstate

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/consume/classicgroup"
	"github.com/wasmill/wasmill/core/metadata/immutable"
)

// ErrRecord is returned for a record that this version cannot read.
var ErrRecord = errors.New("malformed record of a consumer group")

// A group is kept as records of which the last with each key counts: a JSON array as the key, a JSON object as the value,
// none when it is over.
//
//	["group",NAME]                     generation, assignor, topics; since when it is empty
//	["member",NAME,ID]                 what the member says of itself, and its claims
//	["offset",NAME,TOPIC,PARTITION]    what is committed
//	["pending",NAME,TRANSACTION]       offsets that wait for the end of a transaction
//	["epochs",NAME,TOPIC]              leader epochs by partition
//	["classic",NAME,ID]                a member of Kafka's classic protocol
//
// The records of one change are in one entry of the log.
const (
	kindGroup   = "group"
	kindMember  = "member"
	kindOffset  = "offset"
	kindPending = "pending"
	kindEpochs  = "epochs"
	kindClassic = "classic"
)

// Record is a part of a group's state.
type Record = struct {
	Key   []byte
	Value []byte // nil: there is none any more
}

type groupValue struct {
	Generation int32             `json:"generation"`
	Assignor   Assignor          `json:"assignor"`
	Topics     map[string]Topic  `json:"topics"`
	EmptySince time.Time         `json:"empty_since,omitzero"`
	Kind       Kind              `json:"kind,omitempty"`
	Classic    classicgroup.Head `json:"classic,omitzero"`
	Settings   Settings          `json:"settings,omitzero"`
}

type memberValue struct {
	Spec
	Joined  int32   `json:"joined"`
	Changed int32   `json:"changed"`
	Claims  []Claim `json:"claims"`
}

type offsetValue struct {
	Offset int64  `json:"offset"`
	Detail Detail `json:"detail,omitzero"`
}

type pendingValue struct {
	Offsets []Offset `json:"offsets"`
}

// Changes are the records that make one state of a group of another. Nil is the state of a group that there is not.
func Changes(name string, from, to *Group) []Record {
	var out []Record
	put := func(value any, key ...any) { out = append(out, Record{encode(key), encode(value)}) }
	end := func(key ...any) { out = append(out, Record{Key: encode(key)}) }
	before, after := or(from), or(to)
	switch {
	case to == nil && from != nil:
		end(kindGroup, name)
	case to != nil && (from == nil || !before.head().equal(after.head())):
		put(after.head(), kindGroup, name)
	}
	for _, id := range slices.Sorted(immutable.Differing(before.members, after.members, same)) {
		if m := after.members.Get(id); m != nil {
			put(memberValue{m.Spec, m.Joined, m.Changed, m.Claims}, kindMember, name, id)
		} else {
			end(kindMember, name, id)
		}
	}
	for _, id := range slices.Sorted(immutable.Differing(before.Classic.Members, after.Classic.Members, same)) {
		if m := after.Classic.Members.Get(id); m != nil {
			put(m, kindClassic, name, id)
		} else {
			end(kindClassic, name, id)
		}
	}
	changed := slices.Collect(immutable.Differing(before.offsets, after.offsets, same))
	changed = slices.AppendSeq(changed, immutable.Differing(before.details, after.details, same))
	slices.SortFunc(changed, Partition.Compare)
	for _, p := range slices.Compact(changed) {
		if offset, ok := after.offsets.Lookup(p); ok {
			put(offsetValue{offset, after.details.Get(p)}, kindOffset, name, p.Topic, p.Number)
		} else {
			end(kindOffset, name, p.Topic, p.Number)
		}
	}
	for _, transaction := range slices.Sorted(immutable.Differing(before.pending, after.pending, slices.Equal)) {
		if offsets, ok := after.pending.Lookup(transaction); ok {
			put(pendingValue{offsets}, kindPending, name, transaction)
		} else {
			end(kindPending, name, transaction)
		}
	}
	return append(out, epochChanges(name, before, after)...)
}

func same[T comparable](a, b T) bool { return a == b }

func or(g *Group) *Group {
	if g == nil {
		return &Group{}
	}
	return g
}

func (g *Group) head() groupValue {
	return groupValue{g.Generation, g.Assignor, g.topics, g.EmptySince, g.Kind, g.Classic.Head, g.Settings}
}

func (v groupValue) equal(other groupValue) bool {
	return v.Generation == other.Generation && v.Assignor == other.Assignor && v.EmptySince.Equal(other.EmptySince) && maps.Equal(v.Topics, other.Topics) &&
		v.Kind == other.Kind && v.Classic == other.Classic &&
		v.Settings.Revision == other.Settings.Revision && maps.Equal(v.Settings.Values, other.Settings.Values)
}

// encode is JSON of what always has some.
func encode(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("encode a record of a consumer group: %v", err))
	}
	return b
}

// Restore adds a record to the groups that it is one of, in the order in which they were written.
func Restore(groups map[string]*Group, r Record) error {
	var kind, name, part string
	var number int32
	key := []any{&kind, &name, &part, &number}
	var given []json.RawMessage
	if err := json.Unmarshal(r.Key, &given); err != nil || len(given) < 2 || len(given) > len(key) {
		return fmt.Errorf("%w: its key is %.200q", ErrRecord, r.Key)
	}
	for i := range given {
		if err := json.Unmarshal(given[i], key[i]); err != nil {
			return fmt.Errorf("%w: its key is %.200q: %w", ErrRecord, r.Key, err)
		}
	}
	g := groups[name]
	if g == nil {
		if r.Value == nil {
			return nil
		}
		g = &Group{}
		groups[name] = g
	}
	if kind == kindGroup && len(given) == 2 && r.Value == nil {
		delete(groups, name)
		return nil
	}
	if err := g.restore(kind, len(given), part, number, r.Value); err != nil {
		return fmt.Errorf("%w: %.200s: %w", ErrRecord, r.Key, err)
	}
	return nil
}

// restore sets a part of the group from a record whose key has so many fields.
func (g *Group) restore(kind string, fields int, part string, number int32, value []byte) (err error) {
	switch {
	case kind == kindGroup && fields == 2:
		var v groupValue
		err = json.Unmarshal(value, &v)
		g.Generation, g.Assignor, g.topics, g.EmptySince = v.Generation, v.Assignor, v.Topics, v.EmptySince
		g.Kind, g.Classic.Head, g.Settings = v.Kind, v.Classic, v.Settings
	case kind == kindClassic && fields == 3 && value == nil:
		g.Classic.Members = g.Classic.Members.Without(part)
	case kind == kindClassic && fields == 3:
		m := new(classicgroup.Member)
		err = json.Unmarshal(value, m)
		g.Classic.Members = g.Classic.Members.With(part, m)
	case kind == kindMember && fields == 3 && value == nil:
		g.members = g.members.Without(part)
	case kind == kindMember && fields == 3:
		var v memberValue
		err = json.Unmarshal(value, &v)
		g.members = g.members.With(part, &Member{v.Spec, v.Joined, v.Changed, v.Claims})
	case kind == kindOffset && fields == 4 && value == nil:
		g.dropOffset(Partition{part, number})
	case kind == kindOffset && fields == 4:
		var v offsetValue
		err = json.Unmarshal(value, &v)
		g.setOffset(Offset{Partition{part, number}, v.Offset, v.Detail})
	case kind == kindPending && fields == 3 && value == nil:
		g.pending = g.pending.Without(part)
	case kind == kindPending && fields == 3:
		var v pendingValue
		err = json.Unmarshal(value, &v)
		g.pending = g.pending.With(part, v.Offsets)
	case kind == kindEpochs && fields == 3 && value == nil:
		g.setEpochs(part, nil)
	case kind == kindEpochs && fields == 3:
		var v epochsValue
		err = json.Unmarshal(value, &v)
		g.setEpochs(part, v.LeaderEpochs)
	default:
		err = errors.New("not supported by this version")
	}
	return err
}
