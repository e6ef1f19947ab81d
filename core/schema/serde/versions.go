package serde

import (
	"maps"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/schema/registry"
)

// subjectVersions are the versions of a subject in ascending order, including soft-deleted ones. They are immutable.
type subjectVersions struct {
	list     []versionID
	revision uint64    // of the registry; 0 if unknown
	expiry   time.Time // of their lease
}

type versionID struct {
	id int
	registry.Lifetime
}

// leasedVersions keeps the versions of subjects for as long as the registry promises not to change. It is safe for
// concurrent use.
type leasedVersions struct {
	mu        sync.RWMutex // guards the fields below
	bySubject map[string]subjectVersions
	sweepAt   int // the size at which expired entries are removed
}

func (l *leasedVersions) get(subject string) (subjectVersions, bool) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	v := l.bySubject[subject]
	return v, time.Until(v.expiry) > 0
}

func (l *leasedVersions) put(subject string, v subjectVersions) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.bySubject == nil {
		l.bySubject = map[string]subjectVersions{}
	}
	if len(l.bySubject) >= l.sweepAt {
		maps.DeleteFunc(l.bySubject, func(_ string, old subjectVersions) bool { return time.Until(old.expiry) <= 0 })
		l.sweepAt = 2*len(l.bySubject) + 16
	}
	l.bySubject[subject] = v
}

// versionsOf returns versions that reflect every change before the call. A subject that does not exist has none.
func (s *Session) versionsOf(subject string) (subjectVersions, error) {
	if v, ok := s.cache.versions.get(subject); ok {
		return v, nil
	}
	asked := time.Now()
	answer, err := s.cache.Ask(s.ctx, &registry.Request{Op: registry.ListVersions, Subject: subject, Deleted: true})
	if err != nil {
		return subjectVersions{}, err
	}
	v := subjectVersions{list: make([]versionID, len(answer.Versions)), revision: answer.Revision, expiry: asked.Add(registry.Lease)}
	for i := range v.list {
		v.list[i] = versionID{answer.Versions[i].ID, answer.LifetimeOf(i)}
	}
	if answer.Leased {
		s.cache.versions.put(subject, v)
	}
	return v, nil
}
