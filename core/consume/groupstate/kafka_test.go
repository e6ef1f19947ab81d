package groupstate

import (
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/consume/classicgroup"
)

// oneTopic has two partitions under any name.
type oneTopic struct{}

func (oneTopic) Topic(string) Topic    { return Topic{ID: 1, Partitions: 2} }
func (oneTopic) Rack(Partition) string { return "" }

func TestKafkaRecordsGolden(t *testing.T) {
	client := classicgroup.Client{Instance: "i", ClientID: "c", ClientHost: "/h"}
	classic, consumer := &Group{Kind: Classic}, &Group{Kind: Consumer}
	_, err := classic.Classic.Add(&classicgroup.Join{Member: "m", ProtocolType: "consumer", Spec: classicgroup.Spec{
		Client: client, SessionTimeout: 1, RebalanceTimeout: 2, Topics: []string{"a"},
		Protocols: []classicgroup.Protocol{{Name: "range", Metadata: []byte{0xff}}},
	}})
	err = errors.Join(err, classic.Classic.Assign(&classicgroup.Sync{
		Caller: classicgroup.Caller{Member: "m", Generation: 1},
		Assignments: map[string]classicgroup.Assignment{
			"m": {Data: []byte{1}, Partitions: map[string][]int32{"a": {0}}},
		},
	}), consumer.Join("m", Spec{Kafka: &Subscription{client, []string{"a"}, "b.*", true}}, nil))
	if err != nil {
		t.Fatal(err)
	}
	for _, transaction := range []string{"", "t"} {
		classic.Store(
			transaction,
			[]Offset{{Partition{"a", 1}, 5, Detail{LeaderEpoch: 3, Metadata: "x"}}},
			oneTopic{},
			time.UnixMilli(9),
		)
	}
	const detail, process = `"detail":{"committed_ms":9,"leader_epoch":3,"metadata":"x"}`, `"instance":"i","client_id":"c","client_host":"/h"`
	for g, want := range map[*Group][]string{
		classic: {
			`["group","g"] {"generation":0,"assignor":"","topics":{"a":{"id":1,"partitions":2,"as_of":0}},"kind":"classic",` +
				`"classic":{"state":"Stable","generation":1,"protocol_type":"consumer","protocol":"range","leader":"m"}}`,
			`["classic","g","m"] {` + process + `,"session_timeout":1,"rebalance_timeout":2,` +
				`"protocols":[{"name":"range","metadata":"/w=="}],"topics":["a"],"assignment":{"data":"AQ==","partitions":{"a":[0]}}}`,
			`["offset","g","a",1] {"offset":5,` + detail + `}`,
			`["pending","g","t"] {"offsets":[{"topic":"a","partition":1,"offset":5,` + detail + `}]}`,
		},
		{Kind: Share, Settings: Settings{map[string]string{"k": "v"}, 2}}: {
			`["group","g"] {"generation":0,"assignor":"","topics":null,"kind":"share","settings":{"values":{"k":"v"},"revision":2}}`,
		},
		consumer: {
			`["group","g"] {"generation":1,"assignor":"","topics":null,"kind":"consumer"}`,
			`["member","g","m"] {"topics":null,"session_timeout":0,"rebalance_timeout":0,"kafka":{` + process +
				`,"names":["a"],"pattern":"b.*","away":true},"joined":1,"changed":1,"claims":null}`,
		},
	} {
		var got []string
		restored := map[string]*Group{}
		for _, r := range Changes("g", nil, g) {
			if got = append(got, string(r.Key)+" "+string(r.Value)); Restore(restored, r) != nil {
				t.Errorf("cannot restore %s", r.Key)
			}
		}
		if !reflect.DeepEqual(got, want) || !reflect.DeepEqual(restored["g"], g) {
			t.Errorf("the records are\n%s\nand restore %+v", strings.Join(got, "\n"), restored["g"])
		}
	}
}

func TestStoredOffsets(t *testing.T) {
	var g Group
	p0, p1 := Partition{"a", 0}, Partition{"a", 1}
	store := func(transaction string, p Partition, offset int64) {
		g.Store(transaction, []Offset{{p, offset, Detail{Metadata: "m"}}}, oneTopic{}, time.UnixMilli(1))
	}
	expect := func(what string, first, second int64) {
		t.Helper()
		if a, b := g.Committed().Get(p0), g.Committed().Get(p1); a != first || b != second {
			t.Errorf("%s: the offsets are %d and %d", what, a, b)
		}
	}
	g.SetLeaderEpochs(map[Partition]int32{p0: 4})
	store("", p0, 9)
	store("", p0, 7)
	if expect("a lower commit", 7, 0); g.LeaderEpoch(p0) != 0 {
		t.Error("the epoch of an earlier HTTP fetch would rewind the group")
	}
	store("t", p0, 8)
	store("t", p1, 2)
	store("t", p0, 3)
	expect("an open transaction", 7, 0)
	g.Resolve("t", true)
	expect("merged offsets", 3, 2)
	store("u", p0, 20)
	store("u", p1, 20)
	store("", p0, 11)
	g.Resolve("u", true)
	expect("a commit after the transaction's", 11, 20)
	if g.Reset(map[Partition]int64{p0: 1}); g.Details().Len() != 1 || g.MetadataBytes() != 1 {
		t.Error("a reset kept the metadata of another offset")
	}
	if g.DeleteOffsets(
		map[Partition]bool{p0: true, p1: true},
	); g.Committed().
		Len()+
		len(
			g.Topics(),
		)+g.MetadataBytes() != 0 {
		t.Errorf("after the deletion: %+v", g)
	}
}
