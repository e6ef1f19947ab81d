package tier

import (
	"encoding/binary"
	"fmt"
)

// Encode appends the manifest to b.
func (m Manifest) Encode(b []byte) []byte {
	b = appendList(appendList(appendFixed(b, m.Sequence), m.Extents), m.Epochs)
	b = appendFixed(b, uint32(len(m.Owners)))
	for _, o := range m.Owners {
		b = appendText(appendFixed(b, o.Sequence), o.Cluster)
	}
	return b
}

// DecodeManifest reads exactly one manifest.
func DecodeManifest(b []byte) (m Manifest, _ error) {
	d := &decoder{rest: b}
	d.fixed(&m.Sequence)
	m.Extents, m.Epochs = decodeList[Extent](d), decodeList[Epoch](d)
	var owners uint32
	for d.fixed(&owners); owners > 0 && !d.failed; owners-- {
		var o Owner
		d.fixed(&o.Sequence)
		o.Cluster = d.text()
		m.Owners = append(m.Owners, o)
	}
	if d.failed || len(d.rest) > 0 || !consecutive(m.Extents) {
		return Manifest{}, fmt.Errorf("%w: a manifest of %d bytes", ErrFormat, len(b))
	}
	return m, nil
}

// Encode returns the content of the change's Raft entry.
func (c Change) Encode() []byte {
	b := appendText(appendFixed([]byte{byte(c.Kind)}, c.Sequence), c.Cluster)
	return appendList(appendFixed(b, c.Extent), c.Epochs)
}

// DecodeChange reads exactly one change.
func DecodeChange(b []byte) (c Change, _ error) {
	d := &decoder{rest: b}
	d.fixed(&c.Kind)
	d.fixed(&c.Sequence)
	c.Cluster = d.text()
	d.fixed(&c.Extent)
	c.Epochs = decodeList[Epoch](d)
	known := c.Kind == Clear || (c.Kind == Append || c.Kind == Replace) && consecutive([]Extent{c.Extent})
	if d.failed || len(d.rest) > 0 || !known {
		return Change{}, fmt.Errorf("%w: a change of kind %d and %d bytes", ErrFormat, c.Kind, len(b))
	}
	return c, nil
}

func appendList[T any](b []byte, list []T) []byte {
	return appendFixed(appendFixed(b, uint32(len(list))), list)
}

func appendText(b []byte, text string) []byte { return appendList(b, []byte(text)) }

// decoder reads what appendFixed wrote, and remembers a failure.
type decoder struct {
	rest   []byte
	failed bool
}

func (d *decoder) fixed(into any) {
	n, err := binary.Decode(d.rest, binary.LittleEndian, into)
	d.rest, d.failed = d.rest[n:], d.failed || err != nil
}

func (d *decoder) text() string { return string(decodeList[byte](d)) }

func decodeList[T any](d *decoder) []T {
	var n uint32
	d.fixed(&n)
	d.failed = d.failed || int64(n)*int64(binary.Size(*new(T))) > int64(len(d.rest))
	if n == 0 || d.failed {
		return nil
	}
	list := make([]T, n)
	d.fixed(list)
	return list
}
