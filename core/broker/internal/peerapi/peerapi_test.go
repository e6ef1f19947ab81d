package peerapi

import (
	"bytes"
	"encoding/hex"
	"math"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/streamtime"
)

var orders = Partition{TopicID: 300, Topic: "orders", Number: 2}

// requests has one of each call, with the bytes that it has for good, header included.
var requests = []struct {
	call    Call
	message Request
	golden  string
}{
	{CallProduce, &Produce{Partition: orders, Single: true}, "0102c801ac02066f72646572730401007261772062617463686573"},
	{CallAppend, &Append{Partition: orders, Positions: []partition.Position{
		{Origin: "derivation/7/3", Kind: partition.PositionOffset, Next: 1000, Plan: "p"}, {Origin: "route/1", Kind: partition.PositionSequence, Epoch: -1, Next: 2},
	}}, "0104c801ac02066f726465727304020e64657269766174696f6e2f372f330200d00f017007726f7574652f310401040000007261772062617463686573"},
	{CallAppendThrough, &AppendThrough{Append{Partition: orders}, 5}, "0128c801ac02066f726465727304000000057261772062617463686573"},
	{CallPosition, &Position{Partition: orders, Origin: "route/1"}, "0106c801ac02066f72646572730407726f7574652f317261772062617463686573"},
	{CallSync, &Sync{orders}, "0108c801ac02066f7264657273047261772062617463686573"},
	{CallFetch, &Fetch{MinBytes: 1, Wait: time.Second, Partitions: []FetchPartition{{Topic: "seen", Number: 1, Offset: 77, MaxBytes: 1 << 20, Stages: []byte("[]")}}}, "010ac80101047365656e029a0180808001025b5d0280a8d6b9077261772062617463686573"},
	{CallResolve, &Resolve{Topic: "seen", Number: 1, At: 2, TimeMs: -1}, "010cc801047365656e0202017261772062617463686573"},
	{CallDeleteRecords, &DeleteRecords{Partition: orders, Before: 9}, "010ec801ac02066f726465727304127261772062617463686573"},
	{CallCheckKey, &CheckKey{Partition: orders, Key: "key", Epochs: [][]int16{nil, {3, 32767}}}, "0110c801ac02066f726465727304036b657902000206feff037261772062617463686573"},
	{CallPlan, &Plan{Partition: orders, ProducerID: 1 << 40}, "0112c801ac02066f7264657273048080808080407261772062617463686573"},
	{CallDescribe, &Describe{orders}, "0114c801ac02066f7264657273047261772062617463686573"},
	{CallDerivation, &Derivation{ID: 3, Begun: true}, "0118c80103017261772062617463686573"},
	{CallReport, &Report{ID: 3}, "012ac801037261772062617463686573"},
	{CallMeasure, &Measure{}, "011ac8017261772062617463686573"},
	{CallProduceIn, &ProduceIn{Produce{Partition: orders}, record.Transaction{ProducerID: 7, Epoch: 3}}, "0120c801ac02066f72646572730400000e067261772062617463686573"},
	{CallValidate, &Validate{Topic: "seen", Number: 1, LeaderEpoch: 2, Offset: 3}, "0124c801047365656e0204067261772062617463686573"},
	{CallOnBehalf, &OnBehalf{Principal: "User:a", Call: CallFetch}, "0126c80106557365723a610a7261772062617463686573"},
	{CallCoordinate, &Coordinate{Partition: orders, Request: []byte("{}")}, "011ec801ac02066f726465727304027b7d7261772062617463686573"},
}

