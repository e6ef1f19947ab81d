package resource

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/wasm/abi"
)

// Stage is a stage in the format of --file.
type Stage struct {
	api.Stage
	SchemaVersion int `json:"schema_version,omitempty" doc:"The version of the subject with which encode writes. Default: the current one."`

	code   *Code
	schema *Schema // with which a declared stage encodes
	// ownTopic is the default dead-letter topic of a declared stage.
	ownTopic string
}

// Stages are the stages of a pipeline, view or derivation.
type Stages []Stage

func stagePath(index int, key string) string { return fmt.Sprintf("stages/%d/%s", index, key) }

func sortedSet(list []string) []string {
	list = slices.Clone(list) // an empty list stays distinct from nil
	slices.Sort(list)
	return slices.Compact(list)
}

// load gives the stages the form in which the broker stores them. owner is the name of their resource.
func (stages Stages) load(r *Report, place abi.Place, owner string) {
	if len(stages) == 0 || len(stages) > api.MaxStages {
		r.Problem("stages", "specify 1 to %d stages", api.MaxStages)
	}
	for i := range stages {
		s := &stages[i]
		name, version, err := metadata.ParseModuleRef(s.Module)
		switch {
		case s.Module == "":
			r.Problem(stagePath(i, ""), `the key "module" is missing`)
		case err != nil:
			r.Problem(stagePath(i, "module"), "%s", errcode.From(err).Detail)
		case version != 0 && s.Version != 0 && version != s.Version:
			r.Problem(stagePath(i, "version"), "version %d contradicts %s; remove one of them", s.Version, s.Module)
		}
		s.Module, s.Version = name, cmp.Or(version, s.Version)
		policy, topic := metadata.DefaultPolicy(place, owner, abi.OnError(s.OnError), s.DeadLetterTopic)
		s.DeadLetterTopic, s.ownTopic = topic, metadata.DefaultDeadLetterTopic(place, owner)
		if policy, err := place.Policy(policy, topic); err != nil {
			r.Problem(stagePath(i, "on_error"), "%v", err)
		} else {
			s.OnError = string(policy)
		}
		if err := metadata.CheckSecretRefs(s.Config); err != nil {
			r.Problem(stagePath(i, "config"), "%s", errcode.From(err).Detail)
		}
		if s.SchemaID != 0 {
			r.Problem(stagePath(i, "schema_id"), "schema ids differ between clusters; remove schema_id, or use schema_version")
		}
		s.Capabilities, s.Routes, s.Tables = sortedSet(s.Capabilities), sortedSet(s.Routes), sortedSet(s.Tables)
	}
}

// configuredTables returns the default of Stage.Tables for a module that reads tables. Other modules ignore the key.
func configuredTables(config json.RawMessage) []string {
	object, _ := generic(config).(map[string]any)
	if table, _ := object["table"].(string); table != "" {
		return []string{table}
	}
	return nil
}

// stringsIn returns the string values of a generic JSON value.
func stringsIn(v any) (found []string) {
	switch v := v.(type) {
	case string:
		return []string{v}
	case []any:
		for _, item := range v {
			found = append(found, stringsIn(item)...)
		}
	case map[string]any:
		for _, member := range v {
			found = append(found, stringsIn(member)...)
		}
	}
	return found
}

// topicNeeds returns a topic and its pipeline, which must exist before the topic is used.
func topicNeeds(name, path string, optional bool) []Need {
	return []Need{
		{Ref: Ref{KindTopic, name}, Path: path, Optional: optional},
		{Ref: Ref{KindPipeline, name}, Path: path, Optional: true},
	}
}

func (stages Stages) needs() (needs []Need) {
	for i, s := range stages {
		needs = append(needs, Need{Ref: Ref{KindModule, s.Module}, Path: stagePath(i, "module")})
		for _, name := range metadata.SecretRefs(s.Config) {
			needs = append(needs, Need{Ref: Ref{KindSecret, name}, Path: stagePath(i, "config")})
		}
		if subject := metadata.NamedSubject(s.Encode); subject != "" {
			needs = append(needs, Need{Ref: Ref{KindSchema, subject}, Path: stagePath(i, "encode")})
		}
		for _, table := range s.Tables {
			needs = append(needs, topicNeeds(table, s.tablePath(i), false)...)
		}
		if declared := s.ownTopic != ""; s.DeadLetterTopic != "" { // the broker creates the topic of a declared stage
			needs = append(needs, topicNeeds(s.DeadLetterTopic, stagePath(i, "dead_letter_topic"), declared)...)
		}
		// Only the module knows where it routes. These are the likely destinations.
		for _, name := range sortedSet(append(stringsIn(generic(s.Config)), s.Routes...)) {
			needs = append(needs, topicNeeds(name, stagePath(i, ""), true)...)
		}
	}
	return needs
}

