package transform

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"log/slog"
	"os"
	"testing"

	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// loadGuest compiles a pipeline of one guest of the C SDK.
func loadGuest(b *testing.B, name, config string) *Pipeline {
	b.Helper()
	wasm, err := os.ReadFile("../../../sdk/c/examples/" + name + "/" + name + ".wasm")
	if err != nil {
		b.Fatal(err)
	}
	e, err := engine.New(engine.Options{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		b.Fatal(err)
	}
	sum := sha256.Sum256(wasm)
	hash := hex.EncodeToString(sum[:])
	run, err := pipeline.Compile(b.Context(), e, modules{hash: wasm}, pipeline.Spec{
		Name: name, Place: abi.PlaceWrite, Stages: []pipeline.StageSpec{{Module: name, Hash: hash, Config: []byte(config)}},
	})
	if err != nil {
		b.Fatal(err)
	}
	p := newPipeline(1, run, nil)
	b.Cleanup(func() {
		p.Release()
		if err := e.Close(context.Background()); err != nil {
			b.Error(err)
		}
	})
	return p
}

// BenchmarkRewrite takes batches of 64 KiB, as they came and were checked, through a write pipeline: every second record
// is an error and has a card number.
func BenchmarkRewrite(b *testing.B) {
	for _, guest := range []struct{ name, config string }{
		{"router", `{"prefix":"x"}`}, {"filter", `{"contains":"\"level\":\"error\""}`}, {"transform", `{}`},
	} {
		p := loadGuest(b, guest.name, guest.config)
		for _, size := range []int{100, 1 << 10} {
			b.Run(fmt.Sprintf("%s-%d", guest.name, size), func(b *testing.B) {
				benchmarkRewrite(b, p, size)
			})
		}
	}
}

func benchmarkRewrite(b *testing.B, p *Pipeline, size int) {
	var build record.Builder
	for i := 0; build.Bytes() < 64<<10; i++ {
		tail := `","card":"none","level":"info_"}`
		if i%2 == 0 {
			tail = `","card":"4000123412341234","level":"error"}`
		}
		value := append([]byte(`{"message":"`), bytes.Repeat([]byte("noise"), size)...)
		value = append(value[:size-len(tail)], tail...)
		build.Append(record.Record{Timestamp: 1_700_000_000_000 + int64(i/9), Key: fmt.Appendf(nil, "key-%04d", i), Value: value})
	}
	data, err := build.Build(nil)
	if err != nil {
		b.Fatal(err)
	}
	budget := record.NewBudget(admission.Default().Unpack)
	var unpacked record.Unpacked
	w := NewRewriter(budget)
	b.ReportAllocs()
	for b.Loop() {
		if err := unpacked.Add(b.Context(), budget, data, record.DefaultLimits()); err != nil {
			b.Fatal(err)
		}
		unit := Unit{Pipeline: p, Topic: topicOf("orders", 1), Batches: []Batch{{Data: data, Decoded: unpacked.Batch(0)}}, Topics: fakeTopics{}}
		r, err := w.Rewrite(b.Context(), unit)
		if err != nil {
			b.Fatal(err)
		}
		r.Release()
		unpacked.Release()
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*build.Len()), "ns/record")
}
