package metadata

import (
	"strconv"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

// AdoptObjects lets a cluster delete the objects of an ancestor in the tier store. It does not pass to a copy of the
// cluster, because a copy has another directory.
type AdoptObjects struct {
	Directory string `json:"directory"` // of the cluster in the store
	Origin    string `json:"origin"`    // the ancestor's directory
}

func (AdoptObjects) kind() (string, int) { return "adopt_objects", 1 }

func (c AdoptObjects) apply(next *Image, _ time.Time) (Result, error) {
	if c.Directory == "" || c.Origin == "" || c.Directory == c.Origin {
		return Result{}, errcode.New(errcode.InvalidRequest, "an adoption needs two different directories")
	}
	key := adoptedPrefix(c.Directory) + c.Origin
	if next.counters.Get(key) != 0 {
		return Result{}, nil
	}
	next.counters = next.counters.With(key, 1)
	return Result{Changed: true}, nil
}

func adoptedPrefix(directory string) string { return counterKey("adopted", directory) + "/" }

// Adopted returns the origins of AdoptObjects for a directory.
func (l Lineage) Adopted(directory string) []string { return l.countersBelow(adoptedPrefix(directory)) }

// Ancestor is a cluster that another one was restored, copied or recovered from.
type Ancestor struct {
	ClusterID string
	Copy      uint64 // see Lineage.Copy
}

// Ancestors lists the clusters that this one continues.
func (l Lineage) Ancestors() (all []Ancestor) {
	for _, name := range l.countersBelow(ancestorCounter("")) {
		id, number, _ := strings.Cut(name, "/")
		if copied, err := strconv.ParseUint(number, 10, 64); err == nil {
			all = append(all, Ancestor{id, copied})
		}
	}
	return all
}

// countersBelow returns the rest of each counter's key that has a prefix.
func (l Lineage) countersBelow(prefix string) (names []string) {
	for key := range l.Image.counters.All() {
		if name, ok := strings.CutPrefix(key, prefix); ok {
			names = append(names, name)
		}
	}
	return names
}

// HasTierMarks reports whether the cluster, or one whose objects it has inherited, has used a tier store.
func (l Lineage) HasTierMarks() bool { return len(l.countersBelow(counterKey("tier", ""))) > 0 }
