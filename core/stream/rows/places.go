package rows

import (
	"bytes"
	"slices"
)

// place is the parsed name of a target.
type place struct {
	topic     []byte
	partition int32
	key       []byte
}

func (w *writer) placeOf(name []byte) place {
	f := w.store.fields(name)
	return place{topic: f.bytes(), partition: int32(f.int()), key: f.rest}
}

// vacancy is a target that a row would leave.
type vacancy struct {
	name   []byte
	member []byte // see keyvalue.Key
}

// keepPlaces gives a result the spelling and the partition that the row has already written its key with. A tombstone for the old
// ones could be in another partition than the new record, and no reader could tell it from a deletion.
func (w *writer) keepPlaces() error {
	leaves := func(t target) bool { return !hasName(w.wanted, t) }
	arrives := func(t target) bool { return !hasName(w.old, t) }
	first := slices.IndexFunc(w.old, leaves)
	if first < 0 || !slices.ContainsFunc(w.wanted, arrives) {
		return nil
	}
	keys, like, vacant := w.OpenKeys(w.ctx), w.placeOf(w.old[first].name).key, map[string][]vacancy{}
	defer keys.Close()
	for _, t := range w.old[first:] {
		if leaves(t) {
			identity, member, err := w.identify(keys, t, like)
			if err != nil {
				return err
			}
			vacant[identity] = append(vacant[identity], vacancy{t.name, member})
		}
	}
	for i, t := range w.wanted {
		if !arrives(t) {
			continue
		}
		identity, member, err := w.identify(keys, t, like)
		if err != nil {
			return err
		}
		fits := func(v vacancy) bool { return v.member == nil || member == nil || bytes.Equal(v.member, member) }
		if at := slices.IndexFunc(vacant[identity], fits); at >= 0 {
			w.wanted[i] = w.moved(t, vacant[identity][at].name)
			vacant[identity] = slices.Delete(vacant[identity], at, at+1)
		}
	}
	slices.SortFunc(w.wanted, compareNames)
	return nil
}

// identify returns the topic and the value of a target's key, and the name of its only member. Keys with a schema are compared in
// that of like, which may have other names for their fields.
func (w *writer) identify(keys Keys, t target, like []byte) (identity string, member []byte, _ error) {
	p := w.placeOf(t.name)
	if w.unique { // each result has the row's key
		return string(p.topic), nil, nil
	}
	key, err := keys.Respell(p.key, like)
	if err != nil {
		return "", nil, err
	}
	k, err := w.valueOf(keys, key)
	return string(p.topic) + "\x00" + string(k.Text), bytes.Clone(k.Member), err
}

// moved returns a target with another name.
func (w *writer) moved(t target, name []byte) target {
	p, res := w.placeOf(name), *t.result
	res.Record = w.newRecord(res.Record)
	res.Key, res.partition = p.key, p.partition
	return target{name: name, mark: t.mark, result: &res}
}
