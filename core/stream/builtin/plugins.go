package builtin

import (
	"fmt"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/plugins"
)

// registered has the plugins, in the order in which users see them.
var registered = []Plugin{
	{"redact", redact, "removes, masks or hashes fields of JSON values", `{"mask":["card"],"remove":["user.password"]}`},
	{"pii", pii, "masks e-mail addresses, card and phone numbers, IP addresses", `{"detect":["email","card"]}`},
	{"filter", filter, "keeps the records for which a condition holds", `{"keep":"value.size >= 1000 and key startsWith 'eu-'"}`},
	{"route", route, "sends records to topics by conditions", `{"routes":[{"when":"value.land == 'fr'","to":"orders-fr"}]}`},
	{"cel", cel, "filters and routes records by CEL expressions", `{"keep":"value.items.exists(i, i.qty > 10)"}`},
	{"validate", validate, "rejects values that do not match a JSON Schema", `{"schema":{"type":"object","required":["id"]}}`},
	{"compute", compute, "sets fields, the key, headers and the timestamp from expressions", `{"set":{"total":"value.price * value.quantity"}}`},
	{"project", project, "picks, renames and flattens fields of JSON values", `{"fields":{"id":"id","mail":"user.mail"}}`},
	{"rename", rename, "renames fields of JSON values and keeps the rest", `{"fields":{"user.mail":"email"}}`},
	{"cast", cast, "converts fields to strings, numbers or booleans", `{"fields":{"id":"string","price":"number"}}`},
	{"split", split, "makes one record of each array element or line", `{"field":"lines"}`},
	{"rekey", rekey, "sets the key from fields of the value", `{"fields":["user.id"]}`},
	{"lookup", lookup, "joins or filters records by a compacted topic", `{"table":"customers","key":"value.customer_id","into":"customer"}`},
	{"join", join, "pairs the records of two inputs within an interval (derivations only)", `{"type":"left","within":"30m"}`},
	{"enrich", enrich, "adds a field or a header from a fixed table", `{"by":"value.land","table":{"fr":"Europe"},"field":"region"}`},
	{"sample", sample, "keeps a percentage of the records", `{"percent":10}`},
	{"dedupe", dedupe, "drops records with duplicate keys within a batch", `{"keep":"last"}`},
	{"unique", unique, "drops repeated records across batches (derivations only)", `{"by":"value.id","within":"24h"}`},
	{"aggregate", aggregate, "counts and sums per key and window (derivations only)", `{"size":"1m","fields":["amount"]}`},
	{"convert", convert, "converts between JSON and CSV", `{"to":"csv","columns":["id","user.mail"]}`},
	{"unwrap", unwrap, "takes rows out of Debezium and Kafka Connect envelopes", `{"deletes":"tombstone"}`},
	{"pass", pass, "changes nothing, for a stage that only converts schemas", `{}`},
}

// Plugin is a module that is deployed without writing code.
type Plugin struct {
	Name string `json:"name"` // also that of its crate in plugins
	// describe sets the traits in which the plugin differs from one that changes nothing. It applies to every release of the
	// plugin, and skips invalid settings, which the plugin refuses.
	describe func(*Traits, settings)
	Summary  string `json:"summary"`
	Example  string `json:"example"` // a configuration
}

// Stateful reports whether the plugin keeps state, and therefore runs only in a derivation.
func (p Plugin) Stateful() bool { return Describe(p.Name, nil).Is(KeepsState) }

// All lists the plugins.
func All() []Plugin { return slices.Clone(registered) }

// Names lists the names of All.
func Names() []string {
	names := make([]string, len(registered))
	for i, p := range registered {
		names[i] = p.Name
	}
	return names
}

// Module is plugins.Module for a name that a user has given. Its error lists the plugins.
func Module(name string) ([]byte, error) {
	wasm, err := plugins.Module(name)
	if err != nil {
		return nil, fmt.Errorf("%w; there are %s", err, strings.Join(Names(), ", "))
	}
	return wasm, nil
}
