package deploy

import (
	"bytes"
	"cmp"
	"encoding/json"
	"reflect"
	"slices"

	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/wasm/abi"
)

// effect is the part of a stage that decides its output. Two releases of a built-in plugin count as equal.
type effect struct {
	*builtin.Traits
	module, hash string
	config       json.RawMessage
	onError      abi.OnError // "" for the policies that pass a failed record nowhere
	decode       bool
	encode       string
	tables       []string
}

func (e effect) equals(other effect) bool {
	var ours, theirs any
	if e.Plugin == other.Plugin && !bytes.Equal(e.config, other.config) {
		_, _ = json.Unmarshal(e.config, &ours), json.Unmarshal(other.config, &theirs) // nil without a configuration
	}
	return e.Plugin == other.Plugin && e.hash == other.hash && reflect.DeepEqual(ours, theirs) && e.onError == other.onError &&
		e.decode == other.decode && e.encode == other.encode && slices.Equal(e.tables, other.tables)
}

func (e effect) selectsWithin(other effect) bool { return e.SelectsWithin(other.Traits) }

// effects are those of the stages of a step.
type effects []effect

func (v version) effects(n flow.Node) (all effects) {
	for _, s := range v.stages(n) {
		e := effect{Traits: v.traits(s), module: s.Module, config: s.Config, decode: s.Decode, encode: s.Encode, tables: s.Tables}
		if s.OnError == abi.OnErrorSkip || s.OnError == abi.OnErrorDeadLetter {
			e.onError = s.OnError
		}
		if e.Is(builtin.Unknown) {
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

// hiddenBeyond describes something that es may hide and other does not, or returns "". hiders are the roles that count
// besides the redactors. replaces reports whether a stage of other stands for an unequal one of es.
func (es effects) hiddenBeyond(other effects, hiders builtin.Role, replaces func(theirs, ours effect) bool) string {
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
func (es effects) hiding(hiders builtin.Role) (found effects) {
	hides := func(e effect) bool { return e.Is(hiders | builtin.Redacts) }
	for i, e := range es {
		if e.Is(hiders) || e.Is(builtin.Reshapes) && slices.ContainsFunc(es[i:], hides) {
			found = append(found, e)
		}
	}
	return found
}

// onlyReveals reports whether es passes on all that old does: it differs only by fewer rules and filters, or a wider selection.
func (es effects) onlyReveals(old effects) bool {
	acts := func(e effect) bool { return !e.Is(builtin.Passes) || e.encode != "" }
	removable := func(e effect) bool { return e.encode == "" && e.Is(builtin.Redacts|builtin.OnlyFilters) }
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
	e.config = old.config
	return e.equals(old) && e.Relaxes(old.Traits)
}

// redaction is something that a built-in plugin hides. An empty member stands for everything.
type redaction struct{ path, detects string }

func (r redaction) covers(other redaction) bool {
	return (r.path == "" || r.path == other.path) &&
		(r.detects == "" || r.detects == other.detects || r.detects == builtin.AnyPattern && other.detects != "")
}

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
	for _, e := range es {
		masks := e.Masks
		if len(masks) == 0 && e.Is(builtin.Searches) {
			masks = []builtin.Mask{{}}
		}
		for _, m := range masks {
			for _, detects := range e.Detects {
				all = append(all, redaction{m.Text, detects})
			}
		}
	}
	return all
}
