package metadata

import (
	"fmt"
	"slices"
	"time"
)

// Strays says where the state of a derivation that groups by key is. A stray is a record whose group may also be in another
// partition: it has no key, or is outside its key's partition in a topic that several partitioners fill. Only the records
// show that, so the tasks stop before one and propose NoteStrays. The field needs FlowVersion.
type Strays string

// The values of Strays. The empty one is that of a derivation that predates the check, or does not need it.
const (
	StraysNone    Strays = "none"    // the state of each key is where every partitioner outside Derivation.RuledOut puts that key
	StraysForeign Strays = "foreign" // the state of a user's module is in the partition that the source's producers have chosen
	StraysFound   Strays = "found"   // a replay repartitions the derivation
)

// Partitioners is a set of the hash functions by which Kafka clients choose the partition of a key.
type Partitioners uint8

// The members of Partitioners.
const (
	Murmur2 Partitioners = 1 << iota // the broker, the Java client and franz-go
	CRC32                            // librdkafka
	FNV1a                            // Sarama and kafka-go

	AllPartitioners = Murmur2 | CRC32 | FNV1a
)

// KeySchemaUnseen is the KeySchema of a derivation that has not yet read a key with a schema.
const KeySchemaUnseen = -1

// KeyFormatUnseen is the KeyFormat of a derivation that has not yet read a key.
const KeyFormatUnseen = "unseen"

// NoteStrays reports the next record of a derivation's partition. It repartitions the derivation, which keeps its state, or
// pauses it if that cannot bring the group together. It does nothing if the derivation has changed or stopped.
type NoteStrays struct {
	ID      uint64 `json:"id"`
	Version uint64 `json:"version"`
	// Found describes a stray that has a key.
	Found string `json:"found,omitempty"`
	// Keyless means that the record has no key.
	Keyless bool `json:"keyless,omitempty"`
	// RuledOut are the partitioners that would have put a record elsewhere. It is a stray only if no other remains.
	RuledOut Partitioners `json:"ruled_out,omitempty"`
	// Foreign means that the record is no stray even then, because a user's module may keep its state by partition.
	Foreign bool `json:"foreign,omitempty"`
	// Fed is set, alone, if the source is linked and has Topic.Fed. Stream time then needs ticks. So do totals
	// that follow lookup tables.
	Fed bool `json:"fed,omitempty"`
	// Overtaken is set, alone, to the position of a record; see Shuffle.Overtakes.
	Overtaken string `json:"overtaken,omitempty"`
	// KeySchema is set, alone, for the first key with a schema. It becomes the derivation's KeySchema.
	KeySchema int `json:"key_schema,omitempty"`
	// KeyFormat is set for the first key, with the KeySchema of that key. It becomes the derivation's KeyFormat.
	KeyFormat string `json:"key_format,omitempty"`
	// KeyField is set, alone, for the first key with a single named field. It becomes the derivation's KeyField.
	KeyField string `json:"key_field,omitempty"`
}

func (c NoteStrays) kind() (string, int) {
	return "note_strays", since(2, c.KeyFormat != "" || c.KeyField != "")
}

