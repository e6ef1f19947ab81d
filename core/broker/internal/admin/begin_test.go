package admin_test

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// partlyFaulty applies a hook only to the files of one directory. A hook that waits stops all files of its vfs.Faulty.
type partlyFaulty struct {
	vfs.FS
	dir    string
	faulty *vfs.Faulty
}

func (p partlyFaulty) of(name string) vfs.FS {
	if strings.Contains(name, p.dir) {
		return p.faulty
	}
	return p.FS
}

func (p partlyFaulty) Create(name string) (vfs.File, error) { return p.of(name).Create(name) }
func (p partlyFaulty) Open(name string) (vfs.File, error)   { return p.of(name).Open(name) }

// TestPutDerivationWaitsForItsBeginning: PUT of a derivation from the latest record is not answered before it is saved
// where each partition begins. It can be repeated to wait for that.
func TestPutDerivationWaitsForItsBeginning(t *testing.T) {
	var hold atomic.Bool
	held := make(chan struct{})
	release := sync.OnceFunc(func() { close(held) })
	defer release()
	faulty := vfs.NewFaulty(vfs.OS(), func(op vfs.Op) error {
		if hold.Load() && op.Kind == vfs.OpWrite {
			<-held
		}
		return nil
	})
	b := brokertest.OpenWith(t, broker.Options{DataDir: t.TempDir(), FS: partlyFaulty{vfs.OS(), "/source.1/1/", faulty}})
	brokertest.MakeTopic(t, b, "source", 2)
	brokertest.MakeTopic(t, b, "derived", 1)
	brokertest.Produce(t, b, "source", 1, "k before")
	d := api.DerivationSpec{Topic: "source", Output: "derived", StartFrom: api.StartLatest, Stages: []api.Stage{brokertest.Commands(t, b)}}
	hold.Store(true)
	// However slow the machine is: no answer within a time is what it must come to.
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	_, _, err := b.PutDerivation(ctx, "d", d, nil)
	brokertest.WantError(t, err, errcode.RequestTimedOut)
	hold.Store(false)
	release()
	if _, _, err := b.PutDerivation(t.Context(), "d", d, nil); err != nil {
		t.Fatal(err)
	}
	brokertest.Produce(t, b, "source", 1, "k after")
	brokertest.WantValues(t, brokertest.ReadN(t, b, "derived", 0, 1), "k after")
}
