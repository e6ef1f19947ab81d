package abi

import (
	"encoding/binary"
	"fmt"

	"github.com/wasmill/wasmill/core/record"
)

// Action is one checked action, or a run of them: Keep stands for Count records that follow each other. Those of a run
// of several are named by no other action.
type Action struct {
	Kind      Kind
	Frame     bool           // Emit: the value of Record is a frame
	Code      uint16         // Reject
	Index     int32          // of the input record
	Count     int32          // Keep: 1 or more
	Partition int32          // Route, Emit: where to; ByKey
	Topic     string         // Route, Emit: where to; empty means that an Emit stays in its topic and partition
	Message   string         // Reject
	Record    *record.Record // Route, Emit: it is the arena's; its bytes are, too, or the input's where they are inherited
}

// Decode checks a module's answer and appends its actions to dst. mem is the module's whole memory, which
// is only read; result is what wasmill_process_v1 returned; in is what the module was given. limits must
// have all fields set. Records are copied into arena. On an error no action may be used.
func Decode(mem []byte, result uint64, in *Input, limits Limits, arena *Arena, dst []Action) ([]Action, error) {
	if result&failedBit != 0 {
		return dst, failure(mem, result)
	}
	ptr, size := uint32(result>>32), uint32(result)
	block, ok := view(mem, ptr, size)
	if !ok {
		return dst, fmt.Errorf("output of %d bytes at %#x, memory is %d bytes: %w", size, ptr, len(mem), ErrBounds)
	}
	count, err := checkOutputHeader(block)
	if err != nil {
		return dst, err
	}
	d := decoder{mem: mem, in: in, limits: limits, arena: arena, last: -1}
	rest := block[outputHeaderSize:][:count*actionSize]
	for len(rest) > 0 {
		if n := d.keeps(rest); n > 0 {
			a := add(&dst)
			a.Kind, a.Index, a.Count, a.Partition = Keep, int32(d.last)+1-int32(n), int32(n), ByKey
			rest = rest[n*actionSize:]
			continue
		}
		if int64(binary.LittleEndian.Uint32(rest[4:])) == d.last {
			dst = alone(dst)
		}
		if err := d.action(add(&dst), rest[:actionSize]); err != nil {
			return dst, fmt.Errorf("action %d of %d: %w", count-len(rest)/actionSize, count, err)
		}
		rest = rest[actionSize:]
	}
	return dst, nil
}

// add appends a zero action and returns it. Actions are filled in where they stay: a processor stalls on copying a struct whose
// fields it has just written.
func add(actions *[]Action) *Action {
	*actions = append(*actions, Action{})
	return &(*actions)[len(*actions)-1]
}

// keeps counts the actions at the start of b that keep one record after another, behind the last one that was named. It is
// what most answers are made of, and most of what a call costs for small records.
func (d *decoder) keeps(b []byte) int {
	const code = 0xffff << 16 // ignored, as KEEP has none
	le := binary.LittleEndian
	first := le.Uint64(b) &^ code
	index := int64(first >> 32)
	if uint32(first) != uint32(Keep) || index <= d.last || index >= int64(len(d.in.Records)) {
		return 0
	}
	n := 1
	most := min(len(b)/actionSize, len(d.in.Records)-int(index))
	for n < most && le.Uint64(b[n*actionSize:])&^code == first+uint64(n)<<32 {
		n++
	}
	d.last, d.named, d.kept, d.rejected = index+int64(n)-1, 1, true, false
	return n
}

// alone takes the last record out of a run at the end of actions, as another action names it, too.
func alone(actions []Action) []Action {
	run := &actions[len(actions)-1]
	if run.Kind != Keep || run.Count == 1 {
		return actions
	}
	run.Count--
	return append(actions, Action{Kind: Keep, Index: run.Index + run.Count, Count: 1, Partition: ByKey})
}

func failure(mem []byte, result uint64) error {
	b, ok := view(mem, uint32(result>>32)&^(1<<31), uint32(result))
	if !ok {
		return &Failure{Message: "(its message is out of bounds)"}
	}
	return &Failure{Message: message(b)}
}

// checkOutputHeader returns the number of actions, which all lie inside block.
func checkOutputHeader(block []byte) (int, error) {
	if len(block) < outputHeaderSize {
		return 0, fmt.Errorf("output of %d bytes, its header has %d: %w", len(block), outputHeaderSize, ErrMalformed)
	}
	le := binary.LittleEndian
	header, step, count, reserved := le.Uint32(block), le.Uint32(block[4:]), le.Uint32(block[8:]), le.Uint32(block[12:])
	if header != outputHeaderSize || step != actionSize || reserved != 0 {
		return 0, fmt.Errorf("output header: header_size %d, action_size %d, reserved %d instead of %d, %d, 0: %w",
			header, step, reserved, outputHeaderSize, actionSize, ErrMalformed)
	}
	if uint64(count) > uint64(len(block)-outputHeaderSize)/actionSize {
		return 0, fmt.Errorf("%d actions in an output of %d bytes: %w", count, len(block), ErrMalformed)
	}
	return int(count), nil
}

