package admin_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// TestUnusedModuleOutlastsItsBroker: a new broker fetches a module that no pipeline uses, and the removal of the broker with
// the only copy does not lose it, whichever broker is asked for the removal.
func TestUnusedModuleOutlastsItsBroker(t *testing.T) {
	t.Parallel()
	for asked := range 2 {
		first := brokertest.StartMember(t, nil)
		m, _, err := first.PutModule(t.Context(), "spare", wasmtest.Commands(0))
		if err != nil {
			t.Fatal(err)
		}
		second, o := brokertest.MemberAt(t, first)
		replicatest.Await(t, "the new broker has a copy to lose", func() bool {
			return os.Remove(filepath.Join(o.DataDir, "modules", m.SHA256+".wasm")) == nil
		})
		if err := []*brokertest.Broker{first, second}[asked].RemoveBroker(t.Context(), "1"); err != nil {
			t.Fatal(err)
		}
		brokertest.CloseBroker(t, first)
		if _, err := second.ModuleBytes(t.Context(), "spare", 1); err != nil {
			t.Error(err)
		}
	}
}
