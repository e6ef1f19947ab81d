package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/wasmill/wasmill/plugins"
	"github.com/wasmill/wasmill/sdk"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/wasm/javascript"
	"github.com/wasmill/wasmill/wasm/python"
)

// totalJobs run the example "total" of each SDK, which masks the customer's address and adds the sum of the items.
func totalJobs() (all []job) {
	for _, language := range []string{"go", "rust", "javascript"} {
		name := "total-" + language
		all = append(all,
			job{name: name, what: "a user's own transform of JSON in " + language + ", 4 partitions", partitions: 4, logic: totalling(name, nil)},
			job{name: name + "-avro", what: name + ", with Avro records", partitions: 4, logic: totalling(name, avroPurchases)})
	}
	l := totalling("total-python", nil)
	l.python = true
	return append(all, job{name: "total-python", what: "a user's own transform of JSON in python, 4 partitions", partitions: 4, logic: l})
}

// totalling takes a nil schema for JSON.
func totalling(module string, schema *eventSchema) logic {
	l := relaying
	l.streams, l.encoding, l.schema, l.result = "total", jsonPurchase, schema, cleaning.result
	l.stages = func([]string) []client.Stage { return []client.Stage{{Module: module, Decode: schema != nil}} }
	if schema != nil {
		l.streams, l.encoding = "total-avro", schema.encoding
		l.result = func(dst []byte, n int, s *shape) []byte { return schema.appendEvent(dst, n, s.redacted) }
	}
	return l
}

// purchase is an order with one to three priced items.
type purchase struct {
	email  string
	items  []item
	prices []float64
	total  float64
}

func purchaseOf(o order, layout *rand.Rand) purchase {
	p, cents := purchase{email: o.email}, 0
	for i := range 1 + layout.IntN(3) {
		it, price := o.items[i%len(o.items)], 50+layout.IntN(20_000)
		p.items, p.prices, cents = append(p.items, it), append(p.prices, float64(price)/100), cents+price*it.qty
	}
	if o.isResult {
		p.email, p.total = "***", float64(cents)/100
	}
	return p
}

func jsonPurchase(o order, layout *rand.Rand) []byte {
	p := purchaseOf(o, layout)
	items := make([]string, len(p.items))
	for i, it := range p.items {
		items[i] = fmt.Sprintf(`{"sku":%q,"price":%v,"quantity":%d}`, it.sku, p.prices[i], it.qty)
	}
	b := fmt.Appendf(nil, `,"at":%d,"type":%q,"customer":{"name":%q,"email":%q},"items":[%s],"session":%q`,
		o.at, o.kind, o.name, p.email, strings.Join(items, ","), o.session)
	if o.isResult {
		b = fmt.Appendf(b, `,"total":%v`, p.total)
	}
	return append(b, '}')
}

const purchaseAvro = `{"type":"record","name":"Purchase","fields":[` +
	`{"name":"id","type":"long"},{"name":"at","type":"long"},{"name":"type","type":"string"},` +
	`{"name":"customer","type":{"type":"record","name":"Customer","fields":[` +
	`{"name":"name","type":"string"},{"name":"email","type":"string"}]}},` +
	`{"name":"items","type":{"type":"array","items":{"type":"record","name":"Item","fields":[` +
	`{"name":"sku","type":"string"},{"name":"price","type":"double"},{"name":"quantity","type":"int"}]}}},` +
	`{"name":"session","type":"string"},{"name":"total","type":"double"}]}`

func avroPurchase(o order, layout *rand.Rand) []byte {
	p := purchaseOf(o, layout)
	b := appendAvroStrings(binary.AppendVarint(nil, o.at), o.kind, o.name, p.email)
	b = binary.AppendVarint(b, int64(len(p.items)))
	for i, it := range p.items {
		b = binary.LittleEndian.AppendUint64(appendAvroStrings(b, it.sku), math.Float64bits(p.prices[i]))
		b = binary.AppendVarint(b, int64(it.qty))
	}
	return binary.LittleEndian.AppendUint64(appendAvroStrings(append(b, 0), o.session), math.Float64bits(p.total))
}

// moduleOf returns a built-in plugin, or the example of one of totalJobs from this tree.
func moduleOf(ctx context.Context, name string) ([]byte, error) {
	language, isExample := strings.CutPrefix(name, "total-")
	if !isExample {
		return plugins.Module(name)
	}
	goMod, err := exec.CommandContext(ctx, "go", "env", "GOMOD").Output()
	if err != nil {
		return nil, fmt.Errorf("find the examples: %w", err)
	}
	sdks := filepath.Join(filepath.Dir(string(goMod)), "sdk")
	switch language {
	case "go":
		return buildGo(ctx, filepath.Join(sdks, "go/examples/total"))
	case "rust":
		return os.ReadFile(filepath.Join(sdks, "rust/guests/total.wasm"))
	case "python":
		script, err := os.ReadFile(filepath.Join(sdks, "python/examples/total.py"))
		if err != nil {
			return nil, err
		}
		return python.Module("total.py", script, nil)
	}
	script, err := os.ReadFile(filepath.Join(sdks, "js/examples/total.js"))
	if err != nil {
		return nil, err
	}
	return javascript.Module("total.js", script)
}

func buildGo(ctx context.Context, source string) (_ []byte, err error) {
	dir, err := os.MkdirTemp("", "wasmill-guest-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	file := filepath.Join(dir, "guest.wasm")
	if err := sdk.BuildGo(ctx, source, file); err != nil {
		return nil, err
	}
	return os.ReadFile(file)
}