// view returns mem[ptr:ptr+size]. An empty range is inside at any address.
func view(mem []byte, ptr, size uint32) ([]byte, bool) {
	if size == 0 {
		return nil, true
	}
	if uint64(ptr)+uint64(size) > uint64(len(mem)) {
		return nil, false
	}
	return mem[ptr : uint64(ptr)+uint64(size)], true
}

// decoder holds what the rules about neighbouring actions need to know.
type decoder struct {
	mem    []byte
	in     *Input
	limits Limits
	arena  *Arena

	last     int64 // record of the action before
	named    int   // actions that named it
	kept     bool
	rejected bool
	bytes    int // emitted and routed so far
}

// action reads b into a, which is zero.
func (d *decoder) action(a *Action, b []byte) error {
	le := binary.LittleEndian
	kind, flags, index := Kind(b[0]), b[1], le.Uint32(b[4:])
	if err := d.sequence(kind, index); err != nil {
		return err
	}
	a.Kind, a.Index, a.Partition = kind, int32(index), ByKey
	var err error
	switch kind {
	case Keep:
		a.Count = 1
		err = d.flags(kind, flags, 0)
	case Route:
		if err = d.flags(kind, flags, flagPartition); err == nil {
			err = d.route(a, b)
		}
	case Emit:
		if a.Frame = flags&flagFrame != 0; a.Frame && d.in.Framed && flags&flagInheritValue == 0 && le.Uint32(b[32:]) != null {
			flags &^= flagFrame
		}
		if err = d.flags(kind, flags, emitFlags); err == nil {
			err = d.emit(a, b)
		}
	case Reject:
		if err = d.flags(kind, flags, 0); err == nil {
			err = d.reject(a, b)
		}
	default:
		err = fmt.Errorf("kind %d is not known: %w", kind, ErrMalformed)
	}
	return err
}

// sequence checks an action against those before it.
func (d *decoder) sequence(kind Kind, index uint32) error {
	if uint64(index) >= uint64(len(d.in.Records)) {
		return fmt.Errorf("names record %d of %d: %w", index, len(d.in.Records), ErrBounds)
	}
	switch {
	case int64(index) < d.last:
		return fmt.Errorf("names record %d after record %d: %w", index, d.last, ErrOrder)
	case int64(index) > d.last:
		d.last, d.named, d.kept, d.rejected = int64(index), 0, false, false
	}
	d.named++
	switch {
	case d.named > d.limits.MaxActionsPerRecord:
		return fmt.Errorf("more than %d actions for record %d: %w", d.limits.MaxActionsPerRecord, index, ErrLimit)
	case d.rejected, kind == Reject && d.named > 1:
		return fmt.Errorf("record %d is rejected and also named by another action: %w", index, ErrConflict)
	case kind == Keep && d.kept:
		return fmt.Errorf("record %d is kept twice: %w", index, ErrConflict)
	}
	d.kept = d.kept || kind == Keep
	d.rejected = kind == Reject
	return nil
}

func (d *decoder) flags(kind Kind, flags, allowed uint8) error {
	if flags&^allowed != 0 {
		return fmt.Errorf("%v with flags %#x: %w", kind, flags, ErrMalformed)
	}
	return nil
}

// destination reads topic and partition. A destination that is the topic and partition being processed
// comes out as an empty topic. In a derivation that stands for the output, so the name of the source is kept.
func (d *decoder) destination(a *Action, b []byte) error {
	le := binary.LittleEndian
	name, ok := view(d.mem, le.Uint32(b[8:]), le.Uint32(b[12:]))
	if !ok {
		return fmt.Errorf("topic name: %w", ErrBounds)
	}
	if len(name) > 0 && NameFault(name) != "" {
		return fmt.Errorf("topic %.260q: %w", name, ErrTopic)
	}
	if b[1]&flagPartition != 0 {
		if a.Partition = int32(le.Uint32(b[16:])); a.Partition < 0 {
			return fmt.Errorf("partition %d: %w", a.Partition, ErrMalformed)
		}
	}
	here := len(name) == 0 || string(name) == d.in.Topic && d.in.Place != PlaceDerivation
	switch {
	case here && (a.Partition == ByKey || a.Partition == d.in.Partition):
		a.Partition = ByKey
	case here:
		a.Topic = d.in.Topic
	default:
		a.Topic = d.arena.topic(name)
	}
	return nil
}

func (d *decoder) route(a *Action, b []byte) error {
	if err := d.destination(a, b); err != nil {
		return err
	}
	if a.Topic == "" {
		return fmt.Errorf("record %d is routed to where it is, keep it instead: %w", a.Index, ErrConflict)
	}
	a.Record = d.arena.Record(&d.in.Records[a.Index])
	return d.account(a.Record)
}

func (d *decoder) reject(a *Action, b []byte) error {
	le := binary.LittleEndian
	text, ok := view(d.mem, le.Uint32(b[56:]), le.Uint32(b[60:]))
	if !ok {
		return fmt.Errorf("message: %w", ErrBounds)
	}
	a.Code = le.Uint16(b[2:])
	a.Message = message(text)
	return nil
}
