package wire

import (
	"slices"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/errcode"
)

// CheckParameters refuses parameters that a call does not know, and those that are given twice.
func CheckParameters(args *fasthttp.Args, known []string) error {
	var seen uint
	for k := range args.All() {
		i := slices.Index(known, string(k))
		if i < 0 {
			return UnknownParameter(k, known...)
		}
		if seen&(1<<i) != 0 {
			return RepeatedParameter(k)
		}
		seen |= 1 << i
	}
	return nil
}

// UnknownParameter returns the error for a query parameter that is not among the known ones.
func UnknownParameter(k []byte, known ...string) error {
	if len(known) == 0 {
		return errcode.New(errcode.InvalidRequest, "this endpoint has no parameter %q; it takes none", Clip(k))
	}
	return errcode.New(errcode.InvalidRequest, "this endpoint has no parameter %q; it accepts %q", Clip(k), known)
}

// RepeatedParameter returns the error for a query parameter that is given twice.
func RepeatedParameter(k []byte) error {
	return errcode.New(errcode.InvalidRequest, "parameter %q is given twice", k)
}

// ParseAmount reads a number of bytes or records.
func ParseAmount(k, v []byte, least int) (int, error) {
	n, err := strconv.ParseInt(string(v), 10, 64)
	if err != nil || n < int64(least) {
		return 0, errcode.New(errcode.InvalidRequest, "%s is %q; it must be an integer of at least %d", k, Clip(v), least)
	}
	return int(n), nil
}

// ParseWait reads a duration such as 5s, or a bare number of milliseconds.
func ParseWait(v []byte) (time.Duration, error) {
	if ms, err := strconv.ParseUint(string(v), 10, 31); err == nil {
		return time.Duration(ms) * time.Millisecond, nil
	}
	d, err := time.ParseDuration(string(v))
	if err != nil || d < 0 {
		return 0, errcode.New(errcode.InvalidRequest, "wait is %q; it must be a duration such as 500ms or 5s, or a number of milliseconds", Clip(v))
	}
	return d, nil
}

// ParseFlag reads true or false; a parameter without a value is true.
func ParseFlag(k, v []byte) (bool, error) {
	switch string(v) {
	case "", "true", "1":
		return true, nil
	case "false", "0":
		return false, nil
	}
	return false, errcode.New(errcode.InvalidRequest, "%s is %q; it must be true or false", k, Clip(v))
}

// ParsePartition reads a partition number.
func ParsePartition(v []byte) (int32, error) {
	n, err := strconv.ParseUint(string(v), 10, 31)
	if err != nil {
		return 0, errcode.New(errcode.InvalidRequest, "partition is %q; it must be a non-negative integer", Clip(v))
	}
	return int32(n), nil
}

// Clip shortens what a client sent before it is repeated in an error.
func Clip(v []byte) []byte {
	const most = 128
	if len(v) > most {
		return append(v[:most:most], "..."...)
	}
	return v
}