func (c NoteStrays) apply(next *Image, at time.Time) (Result, error) {
	step := next.DerivationByID(c.ID)
	if step == nil {
		return Result{}, nil
	}
	d := *step.Declared()
	pins := c.KeyFormat != "" && d.KeyFormat == KeyFormatUnseen || c.KeySchema > 0 && d.KeySchema == KeySchemaUnseen && d.KeyFormat == ""
	pins = pins || c.KeyField != "" && d.KeyField == ""
	fed := c.Fed && !d.OnRows() && d.Shuffle == nil && slices.ContainsFunc(d.Stages, Stage.hasState)
	overtaken := c.Overtaken != "" && d.Shuffle != nil && d.Shuffle.Overtakes
	if !pins && !fed && !overtaken && !d.ChecksStrays() || d.Version != c.Version || d.Paused || d.Held && !d.Follows {
		return Result{}, nil
	}
	var err error
	stage := slices.IndexFunc(d.Stages, Stage.hasState)
	switch {
	case pins && c.KeyField != "":
		d.KeyField = c.KeyField
	case pins:
		d.KeyFormat = c.KeyFormat
		if c.KeySchema > 0 && d.KeySchema == KeySchemaUnseen {
			d.KeySchema = c.KeySchema
		}
	case overtaken:
		d.Shuffle = new(*d.Shuffle)
		d.Shuffle.Overtakes = false
		d.halt(at, fmt.Sprintf("paused: %s is for a window that another partition had closed before the derivation was repartitioned; "+
			"replay the derivation to count such records, or resume it to discard them as late", c.Overtaken))
	case c.KeySchema != 0, c.KeyFormat != "", c.KeyField != "", c.Overtaken != "":
		return Result{}, nil
	case d.Strays == StraysNone && c.RuledOut != 0 && d.RuledOut|c.RuledOut != AllPartitioners:
		d.RuledOut |= c.RuledOut
	case d.OnRows():
		d.Strays = StraysFound
		d.halt(at, scatteredRows)
	case d.Strays == StraysNone && c.Foreign:
		d.Strays = StraysForeign
	case d.Strays == StraysNone:
		err = next.convertToShuffle(&d, Shuffle{Stage: stage, By: GroupByKey, Overtakes: true}, at)
	case fed, c.Keyless && d.Shuffle == nil:
		err = next.convertToShuffle(&d, Shuffle{Stage: stage, By: GroupByPartition}, at)
	case c.Found != "":
		d.Strays = StraysFound
		d.halt(at, fmt.Sprintf("paused: %s, so its group can be in several partitions; replay the derivation to repartition it, "+
			"or resume it to accept separate state for each partition", c.Found))
	default:
		return Result{}, nil
	}
	if err != nil {
		return Result{}, err
	}
	next.putDerivation(&d)
	return Result{Changed: true, Derivation: &d}, nil
}

// ChecksStrays reports whether the tasks that read the derivation's source must stop before a stray.
func (d *Derivation) ChecksStrays() bool {
	if d.OnRows() {
		return d.Strays == StraysNone
	}
	return (d.Strays == StraysNone || d.Strays == StraysForeign) && d.KeepsPartitions() && slices.ContainsFunc(d.Stages, Stage.hasState)
}

func (s Stage) hasState() bool { return s.StateName != "" }

// renewShuffle makes d a new version with the same definition.
func (i *Image) renewShuffle(d *Derivation, at time.Time) (err error) {
	if d.Retired, err = (PutDerivation{Name: d.Name, Retire: true}).retire(d); err != nil {
		return err
	}
	d.Version, d.UpdatedAt = i.count(countDerivation, d.Name), at
	d.Converted = d.Version
	return nil
}

// convertToShuffle makes d a new version that is repartitioned and continues the state.
func (i *Image) convertToShuffle(d *Derivation, shuffle Shuffle, at time.Time) error {
	if err := i.renewShuffle(d, at); err != nil {
		return err
	}
	shuffle.Inherited, shuffle.Gathers = i.Topic(d.Topic).Partitions, shuffle.By == GroupByKey || d.Strays == StraysForeign
	if d.Strays == StraysNone {
		d.Strays = StraysFound
		if d.RuledOut&Murmur2 != 0 {
			remaining := AllPartitioners &^ d.RuledOut
			shuffle.Partitioner = remaining & -remaining // the first one
		}
	}
	return i.createShuffle(shuffle, d)
}

// resetStrays prepares a derivation that begins without state and without repartitioning.
func (g *Grouping) resetStrays(d *Derivation, source *Topic) {
	d.Strays, d.RuledOut = "", 0
	if g.Stateful && source.Partitions > 1 {
		d.Strays = StraysNone
	}
}

// expectKeySchema prepares the KeySchema of a derivation that begins without state. A replay keeps it, so that its results
// have the same keys.
func (g *Grouping) expectKeySchema(d *Derivation) {
	if g.Stateful && d.KeySchema == 0 {
		d.KeySchema = KeySchemaUnseen
	}
}
