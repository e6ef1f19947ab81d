package schema

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"flag"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/sdk/go/members"
)

var framerSeeds = flag.Uint64("framer-seeds", 600, "seeds of TestFramerEqualsTheWayThroughJSON")

func (r *sampler) pick(from ...string) string { return from[r.IntN(len(from))] }

// declaredType returns a typed declaration that mostly fits t.
func (r *sampler) declaredType(t *avroType) map[string]any {
	d := map[string]any{"optional": r.IntN(3) == 0, "omit": r.IntN(4) == 0, "fill": r.IntN(4) == 0, "required": r.IntN(9) == 0}
	if t.kind == avroUnion {
		t = t.branches[1]
	}
	switch {
	case r.IntN(25) == 0:
		d["type"] = r.pick("json", "json", "string", "i64", "bool")
	case t.kind == avroRecord:
		d["type"], d["fields"] = "object", r.declaredFields(t)
	case t.kind == avroArray:
		d["type"], d["of"] = "array", r.declaredType(t.items)
	case t.kind == avroBoolean:
		d["type"] = "bool"
	case t.kind == avroInt, t.kind == avroLong:
		if d["type"] = r.pick("i64", "i64", "i32", "u64", "u8", "f64", "f64", "f32", "decimal", "time"); d["type"] == "time" {
			d["unit"] = "ms"
		}
	case t.kind == avroFloat, t.kind == avroDouble, t.precision > 0:
		d["type"] = r.pick("f64", "f64", "f64", "f32", "decimal")
	case t.kind == avroBytes:
		d["type"] = r.pick("bytes", "string")
	default:
		d["type"] = "string"
	}
	return d
}

func (r *sampler) declaredFields(t *avroType) (fields []any) {
	for _, at := range r.Perm(len(t.fields))[:1+r.IntN(len(t.fields))] {
		d := r.declaredType(t.fields[at].typ)
		if d["name"] = t.fields[at].name; r.IntN(4) == 0 {
			d["name"], d["fold"] = strings.ToUpper(t.fields[at].name), true
		}
		fields = append(fields, d)
	}
	if r.IntN(8) == 0 {
		fields = append(fields, map[string]any{"name": "absent", "type": "i64", "fill": r.IntN(4) == 0, "required": r.IntN(8) == 0})
	}
	if r.IntN(2) == 0 {
		fields = append(fields, map[string]any{"type": "origin"})
	}
	return fields
}

// declaredPaths returns the paths of a dynamic declaration that mostly fits t.
func (r *sampler) declaredPaths(t *avroType, path string) (paths []string) {
	switch {
	case t.kind == avroUnion:
		return r.declaredPaths(t.branches[1], path)
	case t.kind == avroArray:
		return r.declaredPaths(t.items, path)
	case t.kind == avroRecord && (path == "" || r.IntN(3) > 0):
		for _, at := range r.Perm(len(t.fields))[:1+r.IntN(len(t.fields))] {
			paths = append(paths, r.declaredPaths(t.fields[at].typ, strings.TrimPrefix(path+"."+t.fields[at].name, "."))...)
		}
		return paths
	case r.IntN(20) == 0:
		return []string{path + r.pick(": string", ": number", ": integer?", ": boolean", ".absent", ".absent: string?")}
	case t.kind == avroRecord || r.IntN(2) == 0:
		return []string{path}
	case t.kind == avroBoolean:
		path += ": boolean"
	case t.kind <= avroLong:
		path += r.pick(": integer", ": number")
	case t.kind <= avroDouble || t.precision > 0:
		path += ": number"
	default:
		path += ": string"
	}
	return []string{path + r.pick("", "?")}
}

// keptSchema is the members.Schemas of a stage that keeps the schema.
type keptSchema struct{ *Schema }

func (s keptSchema) CanBeUnset(path string) bool { return s.Schema.CanBeUnset(nil, path, false) }
func (keptSchema) HoldsNonFinite() bool          { return true }

