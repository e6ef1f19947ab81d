package log

import (
	"fmt"
	"path"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

var offsetMark = regexp.MustCompile(`<offset (\d+)>`)

// lowestMark returns the lowest offset whose record is in a file of the directories, or -1.
func lowestMark(rt *rapid.T, fsys vfs.FS, dirs ...string) int64 {
	lowest := int64(-1)
	for _, dir := range dirs {
		entries, err := fsys.ReadDir(dir)
		if err != nil {
			rt.Fatal(err)
		}
		for _, e := range entries {
			content, err := vfs.ReadFile(fsys, path.Join(dir, e.Name()))
			if err != nil {
				rt.Fatal(err)
			}
			for _, m := range offsetMark.FindAllSubmatch(content, -1) {
				if offset, _ := strconv.ParseInt(string(m[1]), 10, 64); lowest < 0 || offset < lowest {
					lowest = offset
				}
			}
		}
	}
	return lowest
}

// Whatever was written, purged, recycled and reopened, erasure leaves exactly the records from the log start offset on.
func TestErasureAgreesWithAModel(t *testing.T) {
	const recycleDir = "/recycle"
	rapid.Check(t, func(rt *rapid.T) {
		check := func(err error) {
			if err != nil {
				rt.Fatal(err)
			}
		}
		disk := vfs.NewMem()
		recycler, err := OpenRecycler(disk, recycleDir, 1<<20)
		check(err)
		k := &keyedLog{fs: disk, o: Options{SegmentBytes: 32 << 10, Recycler: recycler, inline: true}}
		k.open(t)
		defer func() { _ = k.Close() }()
		purge := func(before int64) {
			check(k.RollExpired(Retention{BeforeOffset: before}))
			_, err := k.Retain(Retention{BeforeOffset: before}, k.index)
			check(err)
		}
		erase := func(*rapid.T) {
			_, err := k.ErasePurged(compactAll(k.index))
			check(err)
			check(recycler.Expire())
			check(k.EraseLeftovers())
		}
		rt.Repeat(map[string]func(*rapid.T){
			"store": func(rt *rapid.T) {
				for range rapid.IntRange(1, 6).Draw(rt, "entries") {
					values := make([]string, rapid.IntRange(1, 4).Draw(rt, "records"))
					for i := range values {
						values[i] = fmt.Sprintf("key=<offset %d>%s", k.EndOffset()+int64(i), strings.Repeat(".", 1500))
					}
					check(k.store(pairs(t, values...)))
				}
			},
			"purge":  func(rt *rapid.T) { purge(rapid.Int64Range(0, k.EndOffset()).Draw(rt, "before")) },
			"erase":  erase,
			"reopen": func(*rapid.T) { k.reopen(t) },
		})
		erase(rt)
		erase(rt)
		if _, found := k.Purged(); found {
			rt.Fatal("the first segment still counts as purged")
		}
		start := k.StartOffset()
		if lowest := lowestMark(rt, disk, crashDir, recycleDir); lowest != start && (lowest != -1 || start != k.EndOffset()) {
			rt.Fatalf("the files have records from offset %d on, and the log starts at %d", lowest, start)
		}
		k.reopen(t)
		var got, want []string
		for _, r := range k.all(t) {
			got = append(got, fmt.Sprint(r.Offset, text(r.Record)))
		}
		for _, r := range k.written[start:] {
			want = append(want, fmt.Sprint(r.Offset, text(r.Record)))
		}
		if !reflect.DeepEqual(got, want) {
			rt.Fatalf("the log has %d records, want the %d that were written from offset %d on", len(got), len(want), start)
		}
	})
}
