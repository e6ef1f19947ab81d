// Package settings reads the struct tags that declare the settings of links, sinks and sources. The broker's checks,
// flags, manifests, console forms, OpenAPI schemas and the manual's tables all follow from them.
//
// A field with a json tag is a setting, or a group of settings if it is a struct. A pointer makes a group optional. The
// zero value of a setting means that it is not set.
//
//	doc       Sentences. The first is a noun phrase, or an imperative for a boolean. Single quotes mark code.
//	manifest  "required" if the setting must be set.
//	default   The value that Fill stores.
//	implied   What applies without a value, in words. It is not stored.
//	min, max  The range of a number. For a list, max limits the number of items.
//	enum      The valid values, separated by spaces.
//	ref       The Kind of resource that the value names. It decides authorization.
//	format    A Format. A key that ends in _ms is a Duration.
//	flag      NAME or NAME,SHORTHAND, or "-" for none. The default is the key with hyphens. On an optional group, the
//	          flag turns the group on. On another group, it is the flag of the first setting.
//	label     The name in forms. The default is the key with spaces.
//	form      "more" for a setting that forms show only on request.
//
// A definition has exactly one of the optional groups that are variants, such as the destinations of a sink:
//
//	variant   The name of a definition with this group, such as "a Kafka sink".
//	summary   One line about the group, in which {PATH} stands for a setting of the group.
//	omits     The keys next to the group that do not apply with it.
//	defaults  KEY=VALUE pairs that replace the defaults of keys next to the group.
//
// An invalid tag causes a panic.
package settings

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"
)

// Format is the notation of a setting in flags and forms.
type Format string

// The formats. Other settings are written as their type suggests.
const (
	Duration Format = "duration" // milliseconds, written as 30s in a flag
	Size     Format = "size"     // bytes, written as 1MiB in a flag
	PEM      Format = "pem"      // text, which a flag reads from a file
)

// Field is a setting or a group. Fields are shared, and must not be changed.
type Field struct {
	reflect.StructField
	Key  string
	Path string // the keys from the root, separated by dots

	Doc, Label       string
	Flag, Shorthand  string
	Required, More   bool
	Default, Implied string
	Min, Max         int64 // 0 for no limit
	Enum             []string
	Ref              Kind
	Format           Format

	Fields []Field // of a group

	Variant  string
	Summary  string
	Omits    []string
	Defaults map[string]string
}

var cache sync.Map // from reflect.Type to []Field

// Fields returns the settings and groups of a struct type, including those of embedded structs.
func Fields(t reflect.Type) []Field {
	fields, ok := cache.Load(t)
	if !ok {
		fields, _ = cache.LoadOrStore(t, parseStruct(t, ""))
	}
	return fields.([]Field)
}

func parseStruct(t reflect.Type, prefix string) (fields []Field) {
	for _, member := range reflect.VisibleFields(t) {
		if key, _, _ := strings.Cut(member.Tag.Get("json"), ","); key != "" && key != "-" {
			fields = append(fields, parseField(member, key, prefix))
		}
	}
	for _, variant := range fields {
		for key, value := range variant.Defaults {
			f := &fields[slices.IndexFunc(fields, func(f Field) bool { return f.Key == key })]
			f.Implied = fmt.Sprintf("%s, or %s for %s", cmp.Or(f.Implied, f.Default), value, variant.Variant)
		}
	}
	return fields
}

func parseField(member reflect.StructField, key, prefix string) Field {
	tag := member.Tag.Get
	f := Field{
		StructField: member, Key: key, Path: prefix + key, Doc: tag("doc"),
		Label:    cmp.Or(tag("label"), strings.ToUpper(key[:1])+strings.ReplaceAll(key[1:], "_", " ")),
		Required: tag("manifest") == "required", More: tag("form") == "more", Default: tag("default"), Implied: tag("implied"),
		Min: number(tag("min")), Max: number(tag("max")), Enum: strings.Fields(tag("enum")),
		Ref: Kind(tag("ref")), Format: Format(tag("format")),
		Variant: tag("variant"), Summary: tag("summary"), Omits: strings.Fields(tag("omits")), Defaults: map[string]string{},
	}
	if !slices.Contains([]Kind{"", Secret, Input, Output, Subject, Address, URL, Postgres}, f.Ref) {
		panic(fmt.Sprintf("setting %s has the unknown ref %q", f.Path, f.Ref))
	}
	if strings.HasSuffix(key, "_ms") {
		f.Format = Duration
	}
	for pair := range strings.FieldsSeq(tag("defaults")) {
		key, value, _ := strings.Cut(pair, "=")
		f.Defaults[key] = value
	}
	f.Flag, f.Shorthand, _ = strings.Cut(tag("flag"), ",")
	switch {
	case f.Optional():
		f.Fields = parseStruct(f.Type.Elem(), f.Path+".")
	case f.Type.Kind() == reflect.Struct:
		if f.Fields = parseStruct(f.Type, f.Path+"."); f.Flag != "" && f.Flag != "-" {
			f.Fields[0].Flag, f.Flag = f.Flag, ""
		}
	default:
		f.Flag = cmp.Or(f.Flag, strings.ReplaceAll(strings.TrimSuffix(key, "_ms"), "_", "-"))
	}
	if f.Flag == "-" {
		f.removeFlags()
	}
	return f
}

func (f *Field) removeFlags() {
	f.Flag = ""
	for i := range f.Fields {
		f.Fields[i].removeFlags()
	}
}

func number(text string) int64 {
	n, err := strconv.ParseInt(cmp.Or(text, "0"), 10, 64)
	if err != nil {
		panic(fmt.Sprintf("the tag of a setting is not a number: %q", text))
	}
	return n
}

// Optional reports whether f is a group that a definition can lack.
func (f Field) Optional() bool {
	return f.Type.Kind() == reflect.Pointer && f.Type.Elem().Kind() == reflect.Struct
}

// Phrase returns the first sentence of Doc for use inside another sentence.
func (f Field) Phrase() string {
	first, _, _ := strings.Cut(f.Doc+" ", ". ")
	if len(first) < 2 || unicode.IsUpper(rune(first[1])) {
		return first
	}
	return strings.ToLower(first[:1]) + first[1:]
}

// Description returns Doc, followed by the default as JSON has it.
func (f Field) Description() string {
	if text := cmp.Or(f.Implied, f.Default); text != "" {
		return f.Doc + " Default: " + text + "."
	}
	return f.Doc
}

// DefaultText returns the default as a flag has it, or in words.
func (f Field) DefaultText() string {
	if f.Implied == "" && f.Default != "" && f.Format != "" {
		return f.text(number(f.Default))
	}
	return cmp.Or(f.Implied, f.Default)
}

func (f Field) text(n int64) string {
	switch {
	case f.Format == Duration:
		text := (time.Duration(n) * time.Millisecond).String()
		return strings.Replace(strings.Replace(text, "m0s", "m", 1), "h0m", "h", 1)
	case f.Format == Size && n > 0 && n%(1<<20) == 0:
		return fmt.Sprint(n>>20, "MiB")
	}
	return strconv.FormatInt(n, 10)
}

// Range returns the limits of a number as its flag has them, such as "from 100ms to 1h".
func (f Field) Range() string {
	if f.Max == 0 {
		return "at least " + f.text(f.Min)
	}
	return "from " + f.text(f.Min) + " to " + f.text(f.Max)
}

// List joins words as in "a, b or c".
func List(words []string, conjunction string) string {
	last := len(words) - 1
	if last < 1 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:last], ", ") + " " + conjunction + " " + words[last]
}
