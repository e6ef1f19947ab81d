package setups

import (
	"fmt"
	"strings"
)

func (f *flow) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "default settings: %t\n", f.defaults)
	for _, s := range append([]*stream{f.rows}, f.streams...) {
		fmt.Fprintf(&text, "stream %s by %s, %d partitions\n", s.name, s.entry, s.partitions)
	}
	for _, t := range f.topics {
		fmt.Fprintf(&text, "topic %s, %d partitions, %v\n", t.name, t.partitions, t.config)
	}
	for _, o := range f.outlets {
		fmt.Fprintf(&text, "%s of %s\n", o.kind, o.source.name)
	}
	described := map[*role]string{}
	for version, m := range f.manifests {
		fmt.Fprintf(&text, "manifest %d, sink batches of %d\n", version, m.batchSize)
		for _, s := range m.steps {
			if now := s.String(); now != described[s.role] {
				described[s.role] = now
				fmt.Fprintf(&text, "\t%s\n", now)
			}
		}
	}
	for i, r := range f.rounds {
		fmt.Fprintf(&text, "round %d, %s, %s: %s\n", i, r.first.producer, r.second.producer, r.text)
	}
	return text.String()
}

func (s step) String() string {
	if s.absent {
		return "no " + s.name
	}
	text := fmt.Sprintf("%s %s from %s to %s", s.place.name, s.name, s.source.name, s.output.name)
	for _, a := range s.actions {
		text += fmt.Sprintf("\n\t\t%s %s", a.Module, a.Config)
	}
	return text
}
