package copies

import (
	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
)

// resource is a pipeline, view or derivation.
type resource struct {
	inputs       []metadata.Input // of a derivation with several
	alternatives [][]stage        // a record passes one of them
	hidden       bool             // one unknown stage stands for those that the caller may not see
	changed      bool             // earlier records may have passed other stages, or none
	routesKnown  bool             // the graph has every route that its modules have computed
	warnings     []api.CopyWarning
}

// resource returns nil for a node without stages.
func (s *search) resource(n flow.Node) *resource {
	r, known := s.resources[n]
	if !known {
		r = s.describe(n)
		s.resources[n] = r
	}
	return r
}

func (s *search) describe(n flow.Node) *resource {
	r := &resource{hidden: !s.SeesStages(n), routesKnown: true}
	var alternatives [][]metadata.Stage
	switch n.Kind {
	case flow.Pipeline:
		p := s.Image.Pipeline(n.Name)
		alternatives, r.changed, r.routesKnown = append(alternatives, p.Stages), true, p.RoutesNoted
		if p.Candidate != nil {
			alternatives = append(alternatives, p.Candidate.Stages)
		}
	case flow.View:
		v := s.Image.View(n.Name)
		alternatives, r.changed = append(alternatives, v.Stages), v.Version > max(v.FirstVersion, 1)
	case flow.Derivation:
		d := s.Image.Derivation(n.Name)
		alternatives, r.changed, r.routesKnown = append(alternatives, d.Stages), d.Version > 1, d.RoutesNoted
		r.inputs = d.Inputs
		if d.Paused {
			r.warnings = append(r.warnings, warning(api.CopyPaused, "%s is paused", n))
		}
	default:
		return nil
	}
	if r.hidden {
		unknown := newStage(n, metadata.Stage{}, "")
		for _, e := range s.Graph.Into(n) {
			if e.Kind == flow.Lookup {
				unknown.Tables = append(unknown.Tables, e.From.Name)
			}
		}
		r.alternatives = [][]stage{{unknown}}
		return r
	}
	for _, definitions := range alternatives {
		stages := make([]stage, len(definitions))
		for i, definition := range definitions {
			stages[i] = newStage(n, definition, s.Plugin(definition))
			stages[i].onRows = n.Kind == flow.Derivation && s.Image.Derivation(n.Name).OnRows()
		}
		r.alternatives = append(r.alternatives, stages)
	}
	return r
}
