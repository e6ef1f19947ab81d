package admin_test

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/raftstore/vfs"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// interruptedReads runs two functions around the next opening of a module's file.
type interruptedReads struct {
	vfs.FS
	next *atomic.Pointer[[2]func()]
}

func (r interruptedReads) OpenReadOnly(name string) (vfs.File, error) {
	if strings.HasSuffix(name, ".wasm") {
		if around := r.next.Swap(nil); around != nil {
			around[0]()
			defer around[1]()
		}
	}
	return r.FS.OpenReadOnly(name)
}

func TestAModuleThatIsDeletedDuringACheckIsUnknown(t *testing.T) {
	t.Parallel()
	for _, pushedAgain := range []bool{false, true} {
		disk := interruptedReads{vfs.OS(), new(atomic.Pointer[[2]func()])}
		o := broker.Options{DataDir: t.TempDir(), FS: disk}
		b := brokertest.OpenWith(t, o)
		check := func(err error) {
			if err != nil {
				t.Error(err)
			}
		}
		push := func() {
			_, _, err := b.PutModule(t.Context(), "race", wasmtest.Commands(0))
			check(err)
		}
		_, err := b.CreateTopic(t.Context(), api.TopicSpec{Name: "t"})
		check(err)
		push()
		brokertest.CloseBroker(t, b)
		b = brokertest.OpenWith(t, o) // it has not read the module yet

		disk.next.Store(&[2]func(){func() { check(b.DeleteModule(t.Context(), "race", 0)) }, func() {
			if pushedAgain {
				push()
			}
		}})
		_, _, err = b.SetPipeline(t.Context(), "t", api.PipelineSpec{Stages: []api.Stage{{Module: "race"}}}, nil)
		if disk.next.Load() != nil || !errcode.Is(err, errcode.UnknownModule) {
			t.Errorf("pushed again %v: got %v, want UNKNOWN_MODULE", pushedAgain, err)
		}
	}
}
