package peerapi

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/wasmill/wasmill/core/errcode"
)

// coder writes the fields of a message, or reads them: so that each message says only once what it has, and in which
// order. Numbers are varints, text and bytes have their length before them.
type coder struct {
	b       []byte // what was written, or what is still to be read
	reading bool
	err     error // the first that reading met; what follows is left as it is
}

// errShort is that of a message that ends too early, or says of a part of it that it is longer than the rest.
var errShort = errors.New("the message is incomplete")

func (c *coder) fail(err error) {
	if c.err == nil {
		c.err, c.b = err, nil
	}
}

func (c *coder) byte(v *byte) {
	switch {
	case !c.reading:
		c.b = append(c.b, *v)
	case len(c.b) == 0:
		c.fail(errShort)
	default:
		*v, c.b = c.b[0], c.b[1:]
	}
}

func (c *coder) uint64(v *uint64) {
	if !c.reading {
		c.b = binary.AppendUvarint(c.b, *v)
		return
	}
	n, size := binary.Uvarint(c.b)
	if size <= 0 {
		c.fail(errShort)
		return
	}
	*v, c.b = n, c.b[size:]
}

func (c *coder) int64(v *int64) {
	if !c.reading {
		c.b = binary.AppendVarint(c.b, *v)
		return
	}
	n, size := binary.Varint(c.b)
	if size <= 0 {
		c.fail(errShort)
		return
	}
	*v, c.b = n, c.b[size:]
}

// integer is any whole number that is not to lose a bit on the way.
func integer[T ~int | ~int16 | ~int32 | ~int64 | ~uint8](c *coder, v *T) {
	n := int64(*v)
	c.int64(&n)
	if !c.reading || c.err != nil {
		return
	}
	if *v = T(n); int64(*v) != n {
		c.fail(fmt.Errorf("the number %d is out of range", n))
	}
}

func (c *coder) bool(v *bool) {
	b := byte(0)
	if *v {
		b = 1
	}
	c.byte(&b)
	switch {
	case !c.reading: // others may write the same message at this moment
	case b > 1:
		c.fail(fmt.Errorf("%d is not a valid boolean", b))
	default:
		*v = b == 1
	}
}

// bytes reads a part of the message, which is not copied.
func (c *coder) bytes(v *[]byte) {
	n := uint64(len(*v))
	c.uint64(&n)
	switch {
	case !c.reading:
		c.b = append(c.b, *v...)
	case n > uint64(len(c.b)):
		c.fail(errShort)
	default:
		*v, c.b = c.b[:n:n], c.b[n:]
	}
}

func (c *coder) text(v *string) {
	b := []byte(*v)
	if c.bytes(&b); c.reading {
		*v = string(b)
	}
}

// problem is an error that may be nil.
func (c *coder) problem(v **errcode.Error) {
	var b []byte
	if !c.reading && *v != nil {
		b, _ = (*v).MarshalJSON() // never fails
	}
	if c.bytes(&b); !c.reading || len(b) == 0 {
		return
	}
	e := new(errcode.Error)
	if err := e.UnmarshalJSON(b); err != nil {
		c.fail(err)
		return
	}
	*v = Restored(e)
}

// list is any number of elements, each of which takes a byte at least: so there is never memory for more than came.
func list[T any](c *coder, v *[]T, element func(*coder, *T)) {
	n := uint64(len(*v))
	if c.uint64(&n); !c.reading {
		for i := range *v {
			element(c, &(*v)[i])
		}
		return
	}
	if n > uint64(len(c.b)) {
		c.fail(errShort)
		return
	}
	for range n {
		var one T
		if element(c, &one); c.err != nil {
			return
		}
		*v = append(*v, one)
	}
}

// Restored is an error that has been through JSON as it was before: offsets in its fields are whole numbers again.
func Restored(e *errcode.Error) *errcode.Error {
	for key, v := range e.Fields {
		if f, ok := v.(float64); ok && f == float64(int64(f)) {
			e = e.With(key, int64(f))
		}
	}
	return e
}
