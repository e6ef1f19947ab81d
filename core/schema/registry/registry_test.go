package registry

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/storage/statelog"
	"github.com/wasmill/wasmill/core/storage/statelog/statelogtest"
)

func register(subject, text string) *Request {
	return &Request{Op: Register, Subject: subject, Definition: schema.Definition{Text: text}}
}

func serve(t *testing.T, r *Registry, request *Request) *Answer {
	t.Helper()
	answer, err := r.Serve(t.Context(), request)
	if err != nil || answer.Refusal != nil {
		t.Fatalf("%+v: %v, %+v", request, err, answer)
	}
	return answer
}

// golden is the stored format. It may change only with a new agreed version.
var golden = []string{
	`last_id=2`,
	`level/="FULL"`,
	`mode/a/b="READONLY"`,
	`schema/1={"schema":"\"int\"","fingerprint":"c4d8efe6fd8dac80e9ef0e206cd0da198822c49d1f9b30d1a059e37f4ad81bb6"}`,
	`version/1/a/b={"id":1,"deleted":true,"registered_ms":TIME,"deleted_ms":TIME}`,
}

func TestStoredFormatAndFailover(t *testing.T) {
	log := new(statelogtest.Log)
	old := New(log.Elect())
	for _, request := range []*Request{
		register("a/b", ` "int" `), register("gone", `"long"`), {Op: DeleteVersion, Subject: "a/b", Version: Latest},
		{Op: DeleteSubject, Subject: "gone"}, {Op: DeleteSubject, Subject: "gone", Permanent: true},
		{Op: SetLevel, Setting: "full"}, {Op: SetMode, Subject: "a/b", Setting: "READONLY"},
	} {
		serve(t, old, request)
	}
	next := New(log.Elect())
	serve(t, next, &Request{Op: GetID, ID: 1})
	var stored []string
	millis := regexp.MustCompile(`\b\d{13}\b`)
	for _, r := range next.state.Load().records() {
		stored = append(stored, millis.ReplaceAllString(fmt.Sprintf("%s=%s", r.Key, r.Value), "TIME"))
	}
	if slices.Sort(stored); !slices.Equal(stored, golden) {
		t.Errorf("stored:\n%s", strings.Join(stored, "\n"))
	}
	if id := serve(t, next, register("new", `"string"`)).Versions[0].ID; id != 3 {
		t.Errorf("id %d follows the deleted id 2", id)
	}
	for _, request := range []*Request{{Op: GetID, ID: 3}, register("x", `"bytes"`), {Op: DeleteSubject, Subject: "new"}} {
		if answer, err := old.Serve(t.Context(), request); err == nil {
			t.Errorf("a former leader answers %s with %+v", request.Op, answer)
		}
	}
}

func TestRegistryIsBounded(t *testing.T) {
	r := New(new(statelogtest.Log).Elect())
	padding := strings.Repeat("x", schema.MaxTextBytes-100)
	for i := range maxBytes/schema.MaxTextBytes + 1 {
		answer, err := r.Serve(t.Context(), register(fmt.Sprint(i), fmt.Sprintf(`{"type":"int","pad":"%d%s"}`, i, padding)))
		if full := i == maxBytes/schema.MaxTextBytes; err != nil || (answer.Refusal != nil) != full {
			t.Fatalf("schema %d: %v, %v", i, err, answer.Refusal)
		}
	}
}

func FuzzRestore(f *testing.F) {
	for _, line := range golden {
		key, value, _ := strings.Cut(line, "=")
		f.Add([]byte(key), []byte(value))
	}
	f.Fuzz(func(t *testing.T, key, value []byte) {
		s, err := newState().with([]statelog.Record{{Key: key, Value: value}})
		if err != nil {
			return
		}
		if again, err := newState().with(s.records()); err != nil || !reflect.DeepEqual(again.subjects, s.subjects) {
			t.Errorf("%q=%q is not written as it was read: %v", key, value, err)
		}
	})
}

func TestIDsSkipWhatARecoveryMayHaveLost(t *testing.T) {
	log := new(statelogtest.Log)
	for i, step := range []struct{ recoveries, wantID int }{{0, 1}, {1, 100_002}, {1, 100_003}, {3, 300_004}, {3, 300_005}} {
		r := New(log.Elect())
		r.Recoveries = func() int { return step.recoveries }
		text := fmt.Sprintf(`{"type":"fixed","name":"f","size":%d}`, i+1)
		if id := serve(t, r, register(fmt.Sprint(i), text)).Versions[0].ID; id != step.wantID {
			t.Errorf("after %d recoveries the id is %d, want %d", step.recoveries, id, step.wantID)
		}
		shortened, err := newState().with(r.state.Load().records())
		if err != nil || shortened.recoveries != step.recoveries || shortened.lastID != step.wantID {
			t.Errorf("the shortened log gives %+v, %v", shortened, err)
		}
	}
}

func TestVersionsSkipWhatARecoveryMayHaveLost(t *testing.T) {
	log := new(statelogtest.Log)
	for i, step := range []struct {
		recoveries int
		subject    string
		imports    bool
		want       int
	}{
		{0, "a", false, 1}, {0, "b", false, 1},
		{1, "a", false, 1002}, {1, "a", false, 1003}, {1, "lost", false, 1001},
		{1, "b", true, 2}, {1, "b", false, 1003},
		{3, "a", false, 3004}, {3, "a", false, 3005},
	} {
		r := New(log.Elect())
		r.Recoveries = func() int { return step.recoveries }
		request := register(step.subject, fmt.Sprintf(`{"type":"record","name":"r","fields":[{"name":"f%d","type":"int","default":0}]}`, i))
		if step.imports {
			request.Import, request.ID, request.Version = true, 50, step.want
		}
		if got := serve(t, r, request).Versions[0].Version; got != step.want {
			t.Errorf("step %d gives version %d, want %d", i, got, step.want)
		}
	}
}
