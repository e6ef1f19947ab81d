package main

import (
	"bytes"
	"errors"
	"regexp"

	"github.com/wasmill/wasmill/sdk/go/jsonscan"
)

type filter struct {
	field   *jsonscan.Field
	lists   [][]scalar // of "equals" and "in": the value must be in every one
	pattern *regexp.Regexp
	min     []byte // a number; nil: none
	max     []byte
	exists  *bool
	invert  bool
	reject  bool // what is not JSON

	scratch []byte // reused for every record
}

// scalar is a value to compare with.
type scalar struct {
	kind jsonscan.Kind
	text []byte // without quotes
}

func newScalar(raw []byte) scalar {
	return scalar{jsonscan.KindOf(raw), jsonscan.AppendText(nil, raw)}
}

// in looks for a value among others.
func (v *scalar) in(list []scalar) bool {
	for i := range list {
		s := &list[i]
		if s.kind == v.kind && (bytes.Equal(s.text, v.text) || s.kind == jsonscan.Number && jsonscan.CompareNumbers(s.text, v.text) == 0) {
			return true
		}
	}
	return false
}

func (x *filter) init(config []byte) error {
	if err := jsonscan.Members(config, x.setting); err != nil {
		return err
	}
	if x.field == nil {
		return errors.New(`the configuration needs a "field"`)
	}
	if x.lists == nil && x.pattern == nil && x.min == nil && x.max == nil && x.exists == nil {
		return errors.New(`the configuration needs a test: "equals", "in", "matches", "min", "max" or "exists"`)
	}
	return nil
}

func (x *filter) setting(key string, value []byte) (err error) {
	text := string(jsonscan.AppendText(nil, value))
	kind := jsonscan.KindOf(value)
	switch {
	case key == "field" && kind == jsonscan.String:
		x.field = jsonscan.NewField(text)
	case key == "equals" && kind != jsonscan.Object && kind != jsonscan.Array:
		x.lists = append(x.lists, []scalar{newScalar(value)})
	case key == "in" && kind == jsonscan.Array:
		var list []scalar
		err = jsonscan.Elements(value, func(v []byte) error {
			list = append(list, newScalar(v))
			return nil
		})
		x.lists = append(x.lists, list)
	case key == "matches" && kind == jsonscan.String:
		x.pattern, err = regexp.Compile(text)
	case key == "min" && kind == jsonscan.Number:
		x.min = []byte(text)
	case key == "max" && kind == jsonscan.Number:
		x.max = []byte(text)
	case key == "exists" && kind == jsonscan.Bool:
		there := text == "true"
		x.exists = &there
	case key == "invert" && kind == jsonscan.Bool:
		x.invert = text == "true"
	case key == "on_invalid" && (text == "drop" || text == "reject"):
		x.reject = text == "reject"
	default:
		return errors.New(`unknown key or unusable value: "` + key + `"; see the plugin's documentation`)
	}
	return err
}

// passes reports whether a field's value passes every test; nil is a field that is not there.
func (x *filter) passes(raw []byte) bool {
	if x.exists != nil && *x.exists != (raw != nil) {
		return false
	}
	if x.lists == nil && x.pattern == nil && x.min == nil && x.max == nil {
		return true
	}
	if raw == nil {
		return false
	}
	v := scalar{kind: jsonscan.KindOf(raw)}
	v.text, x.scratch = jsonscan.Text(raw, x.scratch)
	for _, list := range x.lists {
		if !v.in(list) {
			return false
		}
	}
	if x.pattern != nil && !x.pattern.Match(v.text) {
		return false
	}
	return x.inRange(raw)
}

func (x *filter) inRange(raw []byte) bool {
	if x.min == nil && x.max == nil {
		return true
	}
	if jsonscan.KindOf(raw) != jsonscan.Number {
		return false
	}
	return (x.min == nil || jsonscan.CompareNumbers(raw, x.min) >= 0) && (x.max == nil || jsonscan.CompareNumbers(raw, x.max) <= 0)
}
