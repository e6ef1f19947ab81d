package tiered

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strconv"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/tests/harness"
)

// The first kill interrupts an upload of several parts. The others follow an upload, before or after its commit.
func TestKillDuringUploads(t *testing.T) {
	slow(t)
	store := harness.NewStore(t)
	b := start(t, store, harness.Options{Args: []string{"--tier-upload-rate", "2MiB"}})
	b.createTopic("segment.bytes", fmt.Sprint(4<<20), "remote.log.copy.disable", "true")
	end := int64(32 * perMiB)
	b.write(0, end)
	b.alter("remote.log.copy.disable", "false") // one object takes all sealed segments
	harness.Eventually(t, patience, func(context.Context) error {
		if len(store.Orphans()) == 0 {
			return errors.New("no upload is in progress")
		}
		return nil
	})
	b.Kill(t)
	b = start(t, store, harness.Options{Data: b.Data})
	for range 4 {
		b.awaitRemote(end)
		before := lastObject(t, store)
		b.write(end, end+batchRecords)
		end += batchRecords
		harness.Eventually(t, patience, func(context.Context) error {
			if lastObject(t, store) == before {
				return errors.New("nothing was uploaded")
			}
			return nil
		})
		b.Kill(t)
		b = start(t, store, harness.Options{Data: b.Data})
	}
	b.awaitRemote(end)
	awaitNoOrphans(t, store)
	b.expect(0, end)

	// A purge within an object replaces the object, also if the broker is killed first.
	const purged = 20*perMiB + 5
	must(b.client.DeleteRecords(deadline(t), topic, 0, fmt.Sprint(purged)))(t)
	b.Kill(t)
	b = start(t, store, harness.Options{Data: b.Data})
	harness.Eventually(t, patience, func(context.Context) error {
		for name := range store.Objects() {
			if from, ok := firstOffset(t, name); ok && from < purged {
				return fmt.Errorf("%s has purged records", name)
			}
		}
		return nil
	})
	b.expect(purged, end)
	b.deleteTopic(store, nil)
}

// firstOffset parses the name of an object. ok is false for one without records.
func firstOffset(t *testing.T, name string) (_ int64, ok bool) {
	t.Helper()
	text, _, ok := strings.Cut(path.Base(name), "-")
	if !ok {
		return 0, false
	}
	return must(strconv.ParseInt(text, 10, 64))(t), true
}

// lastObject returns the greatest first offset of an object.
func lastObject(t *testing.T, store *harness.Store) (last int64) {
	t.Helper()
	for name := range store.Objects() {
		if from, ok := firstOffset(t, name); ok {
			last = max(last, from)
		}
	}
	return last
}
