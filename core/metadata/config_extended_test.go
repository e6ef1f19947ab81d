package metadata

import (
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

// A log of an earlier version may hold such a command, which was refused then.
func TestExtendedSettingsMustBeDeclared(t *testing.T) {
	for key, value := range map[string]string{"segment.ms": "1000", "retention.ms": "0",
		"cleanup.policy": "compact, delete"} {
		plain := CreateTopic{Name: "orders", Config: map[string]string{key: value}}
		if _, _, err := Apply(NewImage(), Entry{time.Now(), plain}); !errcode.Is(err, errcode.InvalidConfig) {
			t.Errorf("%s without the declaration: %v", key, err)
		}
		if _, _, err := Apply(NewImage(), Entry{time.Now(), Extend(plain)}); err != nil || Needs(Extend(plain)) != 7 {
			t.Errorf("%s: %v, needs version %d", key, err, Needs(Extend(plain)))
		}
	}
	if c := Extend(AlterTopic{Name: "orders",
		Config: map[string]*string{"retention.ms": new("5"), "segment.ms": nil}}); Needs(c) != 1 {
		t.Errorf("ordinary settings need version %d", Needs(c))
	}
}

func TestExtendedCommandGolden(t *testing.T) {
	const want = `{"type":"create_topic","v":4,"at":"1970-01-01T00:00:00Z",` +
		`"data":{"name":"orders","config":{"segment.ms":"1"},"extended":true}}`
	data, err := EncodeEntry(Entry{time.Unix(0, 0),
		Extend(CreateTopic{Name: "orders", Config: map[string]string{"segment.ms": "1"}})})
	if err != nil || string(data) != want {
		t.Fatalf("got %s, %v", data, err)
	}
	if _, err := DecodeEntry(data); err != nil {
		t.Error(err)
	}
}

func TestExtendedDefaultsAreAccepted(t *testing.T) {
	if err := checkConfig(ExtendedDefaults(3), nil, true, 3); err != nil {
		t.Error(err)
	}
	if err := checkConfig(ExtendedDefaults(3), nil, true, 1); err == nil || !strings.Contains(err.Error(), keyMinInSync) {
		t.Errorf("a lower replication factor: %v", err)
	}
}
