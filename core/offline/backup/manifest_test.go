package backup

import (
	"errors"
	"flag"
	"os"
	"reflect"
	"testing"
	"time"
)

var update = flag.Bool("update", false, "rewrite the golden files")

func exampleManifest() *Manifest {
	blob := func(text string) Blob { return blobOf([]byte(text)) }
	return &Manifest{
		ID: "20260301T020000.000Z-M2XVQOTK", ClusterID: "M2XVQOTKAAAA", CreatedBy: "v1.0.0",
		TakenAt: time.Date(2026, 3, 1, 2, 0, 0, 0, time.UTC), Metadata: blob("metadata"), Modules: []Blob{blob("module")},
		Partitions: []Partition{{
			Topic: "orders", TopicID: 1, Number: 2, StartOffset: 3, CompactedEnd: 10, EndOffset: 30, Term: 4, State: blob("state"),
			Chunks: []Chunk{{blob("a"), 3, 8, 1, 100}, {blob("b"), 10, 20, 2, 200}, {chunkBlobOf([]byte("c")), 20, 30, 4, 300}},
		}},
	}
}

func TestManifestGolden(t *testing.T) {
	const file = "testdata/manifest-v1.json"
	encoded := must(exampleManifest().encode())(t)
	if *update {
		must(0, os.WriteFile(file, encoded, 0o600))(t)
	}
	golden := must(os.ReadFile(file))(t)
	if string(encoded) != string(golden) || !reflect.DeepEqual(must(decodeManifest(golden))(t), exampleManifest()) {
		t.Errorf("the format has changed:\n%s", encoded)
	}
}

func TestManifestWithHoleIsRefused(t *testing.T) {
	for name, change := range map[string]func(*Partition){
		"first chunk":  func(p *Partition) { p.Chunks[0].From++ },
		"middle chunk": func(p *Partition) { p.Chunks = append(p.Chunks[:1], p.Chunks[2]) },
		"last chunk":   func(p *Partition) { p.Chunks = p.Chunks[:2] },
		"path":         func(p *Partition) { p.State.SHA256 = "../../secret" },
		"both sums":    func(p *Partition) { p.State.BLAKE3 = p.State.SHA256 },
		"no sum":       func(p *Partition) { p.State.SHA256 = "" },
		"size":         func(p *Partition) { p.State.Size = 1 << 40 },
	} {
		m := exampleManifest()
		change(&m.Partitions[0])
		if _, err := decodeManifest(must(m.encode())(t)); !errors.Is(err, ErrDamaged) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func FuzzManifest(f *testing.F) {
	stored, _ := exampleManifest().encode()
	e, _ := decodeEnvelope(stored)
	f.Add(stored)
	f.Add([]byte(e.Backup))
	f.Fuzz(func(t *testing.T, data []byte) {
		summed := `{"format":1,"sha256":"` + blobOf(data).SHA256 + `","backup":` + string(data) + "}"
		for _, data := range [][]byte{data, []byte(summed)} {
			m, err := decodeManifest(data)
			if err != nil && !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrNewer) {
				t.Fatal(err)
			}
			if err != nil {
				continue
			}
			for b := range m.blobs() {
				if len(b.name()) != len("chunks/0/")+64 {
					t.Fatalf("blob %+v", b)
				}
			}
		}
	})
}
