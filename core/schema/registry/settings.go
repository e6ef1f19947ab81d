package registry

import (
	"cmp"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/storage/statelog"
)

// The modes.
const (
	readWrite        = "READWRITE"
	readOnly         = "READONLY"
	readOnlyOverride = "READONLY_OVERRIDE" // as the global mode, it overrides those of subjects
	importing        = "IMPORT"
)

// setting is a value that the registry has globally and that a subject can override.
type setting struct {
	kind, name       string
	values           []string // the first is the default
	invalid, missing int      // error codes
}

var (
	levels = setting{kindLevel, "compatibility level", []string{
		"BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE", "NONE",
	}, InvalidLevel, LevelNotConfigured}
	modes = setting{
		kindMode, "mode", []string{readWrite, readOnly, readOnlyOverride, importing}, InvalidMode, ModeNotConfigured,
	}
)

func (k *setting) key(subject string) string { return k.kind + "/" + subject }

// of returns the value in force for a subject.
func (k *setting) of(s *state, subject string) string {
	global := cmp.Or(s.settings[k.key("")], k.values[0])
	if global == readOnlyOverride {
		return global
	}
	return cmp.Or(s.settings[k.key(subject)], global)
}

func (k *setting) get(q *query) error {
	if q.Subject != "" && !q.Inherit && q.s.settings[k.key(q.Subject)] == "" {
		return Refuse(k.missing, "Subject %.255q has no %s of its own.", q.Subject, k.name)
	}
	q.answer.Setting = k.of(q.s, q.Subject)
	return nil
}

func (k *setting) set(q *query) ([]statelog.Record, error) {
	value := strings.ToUpper(q.Setting)
	if !slices.Contains(k.values, value) {
		return nil, Refuse(k.invalid, "Invalid %s %.32q; use one of %s.", k.name, q.Setting, strings.Join(k.values, ", "))
	}
	if value == importing && !q.Force && k.of(q.s, q.Subject) != importing &&
		len(q.s.where(func(v Version) bool { return !v.Deleted && (q.Subject == "" || v.Subject == q.Subject) })) > 0 {
		return nil, Refuse(NotPermitted, "Cannot import because subjects exist; delete them, or set force=true.")
	}
	q.answer.Setting = value
	if q.s.settings[k.key(q.Subject)] == "" {
		if err := q.s.admit(1, 0); err != nil {
			return nil, err
		}
	}
	return []statelog.Record{put(k.key(q.Subject), value)}, nil
}

func (k *setting) unset(q *query) ([]statelog.Record, error) {
	if q.Subject != "" && q.s.settings[k.key(q.Subject)] == "" {
		return nil, Refuse(SubjectNotFound, "Subject %.255q has no %s of its own.", q.Subject, k.name)
	}
	q.answer.Setting = k.of(q.s, q.Subject)
	return []statelog.Record{remove(k.key(q.Subject))}, nil
}
