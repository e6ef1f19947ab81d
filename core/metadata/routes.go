package metadata

import (
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata/flow"
)

// MaxRoutes limits the length of Stage.Routes.
const MaxRoutes = 1000

// secured reports whether any stage restricts its routes or references secrets.
func secured(stages []Stage) bool {
	return slices.ContainsFunc(stages, func(s Stage) bool { return s.Routes != nil || len(s.Secrets) > 0 })
}

// MayRoute reports whether Routes include a topic.
func (s *Stage) MayRoute(topic string) bool { return flow.Stage{Routes: s.Routes}.MayRoute(topic) }

// resolveRoutes validates and sorts routes. An empty list stays distinct from nil.
func resolveRoutes(routes []string) ([]string, error) {
	if len(routes) > MaxRoutes {
		return nil, errcode.New(errcode.InvalidPipeline, "it has %d routes, the limit is %d; use prefixes",
			len(routes), MaxRoutes)
	}
	for _, route := range routes {
		if prefix, prefixed := strings.CutSuffix(route, "*"); prefixed {
			route = prefix + "x"
		}
		if err := CheckName(errcode.InvalidPipeline, "route", route); err != nil {
			return nil, err
		}
	}
	routes = slices.Clone(routes)
	slices.Sort(routes)
	return slices.Compact(routes), nil
}
