package setups

import (
	"errors"
	"os"
	"slices"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// move starts a killed broker from a file copy of its directory, and lets the copy take over.
func (c *cluster) move(r *run, b *harness.Broker) *harness.Broker {
	original := b.Data
	b.Data = c.t.TempDir()
	if err := errors.Join(os.CopyFS(b.Data, os.DirFS(original)), os.RemoveAll(original)); err != nil {
		r.fail("copy the data directory", err)
	}
	moved := b.Restart(c.t)
	r.until("take over", func() error {
		if _, err := (client.Operations{Client: moved.Client(c.t)}).TakeOver(r.ctx, client.ReplaceOptions{Force: true}); err != nil {
			return errors.New(err.Error()) // it is refused until the original's claim has expired
		}
		return nil
	})
	return moved
}

// checkRestore backs up the cluster while other set-ups change it, and restores the source under another name.
func (r *run) checkRestore() {
	restored, location := *r.source, r.cluster.t.TempDir()
	restored.name, restored.log = r.source.name+"-restored", slices.Clone(r.source.log)
	for _, args := range [][]string{
		{"backup", "create", location},
		{"restore", location, "--topic", r.source.name, "--as", restored.name},
	} {
		r.until(args[0], func() error {
			starts := r.cluster.starts()
			result := harness.Run(r.cluster.t, nil, append(args, "--server", r.cluster.url)...)
			switch r.heard(result); {
			case result.Code == 0:
				return nil
			case starts == r.cluster.starts():
				return permanent{errors.New(result.Stderr)}
			}
			return errors.New(result.Stderr)
		})
	}
	if r.refresh(&restored); len(restored.fresh) > 0 {
		r.reporter(restored.name)(checkRecords, "the source does not have %s", asJSON(restored.fresh[0].message))
	}
}
