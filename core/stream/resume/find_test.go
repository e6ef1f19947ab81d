package resume

import (
	"errors"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/wasm/abi"
)

// stagesOf parses module names. A suffix changes the stage: ' its configuration, + its version, ~ its decoding,
// ? its on_error to skip, and ! its dead-letter topic.
func stagesOf(names string) (stages []metadata.Stage) {
	for name := range strings.FieldsSeq(names) {
		s := metadata.Stage{Module: strings.TrimRight(name, "'+~?!"), Version: 1}
		switch name[len(name)-1] {
		case '\'':
			s.Config = []byte(`{"a":1}`)
		case '+':
			s.Version++
		case '~':
			s.Decode = true
		case '?':
			s.OnError = abi.OnErrorSkip
		case '!':
			s.OnError, s.DeadLetterTopic = abi.OnErrorDeadLetter, "dead"
		}
		stages = append(stages, s)
	}
	return stages
}

func TestFind(t *testing.T) {
	const refused = -1
	letter := Letter{Stage: 2, Module: "check@1", Passed: string(Headers(abi.PlaceWrite, "", 0, stagesOf("map hash"))[0].Value)}
	for now, want := range map[string][2]int{ // in the letter's own pipeline, and in another topic's
		"map hash check mask": {2, 2},
		"map hash! check'":    {2, 2},
		"map hash mask check": {2, 2},
		"map hash":            {2, 2},
		"":                    {0, 0},
		"hash check mask":     {1, 1},
		"check mask":          {0, 0},
		"map":                 {1, 1},
		"mask":                {refused, 0},
		"map digest check":    {refused, 1},
		"mask map hash check": {refused, refused},
		"map mask hash check": {refused, refused},
		"hash map check":      {refused, refused},
		"map check hash":      {refused, refused},
		"map hash' check":     {refused, refused},
		"map hash+ check":     {refused, refused},
		"map hash~ check":     {refused, refused},
		"map hash? check":     {refused, refused},
	} {
		for i, own := range []bool{true, false} {
			got, err := Find(letter, stagesOf(now), own)
			if errors.Is(err, ErrChanged) {
				got = refused
			}
			if got != want[i] {
				t.Errorf("%q, own %v: stage %d, %v; want %d", now, own, got, err, want[i])
			}
		}
	}
	for _, l := range []Letter{{Stage: 1}, {Stage: -1}, {Stage: 3, Passed: letter.Passed}} {
		if _, err := Find(l, stagesOf("map hash check"), true); !errors.Is(err, ErrUnrecorded) {
			t.Errorf("%+v: %v", l, err)
		}
	}
}

// Stored dead letters hold these values, so they must not change.
func TestHeaders(t *testing.T) {
	h := Headers(abi.PlaceDerivation, "clean", 0, stagesOf("map hash'"))
	if len(h) != 2 || string(h[0].Value) != "clean" || string(h[1].Value) != "map:86f570edf0978eb7,hash:79b8fcf5519d9869" {
		t.Errorf("%s", h)
	}
}
