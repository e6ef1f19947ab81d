package resource

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/builtin"
)

// plan resolves the references of declared stages, and compares them with the live ones if p.Live exists. output is the
// topic that the stages write to; it is "" for a view.
func (stages Stages) plan(ctx context.Context, p *Planning, live Stages, output string) error {
	for i := range stages {
		if err := stages[i].link(ctx, p, i, output); err != nil {
			return err
		}
	}
	if len(p.Problems) > 0 || p.Live == nil {
		return nil
	}
	if len(live) != len(stages) {
		p.compare("stages", live.modules(), stages.modules())
		return nil
	}
	for i, s := range stages {
		if err := s.compare(ctx, p, fmt.Sprintf("stages.%d", i), live[i]); err != nil {
			return err
		}
	}
	return nil
}

func (stages Stages) modules() []string {
	names := []string{}
	for _, s := range stages {
		names = append(names, s.Module)
	}
	return names
}

func (s *Stage) link(ctx context.Context, p *Planning, index int, output string) error {
	ref := Ref{KindModule, s.Module}
	m, err := p.Find(ctx, ref)
	if err != nil {
		return err
	}
	if s.Version == 0 && m.(*Module).outdated() {
		m = p.builtin(s.Module)
	}
	if s.code = m.(*Module).version(s.Version); s.code == nil {
		p.Problem(stagePath(index, "module"), "%s", noSuchVersion(ref, s.Version, p.Declared[ref] != nil))
	}
	if err := s.linkTables(ctx, p, index); err != nil {
		return err
	}
	if s.requirePermissions(p); s.inlineSecret() != "" {
		p.notef("%s", s.inlineSecretWarning())
	}
	subject, err := s.findSubject(ctx, p.Setup, output)
	if subject != nil {
		ref = Ref{KindSchema, subject.Name}
		if s.schema = subject.version(s.SchemaVersion); s.schema == nil {
			p.Problem(stagePath(index, "schema_version"), "%s", noSuchVersion(ref, s.SchemaVersion, p.Declared[ref] != nil))
		}
	} else if s.SchemaVersion != 0 {
		p.Problem(stagePath(index, "schema_version"), "the stage encodes with no subject; set encode, or remove schema_version")
	}
	return err
}

// linkTables fills in the default table if the module is known to read it. For other modules, the broker decides.
func (s *Stage) linkTables(ctx context.Context, p *Planning, index int) error {
	if configured := configuredTables(s.Config); len(s.Tables) == 0 && s.code != nil &&
		(s.Capabilities == nil || slices.Contains(s.Capabilities, "tables")) {
		reads := func(live Stage) bool {
			return live.code.sha256 == s.code.sha256 && slices.Equal(live.Tables, configured)
		}
		looksUp := builtin.Describe(s.code.plugin, s.Config).Is(builtin.LooksUp)
		if live, exists := p.Live.(staged); looksUp || exists && slices.ContainsFunc(live.stages(), reads) {
			s.Tables = configured
		}
	}
	for _, table := range s.Tables {
		switch ref, t, err := p.Resolve(ctx, Need{Ref: Ref{KindTopic, table}}); {
		case err != nil:
			return err
		case t == nil:
			p.Problem(s.tablePath(index), "stage %d needs %s", index, p.Missing(ctx, Ref{KindTopic, table}))
		case p.promised[ref] != nil: // only the link's source knows whether it is compacted
			p.promised[ref].Config = map[string]string{"cleanup.policy": "compact"}
		case !t.(*Topic).compacts():
			p.Problem(s.tablePath(index), "topic %s cannot be a table; set its cleanup.policy to compact", table)
		}
	}
	return nil
}

func (s *Stage) requirePermissions(p *Planning) {
	p.require("read", "module", s.Module)
	for _, name := range metadata.SecretRefs(s.Config) {
		p.require("read", "secret", name)
	}
	for _, table := range s.Tables {
		p.require("read", "topic", table)
	}
	for _, topic := range append(slices.Clone(s.Routes), s.DeadLetterTopic) {
		if topic != "" && topic != s.ownTopic && !strings.HasSuffix(topic, "*") {
			p.require("write", "topic", topic)
		}
	}
}

// compare ignores what the broker adds to a stage.
func (s Stage) compare(ctx context.Context, p *Planning, path string, live Stage) error {
	if s.Routes == nil && live.Routes != nil {
		// A stage without routes gets the topics that its author may write, unless those are all.
		if all, err := p.Cluster.Covers(ctx, "write", "topic"); err != nil {
			return err
		} else if !all {
			s.Routes = live.Routes
		}
	}
	if s.ID == "" {
		s.ID = live.ID
	}
	if s.DeadLetterTopic == "" && live.DeadLetterTopic == s.ownTopic { // for late records
		s.DeadLetterTopic = s.ownTopic
	}
	type content struct {
		api.Stage
		Code   string `json:"code"`
		Schema any    `json:"schema_id,omitempty"`
	}
	from, to := content{live.Stage, live.code.String(), nil}, content{s.Stage, s.code.String(), nil}
	if from.Version, to.Version = 0, 0; live.SchemaID != 0 {
		from.Schema = live.SchemaID
	}
	if s.schema != nil {
		at, err := s.schema.locate(ctx, p.Cluster)
		if to.Schema = at.ID; errors.Is(err, errUnregistered) {
			to.Schema = "new"
		} else if err != nil {
			return err
		}
	}
	secrets := sortedSet([]string{live.secretKey(), s.secretKey()}) // the caller may be unable to identify the live module
	from.Config, to.Config = live.configWithout(secrets), s.configWithout(secrets)
	p.compare(path, from, to)
	for _, key := range secrets {
		if before, after := live.inlineText(key), s.inlineText(key); before != after && before != "" && after != "" {
			p.Differences = append(p.Differences, fmt.Sprintf("%s.config.%s: (hidden) -> (hidden)", path, key))
		}
	}
	return nil
}