// changedFrame returns the frame of an edited text, or a damaged one.
func (r *sampler) changedFrame(plan *members.Plan, text, frame []byte) []byte {
	other := members.Frames{NonFinite: true}
	other.Reset(plan)
	if edited, err := other.Read(r.edit(text)); err == nil && r.IntN(4) > 0 {
		frame = edited
	}
	frame = slices.Clone(frame)
	switch at := r.IntN(len(frame)); r.IntN(10) {
	case 0:
		frame[at] ^= 1 << r.IntN(8)
	case 1:
		frame[at&^7] = byte(r.IntN(9))
	case 2:
		floats := []float64{0, math.Copysign(0, -1), 3, 0.5, 1e15, 1e30, math.NaN(), math.Inf(1)}
		copy(frame[at&^7:], binary.LittleEndian.AppendUint64(nil, math.Float64bits(floats[r.IntN(len(floats))])))
	case 3:
		frame = frame[:len(frame)-at%4]
	}
	return frame
}

func TestFramerEqualsTheWayThroughJSON(t *testing.T) {
	var framedValues, spliced [2]uint64 // typed and dynamic
	for seed := range *framerSeeds {
		r := &sampler{Rand: rand.New(rand.NewPCG(seed, 2))}
		sample := r.record(0)
		s := compiled(t, Avro, sample.schema)
		root := s.format.(*avroFormat).root
		declaration, _ := json.Marshal([]map[string]any{{"fields": r.declaredFields(root)}, {"paths": r.declaredPaths(root, "")}}[seed%2])
		plan, err := members.Declare(string(declaration))
		if err != nil {
			t.Fatal(seed, err)
		}
		var names []string
		for _, keys := range plan.Paths() {
			names = append(names, keys[0].Name)
		}
		selection := s.SelectAnyCase(names)
		framer := selection.Framer(plan)
		direct, reference := members.Frames{NonFinite: true, Schemas: keptSchema{s}}, members.Frames{NonFinite: true, Schemas: keptSchema{s}}
		direct.Reset(plan)
		reference.Reset(plan)
		for tries, i := 0, 0; framer != nil && tries < 20; tries++ {
			value := framed(string(sample.payload()))
			if r.IntN(8) == 0 {
				value[headerSize+r.IntN(len(value)-headerSize)] ^= 1 << r.IntN(8)
			}
			frame := framer.Frame(&direct, value)
			if frame == nil {
				continue
			}
			var w Scratch
			index := selection.Index(&w, value, nil)
			if index == nil {
				t.Fatalf("seed %d: the invalid value %q has a frame", seed, value)
			}
			text, _ := selection.AppendJSON(&w, nil, value, index)
			if want, err := reference.Read(text); err != nil || !bytes.Equal(frame, want) {
				t.Fatalf("seed %d, %s, %s: the frame is\n%x, want\n%x, %v", seed, declaration, text, frame, want, err)
			}
			for range 5 {
				made := r.changedFrame(plan, text, frame)
				changes, ok := direct.Changes(i, made)
				got := framer.Splice(nil, value, changes)
				if !ok || got == nil {
					continue
				}
				changed, same, err := reference.Write(i, made, 1<<20)
				var want []byte
				if err == nil {
					want, _, err = selection.Encode(&w, nil, changed, value, index)
				}
				if err != nil || same != (len(changes) == 0) || !bytes.Equal(got, want) {
					t.Fatalf("seed %d, %s, %s: %s becomes %s:\n%q, want\n%q, %v", seed, s.Text, declaration, text, changed, got, want, err)
				}
				spliced[seed%2] += uint64(min(len(changes), 1))
			}
			i, framedValues[seed%2] = i+1, framedValues[seed%2]+1
		}
	}
	if min(framedValues[0], framedValues[1]) < 3**framerSeeds || min(spliced[0], spliced[1]) < 2**framerSeeds {
		t.Errorf("only %d values were framed, and %d changes spliced", framedValues, spliced)
	}
}
