package metadata

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/wasm/abi"
)

// A stateful stage has an id, which users see and may choose, and a state name, under which its state is stored. The two
// are separate so that an id can be reused without reviving the state of a different, removed stage.

// maxRemovedStages bounds Derivation.Removed.
const maxRemovedStages = 32

// RemovedStage is a stateful stage of an earlier version. It gets its state back if it is added again unchanged.
type RemovedStage struct {
	Module       string `json:"module"`
	ID           string `json:"id"`
	ConfigSHA256 string `json:"config_sha256"`
	StateName    string `json:"state_name"`
}

// idSuffix numbers the default ids of a repeated module.
var idSuffix = regexp.MustCompile(`#[0-9]{1,4}$`)

func checkStageID(place abi.Place, id string, earlier []Stage) error {
	switch fault := abi.NameFault(idSuffix.ReplaceAllString(id, "")); {
	case id == "":
		return nil
	case place != abi.PlaceDerivation:
		return errcode.New(errcode.InvalidPipeline, "only the stages of a derivation have ids; remove the id %q", clip(id))
	case fault != "":
		return errcode.New(errcode.InvalidPipeline, "the id %q is invalid: %s", clip(id), fault)
	case hasStageID(earlier, id):
		return errcode.New(errcode.InvalidPipeline, "an earlier stage has the id %q; give each stage its own", id)
	}
	return nil
}

func hasStageID(stages []Stage, id string) bool {
	return slices.ContainsFunc(stages, func(s Stage) bool { return s.ID == id })
}

// defaultStageID returns the first of module, module#2, module#3 and so on that no stage has.
func defaultStageID(module string, taken []Stage) string {
	id := module
	for n := 2; hasStageID(taken, id); n++ {
		id = fmt.Sprintf("%s#%d", module, n)
	}
	return id
}

func (c PutDerivation) keepsState(s Stage) bool {
	return slices.Contains(c.Stateful, ModuleRef(s.Module, s.Version))
}

// Identified returns a copy of the stages that c replaces. Those that predate ids get the names that their state already has.
func (c PutDerivation) Identified(old []Stage) []Stage {
	stages := slices.Clone(old)
	for n := range stages {
		if s := &stages[n]; s.ID == "" && c.keepsState(*s) {
			s.ID = defaultStageID(s.Module, stages)
			s.StateName = s.ID
		}
	}
	return stages
}

// identify sets the ID and StateName of the stateful stages of d, and its removed stages. It returns the stages of old,
// which is nil for a new derivation, as Identified does.
func (c PutDerivation) identify(image *Image, old, d *Derivation) (current []Stage, err error) {
	stages := d.Stages
	m := stageMatch{restart: c.Restart}
	if old != nil {
		current, m.removed = c.Identified(old.Stages), slices.Clone(old.Removed)
	}
	for n := range current {
		if current[n].StateName != "" {
			m.current = append(m.current, &current[n])
		}
	}
	for n := range stages {
		if c.keepsState(stages[n]) {
			m.proposed = append(m.proposed, &stages[n])
		}
	}
	if err := m.inherit(); err != nil {
		return nil, err
	}
	for n := range stages[1:] {
		if c.Stages[n].DefaultKeep != "" && stages[n].DefaultKeep == "" { // it continues with final results
			stages[n+1].GetsRows = false
		}
	}
	for _, s := range slices.Concat(m.returned, m.proposed) {
		if s.ID == "" {
			s.ID = defaultStageID(s.Module, slices.Concat(current, stages))
		}
	}
	for _, s := range slices.Concat(m.proposed, m.restarted) {
		if s.StateName = s.ID; old != nil {
			s.StateName = fmt.Sprintf("%s@%d", s.ID, Lineage{image}.stateVersion(old))
		}
	}
	for _, s := range m.current {
		m.removed = append(m.removed, RemovedStage{s.Module, s.ID, configDigest(s.Config), s.StateName})
	}
	if len(m.removed) > 0 {
		d.Removed = m.removed[max(0, len(m.removed)-maxRemovedStages):]
	}
	// A stateless stage may have been given the id that a stateful one has now inherited.
	for n, s := range stages {
		if err := checkStageID(abi.PlaceDerivation, s.ID, stages[:n]); err != nil {
			return nil, errcode.From(err).Reword("stage %d: %w", n, err).With("stage", n)
		}
	}
	return current, nil
}

// stateVersion distinguishes the state of the stages that are added when old is replaced. Each version is replaced only
// once, unless a recovery has lost the replacement, whose state may survive in the changelog.
func (l Lineage) stateVersion(old *Derivation) uint64 {
	if l.SkippedVersions() == 0 {
		return old.Version
	}
	return l.lastVersion(countDerivation, old.Name)
}

