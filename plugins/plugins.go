// Package plugins carries the ready-made plugins inside the wasmill binary. docs/ready-made.md has what they do and how they
// are configured; they are written in Rust, each in the directory of its name, and build.sh builds them.
package plugins

import (
	"embed"
	"errors"
	"fmt"
	"slices"
	"strings"
)

//go:embed */*.wasm
var modules embed.FS

// ErrUnknown means that no ready-made plugin has that name; All lists those there are.
var ErrUnknown = errors.New("no such plugin")

// Plugin is a module that is deployed without writing code.
type Plugin struct {
	Name    string `json:"name"`
	Summary string `json:"summary"`
	Example string `json:"example"` // a configuration
}

// all has those first that most people want.
var all = []Plugin{
	{"redact", "removes, masks or hashes fields of JSON values", `{"mask":["card"],"remove":["user.password"]}`},
	{"pii", "masks e-mail addresses, card and phone numbers, IP addresses", `{"detect":["email","card"]}`},
	{"filter", "keeps the records for which a condition holds", `{"keep":"value.size >= 1000 and key startsWith 'eu-'"}`},
	{"route", "sends records to topics by conditions", `{"routes":[{"when":"value.land == 'fr'","to":"orders-fr"}]}`},
	{"cel", "filters and routes records by CEL expressions", `{"keep":"value.items.exists(i, i.qty > 10)"}`},
	{"validate", "rejects values that do not match a JSON Schema", `{"schema":{"type":"object","required":["id"]}}`},
	{"compute", "sets fields, the key, headers and the timestamp from expressions", `{"set":{"total":"value.price * value.quantity"}}`},
	{"project", "picks, renames and flattens fields of JSON values", `{"fields":{"id":"id","mail":"user.mail"}}`},
	{"rename", "renames fields of JSON values and keeps the rest", `{"fields":{"user.mail":"email"}}`},
	{"cast", "converts fields to strings, numbers or booleans", `{"fields":{"id":"string","price":"number"}}`},
	{"split", "makes one record of each array element or line", `{"field":"lines"}`},
	{"rekey", "sets the key from fields of the value", `{"fields":["user.id"]}`},
	{"lookup", "joins or filters records by a compacted topic", `{"table":"customers","key":"value.customer_id","into":"customer"}`},
	{"join", "pairs the records of two inputs within an interval (derivations only)", `{"type":"left","within":"30m"}`},
	{"enrich", "adds a field or a header from a fixed table", `{"by":"value.land","table":{"fr":"Europe"},"field":"region"}`},
	{"sample", "keeps a percentage of the records", `{"percent":10}`},
	{"dedupe", "drops records with duplicate keys within a batch", `{"keep":"last"}`},
	{"unique", "drops repeated records across batches (derivations only)", `{"by":"value.id","within":"24h"}`},
	{"aggregate", "counts and sums per key and window (derivations only)", `{"size":"1m","fields":["amount"]}`},
	{"convert", "converts between JSON and CSV", `{"to":"csv","columns":["id","user.mail"]}`},
	{"unwrap", "takes rows out of Debezium and Kafka Connect envelopes", `{"deletes":"tombstone"}`},
	{"pass", "changes nothing, for a stage that only converts schemas", `{}`},
}

// All lists the plugins.
func All() []Plugin { return slices.Clone(all) }

// Names lists the names of All.
func Names() []string {
	names := make([]string, len(all))
	for i, p := range all {
		names[i] = p.Name
	}
	return names
}

// Module returns the WebAssembly of a plugin.
func Module(name string) ([]byte, error) {
	if !slices.Contains(Names(), name) {
		return nil, fmt.Errorf("%q: %w; there are %s", name, ErrUnknown, strings.Join(Names(), ", "))
	}
	return modules.ReadFile(name + "/" + name + ".wasm")
}
