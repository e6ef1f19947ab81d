package derive

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/account"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

func TestLookupsAreStoredWithTheAccount(t *testing.T) {
	agree := metadata.AgreeVersion{Version: metadata.DefaultsVersion}
	image, _, err := metadata.Apply(metadata.NewImage(), metadata.Entry{At: time.Now(), Command: agree})
	if err != nil {
		t.Fatal(err)
	}
	var result pipeline.Result
	result.Pass(make([]record.Record, 3))
	result.Lookups = []pipeline.Lookups{{Stage: 2, Module: "lookup@1", Found: 1, Missed: 2, ExpectsRows: true}}
	var tally account.Tally
	tally.AddResult(&result, 0, 3)
	var written, read outcomeCounts
	d := &metadata.Derivation{Version: 4}
	written.add(tally, d, loss{})
	if plan, err := read.restore(written.prefix(image) + "plan"); plan != "plan" || err != nil {
		t.Fatalf("the plan is %q: %v", plan, err)
	}
	if got := read.part(d, time.Now()).Account; got.Lookups == nil || !reflect.DeepEqual(got, tally.Account()) {
		t.Errorf("the account is %+v, want %+v", got, tally.Account())
	}
	if got := read.part(&metadata.Derivation{Version: 5}, time.Now()).Account; got.Lookups != nil || got.Records != 3 {
		t.Errorf("the next version has the account %+v", got)
	}
}

func TestWaitingForATableIsNoFailure(t *testing.T) {
	for state, waits := range map[api.TableState]bool{
		api.TableLoading: true, api.TableReady: true, api.TableStale: false, api.TableFailed: false, api.TableOverQuota: false,
	} {
		cause := errcode.New(errcode.TableUnavailable, "unavailable").With("state", string(state))
		if err := fmt.Errorf("derive: %w", &pipeline.AbortError{Err: cause}); awaitsTable(err) != waits {
			t.Errorf("%s: waits is not %v", state, waits)
		}
	}
}
