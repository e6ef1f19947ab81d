package metadata

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

// The settings of tiered storage. Earlier versions accept all of them without an effect, except keyRemote=true.
const (
	keyRemote       = "remote.storage.enable"
	keyCopyDisable  = "remote.log.copy.disable"
	keyDeleteRemote = "remote.log.delete.on.disable"
	keyLocalMs      = "local.retention.ms"
	keyLocalBytes   = "local.retention.bytes"

	// asRetention is the local retention that equals the topic's retention.
	asRetention = -2
)

// Tiering is a topic's configuration of tiered storage.
type Tiering struct {
	Enabled         bool
	CopyDisabled    bool // remote records stay readable, and no more are uploaded
	DeleteOnDisable bool
	// The local retention: Unlimited, positive, or 0 if the topic's retention applies.
	LocalMs, LocalBytes int64
}

// LocalRetention returns how long and how much each replica keeps of the records that the tier store has.
func (c TopicConfig) LocalRetention() (age time.Duration, bytes int64) {
	switch ms := c.Tiering.LocalMs; {
	case ms == 0:
		age = c.Retention
	case ms == Unlimited || ms > maxRetentionMs:
		age = Unlimited
	default:
		age = time.Duration(ms) * time.Millisecond
	}
	return age, cmp.Or(c.Tiering.LocalBytes, c.RetentionBytes)
}

// MarkTierStore records the mark by which brokers recognize the cluster's tier store, unless there is one. A copy of a
// cluster has another directory, and so gets its own.
type MarkTierStore struct {
	Directory string `json:"directory"` // of the cluster in the store
	Mark      uint64 `json:"mark"`
}

func (MarkTierStore) kind() (string, int) { return "mark_tier_store", 1 }

func (c MarkTierStore) apply(next *Image, _ time.Time) (Result, error) {
	if c.Directory == "" || c.Mark == 0 {
		return Result{}, errcode.New(errcode.InvalidRequest, "the mark of a tier store needs a directory and a number")
	}
	if (Lineage{next}).TierMark(c.Directory) != 0 {
		return Result{}, nil
	}
	next.counters = next.counters.With(counterKey("tier", c.Directory), c.Mark)
	return Result{Changed: true}, nil
}

// TierMark returns the mark of MarkTierStore, or 0.
func (l Lineage) TierMark(directory string) uint64 {
	return l.Image.counters.Get(counterKey("tier", directory))
}

func setBool(to *bool, text string) error {
	*to = strings.EqualFold(text, "true")
	return anyBool(nil, text)
}

// setLocal accepts any number, as earlier versions did. checkTiering refuses those that have no meaning.
func setLocal(to *int64, text string) error {
	err := setInt(to, text)
	switch *to {
	case asRetention:
		*to = 0
	case 0:
		*to = 1
	}
	return err
}

func enablesTiering(set map[string]string) bool {
	return strings.EqualFold(strings.TrimSpace(set[keyRemote]), "true")
}

// SetsTiering reports whether a CreateTopic or AlterTopic gives a setting of tiered storage, and whether it enables it.
func SetsTiering(c Command) (sets, enables bool) {
	var set map[string]string
	switch c := c.(type) {
	case CreateTopic:
		set = c.Config
	case AlterTopic:
		set = given(c.Config)
	}
	for _, key := range []string{keyRemote, keyCopyDisable, keyDeleteRemote, keyLocalMs, keyLocalBytes} {
		_, found := set[key]
		sets = sets || found
	}
	return sets, enablesTiering(set)
}

// checkTiering refuses the change from the configuration old to all. given are the settings of the command, and declared
// is its Tiered field.
func checkTiering(old, all, given map[string]string, declared bool) error {
	c, err := ParseExtendedConfig(all)
	if err != nil {
		return err
	}
	var faults []ConfigFault
	check := func(ok bool, key, reason string, args ...any) {
		if !ok {
			faults = append(faults, ConfigFault{key, clip(all[key]), fmt.Sprintf(reason, args...)})
		}
	}
	if !c.Tiering.Enabled {
		check(!enablesTiering(old) || c.Tiering.DeleteOnDisable, keyRemote,
			"disabling deletes the records in the tier store; set %s=true to confirm, or %s=true to only stop uploads",
			keyDeleteRemote, keyCopyDisable)
		return configError(faults)
	}
	check(declared || !enablesTiering(given), keyRemote, "must be false: there is no tiered storage")
	check(c.Cleanup == CleanupDelete, keyRemote, "cannot be combined with %s=%s: compacted topics stay local", keyCleanupPolicy, c.Cleanup)
	total := map[string]int64{keyLocalMs: c.Retention.Milliseconds(), keyLocalBytes: c.RetentionBytes}
	for key, local := range map[string]int64{keyLocalMs: c.Tiering.LocalMs, keyLocalBytes: c.Tiering.LocalBytes} {
		limit := strings.TrimPrefix(key, "local.")
		check(local >= Unlimited, key, "must be -2 (as %s), -1 (no limit) or at least 0", limit)
		if _, set := given[key]; set && total[key] > 0 { // a retention that is lowered later simply takes precedence
			check(local != Unlimited && local <= total[key], key, "must not exceed %s, which is %d", limit, total[key])
		}
	}
	return configError(faults)
}
