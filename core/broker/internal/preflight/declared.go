package preflight

import (
	"context"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// checkDeclared reports the declared fields of a module that look misspelled. That the input lacks one is no evidence by itself,
// since the module may add it, unless the output has the input's schema.
func (s *stage) checkDeclared(ctx context.Context, records []record.Record) {
	if len(s.Declared) == 0 {
		return
	}
	input := observe(records)
	if s.input.framed {
		name, _ := s.check.sourceSubject(ctx)
		input = input.Union(s.check.schemas.tree(ctx, slices.Concat(s.input.current, s.check.schemas.subject(ctx, name).ids)))
	} else if s.First && s.Place != abi.PlaceWrite {
		input = input.Union(s.check.tracer(s.check.Image(), false).stored(ctx, s.Topic))
	}
	keepsSchema := s.input.framed && !s.input.hidden && s.Stage.Decode && s.Stage.Encode == "" && !s.PlainOutputs
	for _, keys := range s.Declared {
		if gap := schema.FindGap(input, keys); gap != nil {
			path := keys[:gap.Depth+1]
			if near := slices.DeleteFunc(gap.Near, func(name string) bool { return s.declares(path[:gap.Depth], name) }); len(near) > 0 {
				s.findings.add("the module declares the field %.255q, but its input has %.255q; correct the name", textOf(path), near[0])
			} else if keepsSchema && gap.Closed {
				s.findings.add("the module declares the field %.255q, which the schema of its input lacks; correct the name, "+
					"or set encode to add the field", textOf(path))
			}
		}
	}
}

// declares reports whether the module declares a member of the object at a path.
func (s *stage) declares(object []pipeline.Key, name string) bool {
	return slices.ContainsFunc(s.Declared, func(keys []pipeline.Key) bool {
		return len(keys) > len(object) && slices.Equal(keys[:len(object)], object) && keys[len(object)].Matches(name)
	})
}

func textOf(keys []pipeline.Key) string {
	names := make([]string, len(keys))
	for i, key := range keys {
		names[i] = key.String()
	}
	return strings.Join(names, ".")
}
