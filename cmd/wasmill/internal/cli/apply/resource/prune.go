package resource

import (
	"context"
	"slices"
	"strings"
)

// Pruning says which undeclared resources are deleted. The zero value deletes none.
type Pruning struct {
	All bool
	// Prefixes select resources by name, and ACLs by the name that they govern.
	Prefixes []string
}

// Enabled reports whether any resource can be deleted.
func (p Pruning) Enabled() bool { return p.All || len(p.Prefixes) > 0 }

// Covers reports whether resources of a kind can be deleted. The defaults and the quotas belong to no team.
func (p Pruning) Covers(kind *Kind) bool {
	return kind.Declarable() && (p.All || p.Enabled() && kind.Name != KindRegistry && kind.Name != KindQuota)
}

func (p Pruning) selects(ref Ref, live Resource) bool {
	name := ref.Name
	if acl, ok := live.(*ACL); ok {
		name = acl.Name
	}
	return p.Covers(KindOf(ref)) && (p.All || slices.ContainsFunc(p.Prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) }))
}

// Prunes reports whether a live resource will be deleted.
func (s *Setup) Prunes(ctx context.Context, ref Ref, live Resource) (bool, error) {
	if s.Declared[ref] != nil || !s.Prune.selects(ref, live) {
		return false, nil
	}
	switch ref.Kind {
	case KindTopic:
		if s.keepsDeadLetters(ref) {
			return false, nil
		}
		if t := live.(*Topic); t.link != "" || t.promotedFrom == 0 {
			return t.link == "", nil
		}
		declared, err := s.declaresLink(ctx, live.(*Topic).promotedFrom)
		return !declared, err
	case KindModule: // a built-in plugin needs no declaration
		return !isBuiltin(ref.Name) || !s.declaresStage(func(stage Stage) bool { return stage.Module == ref.Name }), nil
	case KindSchema:
		kept, err := s.findKeptSubjects(ctx)
		return !kept[ref.Name] && !s.ImportsSchemas(), err
	}
	return true, nil
}

// deadLetterKey names a dead-letter topic. The broker creates that of a declared resource, so the manifest need not declare it.
const deadLetterKey = "dead_letter_topic"

// keepsDeadLetters reports whether a declared resource writes dead letters to a topic.
func (s *Setup) keepsDeadLetters(topic Ref) bool {
	for _, r := range s.Declared {
		if slices.ContainsFunc(r.Needs(), func(n Need) bool { return n.Ref == topic && strings.HasSuffix(n.Path, deadLetterKey) }) {
			return true
		}
	}
	return s.declaresStage(func(stage Stage) bool { return stage.ownTopic == topic.Name })
}

// declaresLink reports whether the live link with an id is declared. Its promoted topics then stay.
func (s *Setup) declaresLink(ctx context.Context, id uint64) (bool, error) {
	links, err := s.Cluster.Live(ctx, KindLink)
	for name, r := range links {
		if l, ok := r.(*Link); ok && l.stored.ID == id {
			return s.Declared[Ref{KindLink, name}] != nil, err
		}
	}
	return false, err
}

// declaresStage reports whether a declared resource has a stage that matches.
func (s *Setup) declaresStage(matches func(Stage) bool) bool {
	for _, r := range s.Declared {
		if r, ok := r.(staged); ok && slices.ContainsFunc(r.stages(), matches) {
			return true
		}
	}
	return false
}

// findKeptSubjects returns the subjects that the records of the remaining topics may use, and those that these
// reference. Producers register such subjects without a manifest.
func (s *Setup) findKeptSubjects(ctx context.Context) (map[string]bool, error) {
	if s.keptSubjects != nil {
		return s.keptSubjects, nil
	}
	subjects, err := s.Cluster.Live(ctx, KindSchema)
	if err != nil {
		return nil, err
	}
	topics, err := s.All(ctx, KindTopic)
	if err != nil {
		return nil, err
	}
	kept := map[string]bool{}
	var keep func(name string)
	keep = func(name string) {
		if r := subjects[name]; r != nil && !kept[name] {
			kept[name] = true
			for _, need := range r.Needs() {
				keep(need.Name)
			}
		}
	}
	for name, t := range topics {
		pruned, err := s.Prunes(ctx, Ref{KindTopic, name}, t)
		if err != nil {
			return nil, err
		}
		if pruned {
			delete(topics, name)
		}
		for _, need := range t.Needs() {
			if !pruned {
				keep(need.Name)
			}
		}
	}
	for name := range subjects {
		topic := topicOfSubject(name)
		if at := strings.LastIndex(name, "-"); topic == name && at > 0 { // TopicRecordNameStrategy
			topic = name[:at]
		}
		if topic != name && topics[topic] != nil {
			keep(name)
		}
	}
	s.keptSubjects = kept
	return kept, nil
}
