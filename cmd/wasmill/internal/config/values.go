package config

import (
	"bytes"
	"fmt"
	"strconv"

	"github.com/dustin/go-humanize"
)

// Bytes is a size; in text it may bear a unit such as 64MiB.
type Bytes int64

// UnmarshalText reads "1048576", "1MiB", "1 MB".
func (b *Bytes) UnmarshalText(text []byte) error {
	n, err := humanize.ParseBytes(string(text))
	if err != nil || n > 1<<62 || bytes.ContainsRune(text, ',') { // which is a decimal point to some and nothing to others
		return fmt.Errorf("%q is not a size such as 64MiB", text)
	}
	*b = Bytes(n)
	return nil
}

// String is the size in the unit that shows it exactly.
func (b Bytes) String() string {
	for _, u := range []struct {
		name string
		size Bytes
	}{{"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}} {
		if b > 0 && b%u.size == 0 {
			return strconv.FormatInt(int64(b/u.size), 10) + u.name
		}
	}
	return strconv.FormatInt(int64(b), 10)
}

// Set and Type make it a flag.
func (b *Bytes) Set(s string) error { return b.UnmarshalText([]byte(s)) }

// Type is what help shows in the place of a value.
func (b *Bytes) Type() string { return "size" }

// count is a number of things, in decimal digits alone: 010 is ten, which is not what pflag's own takes it for.
type count int

// Set, String and Type make it a flag.
func (c *count) Set(s string) error {
	n, err := strconv.Atoi(s)
	if err != nil {
		return fmt.Errorf("%q is not a whole number in decimal digits", s)
	}
	*c = count(n)
	return nil
}

func (c *count) String() string { return strconv.Itoa(int(*c)) }

// Type is what help shows in the place of a value.
func (c *count) Type() string { return "int" }
