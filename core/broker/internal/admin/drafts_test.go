package admin_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func TestDraftsUseNoVersionsAndBoundedDiskSpace(t *testing.T) {
	dir := t.TempDir()
	s := newSandbox(t, brokertest.Start(t, broker.Options{DataDir: dir}), "in")
	variant := func(n byte) []byte { return append(wasmtest.Probe(), 0, 3, 1, 'n', n) } // with a custom section
	drafts := [][]byte{wasmtest.Probe()}                                                // its eviction must spare probe@1
	for n := range byte(api.MaxStages + 4) {
		drafts = append(drafts, variant(n))
	}
	for _, draft := range drafts {
		result, err := s.DryRun(t.Context(), "probe", 0, broker.DryRunRequest{Draft: draft, Records: recordtest.Values("p")})
		s.check(err)
		if result.Module != "probe@draft" || len(result.Verdicts) != 1 {
			t.Fatalf("%+v", result)
		}
	}
	cached, err := os.ReadDir(filepath.Join(dir, "wasm-cache"))
	s.check(err)
	if len(cached) != api.MaxStages+1 {
		t.Errorf("the compile cache has %d modules, want %d drafts and the stored module", len(cached), api.MaxStages)
	}
	if next := brokertest.Push(t, s.Broker, "probe", variant(0)); next.Version != 2 {
		t.Errorf("the next upload is %+v, want version 2", next)
	}
}