// stageMatch holds the stateful stages of two versions of a derivation that are not paired yet.
type stageMatch struct {
	current, proposed []*Stage
	removed           []RemovedStage
	returned          []*Stage // proposed stages that have taken the state of a removed one
	restart           []string // as in PutDerivation
	restarted         []*Stage // proposed stages that have taken only the id of a current one
}

// inherit passes the state of current stages on to their successors. The stages that remain in proposed are new.
func (m *stageMatch) inherit() error {
	m.pair(func(current, proposed *Stage) bool { return proposed.ID == current.ID })
	m.pair(func(current, proposed *Stage) bool {
		return proposed.ID == "" && sameJSON(current.Config, proposed.Config)
	})
	m.pair(func(current, proposed *Stage) bool { // the user names a stage that had a default id
		return proposed.ID != "" && idSuffix.ReplaceAllString(current.ID, "") == current.Module && sameJSON(current.Config, proposed.Config)
	})
	m.proposed = slices.DeleteFunc(m.proposed, m.restore)
	for _, s := range slices.Clone(m.proposed) {
		current, proposed := m.candidates(s, func(_, proposed *Stage) bool { return proposed.ID == "" })
		switch {
		case len(current) == 1 && len(proposed) == 1:
			m.hand(current[0], s)
		case len(current) > 0:
			return ambiguousState(s.Module, current)
		}
	}
	return nil
}

// restore gives s the state that it had when it was last removed, if it was.
func (m *stageMatch) restore(s *Stage) bool {
	digest := configDigest(s.Config)
	for n, r := range slices.Backward(m.removed) {
		if r.Module == s.Module && r.ConfigSHA256 == digest && (s.ID == "" || s.ID == r.ID) {
			s.StateName, m.returned, m.removed = r.StateName, append(m.returned, s), slices.Delete(m.removed, n, n+1)
			return true
		}
	}
	return false
}

// pair applies one rule. Stages that the rule cannot tell apart are paired in order, if both versions have equally many.
func (m *stageMatch) pair(fits func(current, proposed *Stage) bool) {
	for _, s := range slices.Clone(m.proposed) {
		if current, proposed := m.candidates(s, fits); len(current) > 0 && len(current) == len(proposed) {
			m.hand(current[0], s)
		}
	}
}

// candidates returns the current stages of its module that s fits, and the proposed stages that compete for them,
// including s.
func (m *stageMatch) candidates(s *Stage, fits func(current, proposed *Stage) bool) (current, proposed []*Stage) {
	for _, c := range m.current {
		if c.Module == s.Module && fits(c, s) {
			current = append(current, c)
		}
	}
	for _, p := range m.proposed {
		if len(current) > 0 && p.Module == s.Module && fits(current[0], p) {
			proposed = append(proposed, p)
		}
	}
	return current, proposed
}

// hand gives the state of a current stage to its successor.
func (m *stageMatch) hand(from, to *Stage) {
	if to.StateName = from.StateName; to.ID == "" {
		to.ID = from.ID
	}
	if slices.Contains(m.restart, from.StateName) {
		m.restarted = append(m.restarted, to)
	} else if to.DefaultKeep != "" { // a stage that continues must not change the keys of its results
		to.DefaultKeep = from.DefaultKeep
	}
	m.current = slices.DeleteFunc(m.current, func(s *Stage) bool { return s == from })
	m.proposed = slices.DeleteFunc(m.proposed, func(s *Stage) bool { return s == to })
}

func ambiguousState(module string, current []*Stage) error {
	ids := make([]string, len(current))
	for n, s := range current {
		ids[n] = s.ID
	}
	return errcode.New(errcode.InvalidPipeline,
		"it is ambiguous which stage of module %s keeps which state; give each stage that continues its current id (in order: %s), "+
			"and each added stage a new id", module, strings.Join(ids, ", "))
}

// sameJSON reports whether two configurations are equal, whatever the order of their members.
func sameJSON(a, b json.RawMessage) bool { return configDigest(a) == configDigest(b) }

// configDigest returns the SHA-256 of a configuration without whitespace and with sorted members.
func configDigest(config json.RawMessage) string {
	var value any
	decoder := json.NewDecoder(bytes.NewReader(config))
	decoder.UseNumber()
	if decoder.Decode(&value) == nil {
		config, _ = json.Marshal(value) // a decoded value can be encoded
	}
	return fmt.Sprintf("%x", sha256.Sum256(config))
}
