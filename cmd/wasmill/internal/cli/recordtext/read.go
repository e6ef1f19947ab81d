// Package recordtext converts records to and from the JSON form that commands read and print.
package recordtext

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/rawjson"
	"github.com/wasmill/wasmill/core/record/recordjson"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// Parse reads a record without its partition. JSON has several ways to write bytes, headers and times.
func Parse(r client.JSONRecord) (Input, error) {
	r.Partition = nil
	var text bytes.Buffer
	if err := rawjson.Write(&text, r); err != nil {
		return Input{}, err
	}
	return NewReader().Read(text.Bytes(), 1)
}

// Reader reads one record at a time as the HTTP API does, so that both take the same text.
type Reader struct {
	recordjson.Reader
	in Input
}

func NewReader() *Reader {
	r := &Reader{}
	r.MaxRecords, r.Partition = 1<<20, -1
	r.Record = func(rec record.Record, partition int32) { r.in = Input{Record: rec, Partition: partition} }
	return r
}

// Read reads the record that text is. It overwrites text, which the record aliases.
func (r *Reader) Read(text []byte, line int) (Input, error) {
	r.Now, r.Line = Now(), line
	err := r.ReadLines(text)
	var fault *errcode.Error
	if errors.As(err, &fault) {
		err = errors.New(fault.Detail) // the code is for clients of the API
	}
	return r.in, err
}

// Input is one record of the input.
type Input struct {
	record.Record
	Partition int32 // -1: by key
	Place
}

// Place is where a record is in the input. Records count from 0, as everywhere; lines from 1, as in editors.
type Place struct {
	Index int `json:"index"`
	Line  int `json:"line,omitempty"` // 0: the input is not read by lines
}

func (p Place) String() string {
	if p.Line > 0 {
		return fmt.Sprintf("line %d", p.Line)
	}
	return fmt.Sprintf("record %d", p.Index)
}

// Now is the time of a record that has none of its own, in ms since 1970.
func Now() int64 { return time.Now().UnixMilli() }