// answers has one of each answer.
var answers = []struct {
	message Message
	golden  string
}{
	{&Produced{
		Written: []Written{
			{BaseOffset: 1 << 33, Count: 3, First: 1, Sent: 5, Consecutive: true},
			{BaseOffset: -1, Sent: 1, Error: errcode.New(errcode.OutOfOrderSequence, "a gap").With("expected_sequence", int64(4))},
		},
		Dropped: []int{2}, Rejected: []Rejected{{Index: 3, Code: 7, Message: "not wanted", Module: "m@1"}},
		Routed: []Routed{{Index: 4, Topic: "other", Partition: 1, Offset: -1}},
	}, "0102808080804006020a000100010000020000637b22636f6465223a34352c226e616d65223a224f55545f4f465f4f524445525f53455155454e4345222c2264657461696c223a226120676170222c22726574726961626c65223a66616c73652c2265787065637465645f73657175656e6365223a347d010401060e0a6e6f742077616e746564036d40310108056f74686572020195000000"},
	{&Appended{BaseOffset: 5, Duplicate: true}, "010a0103000000"},
	{&PositionIs{Position: partition.Position{Origin: "o", Kind: partition.PositionOffset, Next: 1}, Known: true}, "01016f020002000108000000"},
	{&Done{}, "0101000000"},
	{&Fetched{Partitions: []FetchedPartition{{HighWatermark: 9, LogStartOffset: 1, NextOffset: 7, Bytes: 3}}}, "010112020e060007000000"},
	{&Offset{Offset: 12}, "011802000000"},
	{&Derived{Partitions: []DerivedPartition{{Partition: 1, NextOffset: 2, Lag: 3, Err: "e", First: 4, Last: math.MaxUint64}}}, "0101020406016504ffffffffffffffffff01000014000000"},
	{&Derived{
		Failures: []api.StageFailures{{Stage: 1, Module: "m@1", Records: 2, BreakerOpen: true, LastAt: time.UnixMilli(1000).UTC(), LastError: "e"}},
		Stats:    []api.StageStats{{Stage: 1, Module: "m@1", Records: 1, Kept: 2, Emitted: 3, Routed: 4, DeadLettered: 5, Dropped: 6, Rejected: 7, Failed: 8, Fuel: 9, ElapsedNS: 10}},
	}, "01000102036d40310401d00f01650102036d4031020406080a0c0e1012141e000000"},
	{&DerivedInstances{Derived{Stats: []api.StageStats{{Replaced: 3}}}}, "010000010000000000000000000000000611000000"},
	{&MeasuredTiers{Measured{Partitions: []MeasuredPartition{{TopicID: 300}, {TopicID: 300, Number: 1, Tier: sampleTier}}}},
		"0102ac02000000ac02020000000102040608016514000000"},
	{&DescribedTiers{Described{States: []api.PartitionState{{Partition: 1, Tier: sampleTier}}}}, "0101020000000000000102040608016510000000"},
	{&Measured{Partitions: []MeasuredPartition{{TopicID: 300, Number: 1, Records: 2, Bytes: 3}}}, "0101ac0202040607000000"},
	{&ReportedTimers{Reported{Partitions: []streamtime.Report{{Timer: streamtime.Timer{Pending: true, At: 5}}}}}, "0101000000000000000000000000000000010a13000000"},
	{&Reported{Partitions: []streamtime.Report{{
		Partition: 1, Next: 2, Lane: streamtime.Lane{Source: 3, Output: 4, Shifted: true},
		Inflow: streamtime.Inflow{End: 5, Fed: true, Feeders: []uint64{6}, Produced: 7, ProducedAgo: 8},
		Quiet:  9, Buffering: true, Stalled: "s", StreamTime: 10, WaitingFor: "w",
	}}}, "010102040608010a0101060e101201017314017714000000"},
	{&Coordinated{Answer: []byte("{}")}, "01027b7d04000000"},
	{&Validated{LogEpoch{300, 2}, 3}, "01ac02040605000000"},
	{&FetchedEpochs{Epochs: []LogEpoch{{300, 2}}}, "010001ac020406000000"},
	{&Charged{Fuel: 300}, "01d8040004000000"},
	{&PlanIs{Plan: "p"}, "01017003000000"},
	{&Described{States: []api.PartitionState{{Partition: 1, Leader: "2", HighWatermark: 3, SizeBytes: 4, State: api.PartitionServing}}}, "01010201320006080773657276696e670011000000"},
}

var batches = []byte("raw batches")

func TestRequestGolden(t *testing.T) {
	for _, c := range requests {
		payload := append(Encode(Header{Call: c.call, Metadata: 200}, c.message), batches...)
		golden(t, c.message, c.golden, payload)
		h, rest, err := DecodeHeader(payload)
		if err != nil || h != (Header{Call: c.call, Metadata: 200}) {
			t.Fatalf("%T: header %+v, %v", c.message, h, err)
		}
		got := reflect.New(reflect.TypeOf(c.message).Elem()).Interface().(Request)
		behind, err := Decode(rest, got)
		if err != nil || !reflect.DeepEqual(got, c.message) || !bytes.Equal(behind, batches) {
			t.Errorf("%+v is read as %+v before %q, %v", c.message, got, behind, err)
		}
		for name := range got.Names {
			if name != "orders" && name != "seen" {
				t.Errorf("%T names %q", got, name)
			}
		}
	}
}

