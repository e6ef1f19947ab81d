package iceberg

import (
	"slices"
	"testing"

	icebergo "github.com/apache/iceberg-go"
)

func TestMergesBoundTheManifestListAndTheRewrites(t *testing.T) {
	const commits, entryBytes = 5000, 150
	manifest := func(name string, spec, files int32) icebergo.ManifestFile {
		return icebergo.NewManifestFile(2, "/"+name, int64(files)*entryBytes, spec, 1).ExistingFiles(files).Build()
	}
	kept := []icebergo.ManifestFile{manifest("3f2b8c1e-7d44-4b0a-9c55-0e6f1a2b3c4d-m0.avro", 0, 1), manifest(newManifestName(), 1, 1)}
	list, longest, rewritten := slices.Clone(kept), 0, int32(0)
	for range commits {
		if due := dueForMerge(list, 0); due != nil {
			var files int32
			for _, m := range due {
				files += m.ExistingDataFiles()
			}
			list = slices.DeleteFunc(list, func(m icebergo.ManifestFile) bool { return slices.Contains(due, m) })
			list, rewritten = append(list, manifest(newManifestName(), 0, files)), rewritten+files
		}
		list = append(list, manifest(newManifestName(), 0, 1))
		longest = max(longest, len(list))
	}
	if longest > 50 || rewritten > 3*commits {
		t.Errorf("the list had %d manifests, and %d entries were rewritten", longest, rewritten)
	}
	if !slices.Equal(list[:2], kept) {
		t.Error("a manifest of another writer or partitioning was merged")
	}
}
