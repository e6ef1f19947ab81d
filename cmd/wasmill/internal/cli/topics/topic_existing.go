package topics

import (
	"cmp"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// reportExisting tells the user of --if-absent that nothing was created, and which of the given settings the topic lacks.
func (a commands) reportExisting(t *client.Topic, spec client.TopicSpec) {
	var differences []string
	differ := func(name string, actual, wanted any) {
		differences = append(differences, fmt.Sprintf("%s is %v, not %v", name, actual, wanted))
	}
	if spec.Partitions != 0 && spec.Partitions != t.Partitions {
		differ("partitions", t.Partitions, spec.Partitions)
	}
	if spec.Replication != 0 && spec.Replication != t.Replication {
		differ("replication", t.Replication, spec.Replication)
	}
	for _, key := range slices.Sorted(maps.Keys(spec.Config)) {
		if actual := cmp.Or(t.Config[key], t.Effective[key]); !sameSetting(actual, spec.Config[key]) {
			differ(key, cmp.Or(actual, "unset"), spec.Config[key])
		}
	}
	if len(differences) == 0 {
		a.Say("Topic %s already exists.", t.Name)
		return
	}
	a.Warn("topic %s already exists, and its settings differ: %s. To change them, run 'wasmill topic alter %[1]s'",
		t.Name, strings.Join(differences, "; "))
}

// sameSetting ignores the spelling of numbers and the order of lists.
func sameSetting(a, b string) bool {
	x, _, errX := big.ParseFloat(a, 10, 64, big.ToNearestEven)
	y, _, errY := big.ParseFloat(b, 10, 64, big.ToNearestEven)
	if errX == nil && errY == nil {
		return x.Cmp(y) == 0
	}
	return slices.Equal(slices.Sorted(strings.SplitSeq(a, ",")), slices.Sorted(strings.SplitSeq(b, ",")))
}
