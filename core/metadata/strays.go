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
	StraysNone    Strays = "none"    // the state of each key is in the partition that the broker chooses for that key
	StraysForeign Strays = "foreign" // it is in the partition that the source's producers have chosen
	StraysFound   Strays = "found"   // a replay repartitions the derivation
)

// KeySchemaUnseen is the KeySchema of a derivation that has not yet read a key with a schema.
const KeySchemaUnseen = -1

// NoteStrays reports the next record of a derivation's partition. It repartitions the derivation, which keeps its state, or
// pauses it if that cannot bring the group together. It does nothing if the derivation has changed or stopped.
type NoteStrays struct {
	ID      uint64 `json:"id"`
	Version uint64 `json:"version"`
	// Found describes a stray that has a key.
	Found string `json:"found,omitempty"`
	// Keyless means that the record has no key.
	Keyless bool `json:"keyless,omitempty"`
	// Foreign means that the record is no stray, but another partitioner than the broker's has placed it.
	Foreign bool `json:"foreign,omitempty"`
	// Fed is set, alone, if the source is linked and has Topic.Fed. Stream time then needs ticks.
	Fed bool `json:"fed,omitempty"`
	// KeySchema is set, alone, for the first key with a schema. It becomes the derivation's KeySchema.
	KeySchema int `json:"key_schema,omitempty"`
}

func (NoteStrays) kind() (string, int) { return "note_strays", 1 }

func (c NoteStrays) apply(next *Image, at time.Time) (Result, error) {
	step := next.DerivationByID(c.ID)
	if step == nil {
		return Result{}, nil
	}
	d := *step.Declared()
	pins := c.KeySchema > 0 && d.KeySchema == KeySchemaUnseen
	fed := c.Fed && d.Shuffle == nil && slices.ContainsFunc(d.Stages, Stage.hasState)
	if !pins && !fed && !d.ChecksStrays() || d.Version != c.Version || d.Paused || d.Held {
		return Result{}, nil
	}
	var err error
	switch {
	case pins:
		d.KeySchema = c.KeySchema
	case c.KeySchema != 0:
		return Result{}, nil
	case d.Strays == StraysNone && c.Foreign:
		d.Strays = StraysForeign
	case d.Strays == StraysNone:
		d.Strays = StraysFound
		err = shuffles{next}.convert(&d, GroupByKey, at)
	case fed, c.Keyless && d.Shuffle == nil:
		err = shuffles{next}.convert(&d, GroupByPartition, at)
	case c.Found != "":
		d.Strays, d.Paused, d.UpdatedAt = StraysFound, true, at
		d.Halted = fmt.Sprintf("paused: %s, so its group can be in several partitions; replay the derivation to repartition it, "+
			"or resume it to accept separate state for each partition", c.Found)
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
	return (d.Strays == StraysNone || d.Strays == StraysForeign) && d.KeepsPartitions() && slices.ContainsFunc(d.Stages, Stage.hasState)
}

func (s Stage) hasState() bool { return s.StateName != "" }

// convert makes d a new version that is repartitioned and continues the state.
func (s shuffles) convert(d *Derivation, by string, at time.Time) (err error) {
	if d.Retired, err = (PutDerivation{Name: d.Name, Retire: true}).retire(d); err != nil {
		return err
	}
	d.Version, d.UpdatedAt = s.count(countDerivation, d.Name), at
	d.Converted = d.Version
	stage := slices.IndexFunc(d.Stages, Stage.hasState)
	gathers := by == GroupByKey || d.Strays == StraysForeign
	return s.create(Shuffle{Stage: stage, By: by, Inherited: s.Topic(d.Topic).Partitions, Gathers: gathers}, d)
}

// firstStrays returns the Strays of a derivation that begins without state and without repartitioning.
func (g *Grouping) firstStrays(source *Topic) Strays {
	if !g.Stateful || source.Partitions == 1 {
		return ""
	}
	return StraysNone
}

// expectKeySchema prepares the KeySchema of a derivation that begins without state. A replay keeps it, so that its results
// have the same keys.
func (g *Grouping) expectKeySchema(d *Derivation) {
	if g.Stateful && d.KeySchema == 0 {
		d.KeySchema = KeySchemaUnseen
	}
}
