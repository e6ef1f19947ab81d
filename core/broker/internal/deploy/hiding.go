package deploy

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/wasmill/wasmill/core/flow"
	"github.com/wasmill/wasmill/core/internal/schema"
	"github.com/wasmill/wasmill/core/internal/schema/builtin"
	"github.com/wasmill/wasmill/wasm/abi"
)

// The built-in plugins, by their effect on what a reader sees.
var (
	redactors, concealers = builtin.Redactors, builtin.Concealers
	// pureFilters change no record that they pass.
	pureFilters = []string{"filter", "sample"}
	filters     = []string{"filter", "cel", "validate", "sample", "lookup"}
	// reshapers decide which fields the later stages find.
	reshapers = []string{"rename", "cast", "unwrap", "split", "convert", "join"}
)

// effect is the part of a stage that decides its output. Two releases of a built-in plugin count as equal.
type effect struct {
	module, plugin, hash string
	config               json.RawMessage
	onError              abi.OnError // "" for the policies that pass a failed record nowhere
	decode               bool
	encode               string
	tables               []string
}

func (e effect) settings() (all map[string]any) {
	_ = json.Unmarshal(e.config, &all) // nil for a configuration that is no object
	return all
}

func (e effect) equals(other effect) bool {
	var ours, theirs any
	if e.plugin == other.plugin && !bytes.Equal(e.config, other.config) {
		_, _ = json.Unmarshal(e.config, &ours), json.Unmarshal(other.config, &theirs) // nil without a configuration
	}
	return e.plugin == other.plugin && e.hash == other.hash && reflect.DeepEqual(ours, theirs) && e.onError == other.onError &&
		e.decode == other.decode && e.encode == other.encode && slices.Equal(e.tables, other.tables)
}

// selectsWithin reports whether two project or lookup stages differ only in that other selects further fields.
func (e effect) selectsWithin(other effect) bool {
	ours, theirs := e.settings(), other.settings()
	few, many := selection(ours["fields"]), selection(theirs["fields"])
	delete(ours, "fields")
	delete(theirs, "fields")
	return (e.plugin == "project" || e.plugin == "lookup") && e.plugin == other.plugin && reflect.DeepEqual(ours, theirs) &&
		len(few) > 0 && !slices.ContainsFunc(few, func(field string) bool { return !slices.Contains(many, field) })
}

// selection lists the entries of a list or an object.
func selection(fields any) (entries []string) {
	switch fields := fields.(type) {
	case []any:
		for _, path := range fields {
			entries = append(entries, fmt.Sprint(path))
		}
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(fields)) {
			entries = append(entries, fmt.Sprint(name, "=", fields[name]))
		}
	}
	return entries
}

// effects are those of the stages of a step.
type effects []effect

func (v version) effects(n flow.Node) (all effects) {
	for _, s := range v.stages(n) {
		e := effect{
			module: s.Module, plugin: v.plugin(s), config: s.Config, decode: s.Decode, encode: s.Encode, tables: s.Tables,
		}
		if s.OnError == abi.OnErrorSkip || s.OnError == abi.OnErrorDeadLetter {
			e.onError = s.OnError
		}
		if e.plugin == "" {
			e.hash = v.Module(s.Module, s.Version).SHA256
		}
		all = append(all, e)
	}
	return all
}

func (es effects) equal(other effects) bool { return slices.EqualFunc(es, other, effect.equals) }

func (es effects) those(wanted func(effect) bool) effects {
	return slices.DeleteFunc(slices.Clone(es), func(e effect) bool { return !wanted(e) })
}

// hiddenBeyond describes something that es may hide and other does not, or returns "". hiders are the plugins that count
// besides the redactors. replaces reports whether a stage of other stands for an unequal one of es.
func (es effects) hiddenBeyond(other effects, hiders []string, replaces func(theirs, ours effect) bool) string {
	if lost, ok := uncovered(es.redactions(), other.redactions()); ok {
		return cmp.Or(lost.path, lost.detects)
	}
	for _, e := range es.hiding(hiders) {
		at := slices.IndexFunc(other, func(theirs effect) bool { return theirs.equals(e) || replaces(theirs, e) })
		if at < 0 {
			return "what the stage " + e.module + " may hide"
		}
		other = other[at+1:]
	}
	return ""
}