func (s *Stage) tablePath(index int) string {
	if slices.Equal(s.Tables, configuredTables(s.Config)) {
		return stagePath(index, "config/table")
	}
	return stagePath(index, "tables")
}

func (stages Stages) encodeForDestination() bool {
	return slices.ContainsFunc(stages, func(s Stage) bool { return metadata.EncodeFormat(s.Encode) == metadata.EncodeDestination })
}

// liveStages converts the stages of a cluster.
func liveStages(modules map[string]Resource, stored []api.Stage) (stages Stages) {
	for _, s := range stored {
		stage := Stage{Stage: s, code: &Code{sha256: "hidden", read: func(context.Context) ([]byte, error) {
			return nil, fmt.Errorf("the caller may not read module %s", s.Module)
		}}}
		if m, visible := modules[s.Module].(*Module); visible {
			stage.code = cmp.Or(m.version(s.Version), stage.code)
		}
		stages = append(stages, stage)
	}
	return stages
}

// staged is a resource with stages.
type staged interface{ stages() Stages }

// usedCode returns the module versions that the stages of a cluster use.
func usedCode(ctx context.Context, c *Cluster) (map[*Code]bool, error) {
	used := map[*Code]bool{}
	for _, kind := range []string{KindPipeline, KindView, KindDerivation} {
		live, err := c.Live(ctx, kind)
		if err != nil {
			return nil, err
		}
		for _, r := range live {
			if r, ok := r.(staged); ok {
				for _, s := range r.stages() {
					used[s.code] = true
				}
			}
		}
	}
	return used, nil
}

// findSubject returns the subject with which the stage encodes, or nil. output is the topic that the stages write to.
func (s *Stage) findSubject(ctx context.Context, setup *Setup, output string) (*Subject, error) {
	name := metadata.NamedSubject(s.Encode)
	if metadata.EncodeFormat(s.Encode) == metadata.EncodeDestination {
		r, err := setup.Find(ctx, Ref{KindTopic, output})
		t, exists := r.(*Topic)
		if !exists {
			return nil, err
		}
		name = t.Subject(ValueSubject)
	}
	if name == "" {
		return nil, nil
	}
	r, err := setup.Find(ctx, Ref{KindSchema, name})
	subject, _ := r.(*Subject)
	return subject, err
}

// resolve returns the stages with the module versions and schema ids of a cluster.
func (stages Stages) resolve(ctx context.Context, c *Cluster) (resolved []api.Stage, err error) {
	for i, s := range stages {
		if s.Version, err = s.code.ensure(ctx, c, s.Module); err != nil {
			return nil, &PathError{stagePath(i, "module"), err}
		}
		if s.SchemaID = 0; s.schema != nil {
			at, err := s.schema.locate(ctx, c)
			if err != nil {
				return nil, &PathError{stagePath(i, "encode"), err}
			}
			s.SchemaID = at.ID
		}
		resolved = append(resolved, s.Stage)
	}
	return resolved, nil
}

// export replaces the numbers of a cluster with positions in the exported modules and subjects, and omits defaults.
func (stages Stages) export(ctx context.Context, e *Exporting, place abi.Place, output string) error {
	modules, err := e.Cluster.Live(ctx, KindModule)
	if err != nil {
		return err
	}
	for i := range stages {
		s := &stages[i]
		if m, visible := modules[s.Module].(*Module); visible {
			s.Version = 1 + slices.IndexFunc(m.History, func(v Code) bool { return v.sha256 == s.code.sha256 })
		}
		subject, err := s.findSubject(ctx, &Setup{Cluster: e.Cluster}, output)
		if err != nil {
			return err
		}
		if s.SchemaID != 0 {
			stored := cmp.Or(subject, new(Subject)).stored
			position := 1 + slices.IndexFunc(stored, func(at registration) bool { return at.ID == s.SchemaID })
			if position == 0 {
				e.Notes = append(e.Notes, fmt.Sprintf("a stage that writes to %s encodes with schema %d, which is not a visible version "+
					"of its subject; the exported stage uses the current version", output, s.SchemaID))
			} else if position < len(stored) {
				s.SchemaVersion = position
			}
		}
		if s.inlineSecret() != "" {
			e.Notes = append(e.Notes, "the files contain a secret: "+s.inlineSecretWarning())
		}
		policy, _ := metadata.DefaultPolicy(place, "", "", "")
		if s.OnError == string(policy) && s.DeadLetterTopic == "" {
			s.OnError = ""
		}
		if s.SchemaID = 0; slices.Equal(s.Tables, configuredTables(s.Config)) {
			s.Tables = nil
		}
	}
	return nil
}
