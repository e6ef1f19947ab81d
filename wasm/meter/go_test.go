//go:build !race

package meter

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/wasm/validate"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func buildGo(t testing.TB, dir string) []byte {
	t.Helper()
	file := filepath.Join(t.TempDir(), "guest.wasm")
	cmd := exec.CommandContext(t.Context(), "go", "build", "-buildmode=c-shared", "-trimpath", "-ldflags=-s -w", "-o", file, ".")
	cmd.Dir, cmd.Env = filepath.Join("..", "..", dir), append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm")
	if said, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build: %v\n%s", err, said)
	}
	wasm, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return wasm
}

// TestGoGuestsRunAlike compares the plugins in Go and the examples of the Go SDK.
func TestGoGuestsRunAlike(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	for dir, config := range map[string]string{
		"plugins/filter-field":   `{"field":"section","equals":"games"}`,
		"sdk/go/examples/filter": `{"prefix":"key-1"}`,
		"sdk/go/examples/redact": `{"field":"maintainer","with":"*"}`,
		"sdk/go/examples/router": `{"prefix":"to-"}`,
	} {
		t.Run(filepath.Base(dir), func(t *testing.T) { alike(t, buildGo(t, dir), config) })
	}
}

// BenchmarkFuel takes batches through each of the examples in Go and some of the ready-made plugins, in turns with and
// without fuel, and reports how much more time the metered one takes.
func BenchmarkFuel(b *testing.B) {
	for _, g := range []struct{ name, file, config string }{
		{"go/filter", "", `{"prefix":"key-1"}`},
		{"go/redact", "", `{"field":"maintainer","with":"*"}`},
		{"go/router", "", `{"prefix":"to-"}`},
		{"filter-key", "filter", `{"keep":"key startsWith 'key-1'"}`},
		{"filter", "filter", `{"keep":"value.section == 'games'"}`},
		{"redact", "redact", `{"mask":["maintainer"]}`},
		{"pii", "pii", `{}`},
		{"project", "project", `{"fields":{"name":"name"}}`},
	} {
		var wasm []byte
		var err error
		if g.file == "" {
			wasm = buildGo(b, "sdk/go/examples/"+strings.TrimPrefix(g.name, "go/"))
		} else if wasm, err = os.ReadFile("../../plugins/" + g.file + "/" + g.file + ".wasm"); err != nil {
			b.Fatal(err)
		}
		for _, size := range []int{100, 1000} {
			b.Run(fmt.Sprintf("%s-%d", g.name, size), func(b *testing.B) { benchmarkFuel(b, wasm, g.config, size) })
		}
	}
}

func benchmarkFuel(b *testing.B, wasm []byte, config string, size int) {
	const value = `{"name":"x","section":"games","size":10,"maintainer":"Joe <joe@x.org>","text":"`
	in := batch(100, func(int) string { return value + strings.Repeat("lorem ipsum ", size)[:size-len(value)-2] + `"}` })
	guests := [2]*transform{startTransform(b, wasm, config), startTransform(b, rewritten(b, wasm), config)}
	fastest := [2]time.Duration{time.Hour, time.Hour}
	for b.Loop() {
		for i, g := range guests {
			start := time.Now()
			for range 100 { // so that each finds its own code and data in the caches
				g.run(b, in)
			}
			fastest[i] = min(fastest[i], time.Since(start))
		}
	}
	b.ReportMetric(100*(fastest[1].Seconds()/fastest[0].Seconds()-1), "%more")
	b.ReportMetric(fastest[0].Seconds()*1e5, "ns/record")
}

// BenchmarkAgainstGo takes batches of 100 records of 1 KB through metered guests that look for a byte in each value, in turns
// with a loop in Go that does: one that looks at a byte at a time, as the loop does, and one by SIMD.
func BenchmarkAgainstGo(b *testing.B) {
	in := batch(100, func(int) string { return strings.Repeat("lorem ipsum dolor ", 56) })
	byBlocks, err := os.ReadFile("../../sdk/c/examples/filter/filter.wasm")
	if err != nil {
		b.Fatal(err)
	}
	for name, wasm := range map[string][]byte{"bytes": wasmtest.FilterValue(), "simd": byBlocks} {
		b.Run(name, func(b *testing.B) {
			g := startTransform(b, rewritten(b, wasm), `{"contains":"\u0001"}`)
			guest, native := time.Hour, time.Hour
			found := 0
			for b.Loop() {
				start := time.Now()
				for range 100 {
					g.run(b, in)
				}
				middle := time.Now()
				for range 100 {
					for i := range in.Records {
						for _, c := range in.Records[i].Value {
							if c == 1 {
								found++
								break
							}
						}
					}
				}
				guest, native = min(guest, middle.Sub(start)), min(native, time.Since(middle))
			}
			if found > 0 {
				b.Fatal("no value has the byte")
			}
			b.ReportMetric(guest.Seconds()/native.Seconds(), "x-go")
			b.ReportMetric(native.Seconds()*1e5, "ns/record-go")
		})
	}
}

// BenchmarkUpload is what an upload costs before it is compiled.
func BenchmarkUpload(b *testing.B) {
	wasm := buildGo(b, "sdk/go/examples/redact")
	b.Run("validate", func(b *testing.B) {
		b.SetBytes(int64(len(wasm)))
		for b.Loop() {
			if _, _, err := validate.Check(wasm, validate.Limits{}); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("validate and rewrite", func(b *testing.B) {
		b.SetBytes(int64(len(wasm)))
		for b.Loop() {
			rewritten(b, wasm)
		}
	})
}
