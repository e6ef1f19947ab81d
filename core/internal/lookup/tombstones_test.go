package lookup

import (
	"context"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
)

func TestAFormerTableKeepsTombstonesThatHideRows(t *testing.T) {
	simulate(t, func(f *fixture) {
		image := f.manager.Image()
		for _, c := range []metadata.Command{
			metadata.AgreeVersion{Version: metadata.FlowVersion},
			metadata.AddModule{Name: "m", SHA256: strings.Repeat("a", 64), Size: 1, ABI: "wasmill-v1"},
			metadata.PutView{Name: "v", Topic: "t", Stages: []metadata.Stage{{Module: "m", Tables: []string{"t"}}}},
			metadata.DeleteView{Name: "v"},
		} {
			var err error
			image, _, err = metadata.Apply(image, metadata.Entry{Command: c})
			f.must(err)
		}
		o := f.manager.Options
		o.Image = func() *metadata.Image { return image }
		m := NewManager(o)
		defer m.Close()
		ctx, stop := context.WithCancel(context.Background())
		defer stop()
		f.put(0, `{"id": 1}`, "row")
		f.put(0, `{"id":1}`, "")
		go m.Run(ctx)
		time.Sleep(2 * keepIdle)
		synctest.Wait()
		if age := m.TombstoneAge("t"); age != math.MaxInt64 || m.find("t") != nil {
			f.tb.Errorf("tombstones are kept for %v, and the copy is %v", age, m.find("t"))
		}
		f.put(0, `{"id": 1}`, "")
		time.Sleep(minInspectionInterval)
		synctest.Wait()
		if age := m.TombstoneAge("t"); age > minInspectionInterval || m.find("t") != nil {
			f.tb.Errorf("harmless tombstones are kept for %v, and the copy is %v", age, m.find("t"))
		}
	})
}