// TestEncodeOnlyReads: one message is sent to several brokers at a time. The race detector sees who writes to it.
func TestEncodeOnlyReads(t *testing.T) {
	for _, c := range requests {
		var all sync.WaitGroup
		for range 2 {
			all.Go(func() { Encode(Header{Call: c.call}, c.message) })
		}
		all.Wait()
	}
}

func TestAnswerGolden(t *testing.T) {
	for _, c := range answers {
		payload := AppendAnswer(bytes.Clone(batches), c.message)
		golden(t, c.message, c.golden, payload[len(batches):])
		got := reflect.New(reflect.TypeOf(c.message).Elem()).Interface().(Message)
		before, err := DecodeAnswer(payload, got)
		if err != nil || !reflect.DeepEqual(got, c.message) || !bytes.Equal(before, batches) {
			t.Errorf("%+v is read as %+v behind %q, %v", c.message, got, before, err)
		}
		for end := range payload { // none is taken for a whole one, or ends in a panic
			if before, err := DecodeAnswer(payload[:end], got); err == nil && len(before) > 0 {
				t.Errorf("%T is read from %d of %d bytes", got, end, len(payload))
			}
		}
	}
}

func golden(t *testing.T, m Message, want string, got []byte) {
	t.Helper()
	if text := hex.EncodeToString(got); text != want {
		t.Errorf("%T is now %s", m, text)
	}
}

func TestOtherVersionsAreRefused(t *testing.T) {
	payload := Encode(Header{Call: CallSync}, &Sync{orders})
	payload[0]++
	if _, _, err := DecodeHeader(payload); err == nil || !strings.Contains(err.Error(), "version 2") {
		t.Errorf("a request of a newer version: %v", err)
	}
}

func TestWithin(t *testing.T) {
	for n, m := range []*Produced{
		{Written: []Written{{First: 2, Sent: 2}}}, {Written: []Written{{First: -1}}}, {Written: []Written{{First: 1, Sent: math.MaxInt}}},
		{Dropped: []int{3}}, {Rejected: []Rejected{{Index: -1}}}, {Routed: []Routed{{Index: 3}}},
	} {
		if m.Within(3) {
			t.Errorf("%d: %+v is taken for an answer about three records", n, m)
		}
	}
	if m := answers[0].message.(*Produced); !m.Within(6) {
		t.Errorf("%+v is not taken for an answer about six records", m)
	}
}

// FuzzDecode: no bytes make a decoder panic, or allocate more than in proportion to them; what is read is written alike.
func FuzzDecode(f *testing.F) {
	for i, c := range requests {
		f.Add(true, uint8(i), Encode(Header{}, c.message)[3:])
	}
	for i, c := range answers {
		f.Add(false, uint8(i), EncodeAnswer(c.message))
	}
	f.Fuzz(func(t *testing.T, request bool, which uint8, data []byte) {
		if request {
			m := reflect.New(reflect.TypeOf(requests[int(which)%len(requests)].message).Elem()).Interface().(Request)
			if rest, err := Decode(data, m); err == nil {
				again := reflect.New(reflect.TypeOf(m).Elem()).Interface().(Request)
				_, encoded, _ := DecodeHeader(append(Encode(Header{}, m), rest...))
				if _, err := Decode(encoded, again); err != nil || !reflect.DeepEqual(m, again) {
					t.Errorf("%+v is %+v when it is read again, %v", m, again, err)
				}
			}
			return
		}
		m := reflect.New(reflect.TypeOf(answers[int(which)%len(answers)].message).Elem()).Interface().(Message)
		if _, err := DecodeAnswer(data, m); err == nil {
			again := reflect.New(reflect.TypeOf(m).Elem()).Interface().(Message)
			if _, err := DecodeAnswer(EncodeAnswer(m), again); err != nil {
				t.Errorf("%+v cannot be read again: %v", m, err)
			}
		}
	})
}

var sampleTier = api.PartitionTier{Enabled: true, LocalStartOffset: 1, RemoteEndOffset: 2, RemoteBytes: 3, UploadLagBytes: 4, Error: "e"}