// hiding returns the stages of hiders, and the reshapers on which one of those or a redactor depends.
func (es effects) hiding(hiders []string) (found effects) {
	hides := func(e effect) bool { return slices.Contains(hiders, e.plugin) || slices.Contains(redactors, e.plugin) }
	for i, e := range es {
		if slices.Contains(hiders, e.plugin) || slices.Contains(reshapers, e.plugin) && slices.ContainsFunc(es[i:], hides) {
			found = append(found, e)
		}
	}
	return found
}

// onlyReveals reports whether es passes on all that old does: it differs only by fewer rules and filters, or a wider selection.
func (es effects) onlyReveals(old effects) bool {
	acts := func(e effect) bool { return e.plugin != "pass" || e.encode != "" }
	removable := func(e effect) bool {
		return e.encode == "" && (slices.Contains(redactors, e.plugin) || slices.Contains(pureFilters, e.plugin))
	}
	old = old.those(acts)
	for _, e := range es.those(acts) {
		at := slices.IndexFunc(old, func(was effect) bool { return was.equals(e) || e.relaxes(was) || !removable(was) })
		if at < 0 || !old[at].equals(e) && !e.relaxes(old[at]) {
			return false
		}
		old = old[at+1:]
	}
	return len(old.those(removable)) == len(old)
}

// relaxes reports whether two stages differ only in that e has fewer paths to redact, or selects further fields.
func (e effect) relaxes(old effect) bool {
	bare := e
	if bare.config = old.config; !bare.equals(old) {
		return false
	}
	if e.plugin != "redact" {
		return e.plugin == "project" && old.selectsWithin(e)
	}
	had := old.settings()
	for name, value := range e.settings() {
		paths, isList := value.([]any)
		added := slices.ContainsFunc(selection(paths), func(path string) bool { return !slices.Contains(selection(had[name]), path) })
		if added || !isList && !reflect.DeepEqual(value, had[name]) {
			return false
		}
		delete(had, name)
	}
	for _, value := range had { // a default could hide more
		if _, isList := value.([]any); !isList {
			return false
		}
	}
	return true
}

// redaction is something that a built-in plugin hides. An empty member stands for everything.
type redaction struct{ path, detects string }

func (r redaction) covers(other redaction) bool {
	return (r.path == "" || r.path == other.path) &&
		(r.detects == "" || r.detects == other.detects || r.detects == anyPattern && other.detects != "")
}

// anyPattern stands for the default patterns of pii.
const anyPattern = "personal data"

// uncovered returns a wanted redaction that none of kept covers.
func uncovered(wanted, kept []redaction) (redaction, bool) {
	for _, w := range wanted {
		if !slices.ContainsFunc(kept, func(r redaction) bool { return r.covers(w) }) {
			return w, true
		}
	}
	return redaction{}, false
}

func (es effects) redactions() (all []redaction) {
	for _, e := range es.those(func(e effect) bool { return slices.Contains(redactors, e.plugin) }) {
		var paths []string
		for _, p := range builtin.Describe(e.plugin, e.config).Paths {
			if p.Use == schema.Hidden {
				paths = append(paths, p.Text)
			}
		}
		config := struct{ Detect []string }{[]string{""}}
		if e.plugin == "pii" {
			config.Detect = []string{anyPattern}
			_ = json.Unmarshal(e.config, &config) // the plugin has accepted it
			if len(paths) == 0 {
				paths = []string{""}
			}
		}
		for _, path := range paths {
			for _, detects := range config.Detect {
				all = append(all, redaction{path, detects})
			}
		}
	}
	return all
}
