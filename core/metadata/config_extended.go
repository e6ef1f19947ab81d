package metadata

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// An extended configuration has the keys and values of Apache Kafka that ParseTopicConfig refuses. It needs agreed
// version 7, and a command must declare it: a log may hold commands with such settings that were refused, and must
// stay so.

const (
	keySegmentMs        = "segment.ms"
	keyMaxCompactionLag = "max.compaction.lag.ms"
	keyMinInSync        = "min.insync.replicas"
	keyFlushMessages    = "flush.messages"
	keyFlushMs          = "flush.ms"

	never         = "9223372036854775807"
	logAppendTime = "LogAppendTime"
)

// SetsExtendedKey reports whether a command has a setting that only an extended configuration has, or compression.type.
// A number that is out of range is no such setting.
func SetsExtendedKey(c Command) bool {
	var set map[string]string
	switch c := c.(type) {
	case CreateTopic:
		set = c.Config
	case AlterTopic:
		set = given(c.Config)
	}
	for key := range set {
		if _, extended := extendedKeys[key]; extended || key == keyCompressionType {
			return true
		}
	}
	return setsSubject(set) || setsAppendTime(set) || enablesTiering(set)
}

// extendedKey is a key that only an extended configuration has.
type extendedKey struct {
	preset string // Kafka's default; "" for a key that is accepted but not described
	set    func(*TopicConfig, string) error
}

var extendedKeys = map[string]extendedKey{
	keySegmentMs:        {"604800000", func(c *TopicConfig, v string) error { return setLimit(&c.SegmentAge, v) }},
	keyMaxCompactionLag: {never, func(c *TopicConfig, v string) error { return setLimit(&c.MaxCompactionLag, v) }},
	keyMinInSync:        {"1", setMinInSync},
	keyFlushMessages:    {never, checkFlushInterval},
	keyFlushMs:          {never, checkFlushInterval},

	keyKeySubject:   {"", func(c *TopicConfig, v string) error { return setSubject(&c.KeySubject, v) }},
	keyValueSubject: {"", func(c *TopicConfig, v string) error { return setSubject(&c.ValueSubject, v) }},

	keyRemote:       {"false", func(c *TopicConfig, v string) error { return setBool(&c.Tiering.Enabled, v) }},
	keyCopyDisable:  {"false", func(c *TopicConfig, v string) error { return setBool(&c.Tiering.CopyDisabled, v) }},
	keyDeleteRemote: {"false", func(c *TopicConfig, v string) error { return setBool(&c.Tiering.DeleteOnDisable, v) }},
	keyLocalMs:      {"-2", func(c *TopicConfig, v string) error { return setLocal(&c.Tiering.LocalMs, v) }},
	keyLocalBytes:   {"-2", func(c *TopicConfig, v string) error { return setLocal(&c.Tiering.LocalBytes, v) }},

	"message.timestamp.difference.max.ms": {"", only(never, "set "+keyTimestampBefore+" and "+keyTimestampAfter)},

	// These have no effect.
	"compression.gzip.level":                  {"-1", anyNumber},
	"compression.lz4.level":                   {"9", anyNumber},
	"compression.zstd.level":                  {"3", anyNumber},
	"file.delete.delay.ms":                    {"60000", anyNumber},
	"follower.replication.throttled.replicas": {"", anyText},
	"index.interval.bytes":                    {"4096", anyNumber},
	"leader.replication.throttled.replicas":   {"", anyText},
	"message.downconversion.enable":           {"", anyBool},
	"message.format.version":                  {"", anyText},
	"preallocate":                             {"false", anyBool},
	"segment.index.bytes":                     {"10485760", anyNumber},
	"segment.jitter.ms":                       {"0", anyNumber},
	"unclean.leader.election.enable":          {"false", anyBool},
}

// setLimit sets a duration for which 0 means no limit.
func setLimit(to *time.Duration, text string) error {
	ms, err := strconv.ParseInt(text, 10, 64)
	if err != nil || ms < 1 {
		return errors.New("must be at least 1 millisecond")
	}
	if ms <= maxRetentionMs {
		*to = time.Duration(ms) * time.Millisecond
	}
	return nil
}

func setMinInSync(c *TopicConfig, text string) error {
	if err := setInt(&c.MinInSync, text); err != nil || c.MinInSync < 1 {
		return errors.New("must be at least 1")
	}
	return nil
}

// checkFlushInterval accepts any interval where each write is synced anyway.
func checkFlushInterval(c *TopicConfig, text string) error {
	if c.Flush == FlushRelaxed && text != never {
		return errors.New("cannot be combined with flush=relaxed; set flush=fsync")
	}
	return anyNumber(c, text)
}

func only(value, reason string) func(*TopicConfig, string) error {
	return func(_ *TopicConfig, text string) error {
		if !strings.EqualFold(text, value) {
			return fmt.Errorf("must be %s: %s", value, reason)
		}
		return nil
	}
}

func anyNumber(_ *TopicConfig, text string) error { return setInt(new(int64), text) }

func anyText(*TopicConfig, string) error { return nil }

func anyBool(_ *TopicConfig, text string) error {
	if !strings.EqualFold(text, "true") && !strings.EqualFold(text, "false") {
		return errors.New("must be true or false")
	}
	return nil
}

// narrow replaces a value that only Kafka accepts by the nearest one that ParseTopicConfig accepts.
func narrow(key, value string) string {
	value = strings.TrimSpace(value)
	n, err := strconv.ParseInt(value, 10, 64)
	switch {
	case key == keyCleanupPolicy:
		policies := strings.Split(strings.ReplaceAll(value, " ", ""), ",")
		slices.Sort(policies)
		return strings.Join(slices.Compact(policies), ",")
	case key == keyCompressionType && slices.Contains([]string{"uncompressed", "gzip", "snappy", "lz4", "zstd"}, value):
		return "producer"
	case err != nil:
		return value
	case key == keyRetentionMs && n > maxRetentionMs, key == keyRetentionBytes && n < 0:
		n = Unlimited
	case (key == keyRetentionMs || key == keyRetentionBytes) && n == 0:
		n = 1
	case key == keyTombstoneMs, key == keyCompactionLag:
		n = min(n, maxRetentionMs)
	case key == keySegmentBytes && n <= math.MaxInt32:
		n = min(n, maxSegmentBytes)
	}
	return strconv.FormatInt(n, 10)
}

// ParseExtendedConfig reads the configuration of a stored topic, which may be extended. Errors are as in
// ParseTopicConfig.
func ParseExtendedConfig(set map[string]string) (TopicConfig, error) {
	base := make(map[string]string, len(set))
	for key, value := range set {
		if _, extended := extendedKeys[key]; !extended {
			base[key] = narrow(key, value)
		}
	}
	if setsAppendTime(set) {
		delete(base, keyTimestampType)
	}
	c, err := ParseTopicConfig(base)
	if err != nil {
		return TopicConfig{}, err
	}
	if setsAppendTime(set) { // the producer's timestamps are replaced, so any will do
		c.TimestampType, c.TimestampBeforeMs, c.TimestampAfterMs = logAppendTime, math.MaxInt64, math.MaxInt64
	}
	var faults []ConfigFault
	for key, value := range set {
		if k, extended := extendedKeys[key]; extended {
			if err := k.set(&c, strings.TrimSpace(value)); err != nil {
				faults = append(faults, ConfigFault{key, clip(value), err.Error()})
			}
		}
	}
	switch _, both := set[keyCompactionLag]; {
	case c.MaxCompactionLag == 0:
	case !both: // the other half is the time for which a segment stays active
		c.CompactionLag = min(c.CompactionLag, (c.MaxCompactionLag / 2).Truncate(time.Millisecond))
	case c.MaxCompactionLag < c.CompactionLag:
		faults = append(faults, ConfigFault{keyMaxCompactionLag, set[keyMaxCompactionLag], "must be at least " + keyCompactionLag})
	}
	return c, configError(faults)
}

// Deadline returns the topic's max.compaction.lag.ms, or 0 if it has none.
func (t *Topic) Deadline() (deadline time.Duration) {
	if text, set := t.Config[keyMaxCompactionLag]; set {
		_ = setLimit(&deadline, strings.TrimSpace(text)) // it was checked when it was set
	}
	return deadline
}

// SetDeadline returns the command that sets a topic's max.compaction.lag.ms, or resets it if deadline is 0.
func SetDeadline(topic string, deadline time.Duration) Command {
	var text *string
	if deadline > 0 {
		text = new(strconv.FormatInt(deadline.Milliseconds(), 10))
	}
	return Extend(AlterTopic{Name: topic, Config: map[string]*string{keyMaxCompactionLag: text}})
}

// UsesAppendTime reports whether the topic replaces the timestamps of its records.
func (t *Topic) UsesAppendTime() bool { return setsAppendTime(t.Config) }

func setsAppendTime(set map[string]string) bool {
	return strings.TrimSpace(set[keyTimestampType]) == logAppendTime
}

// checkConfig refuses the configuration that a topic is to have. given are the settings of the command.
func checkConfig(all, given map[string]string, extended bool, replication int16) error {
	if !extended {
		if _, err := ParseTopicConfig(given); err != nil {
			return err
		}
	}
	c, err := ParseExtendedConfig(all)
	if err == nil && c.MinInSync > majority(replication) {
		return configError([]ConfigFault{{keyMinInSync, clip(all[keyMinInSync]), fmt.Sprintf(
			"a write is acknowledged by %d of %d replicas; lower the setting or raise the replication factor",
			majority(replication), replication)}})
	}
	return err
}

func majority(replication int16) int { return int(replication)/2 + 1 }

// given returns the settings that a change does not reset.
func given(change map[string]*string) map[string]string {
	set := map[string]string{}
	for key, value := range change {
		if value != nil {
			set[key] = *value
		}
	}
	return set
}

// Extend returns a CreateTopic or AlterTopic with Extended and Tiered set if its settings need it.
func Extend(c Command) Command {
	needs := func(set map[string]string) bool {
		_, err := ParseTopicConfig(set)
		return err != nil
	}
	switch c := c.(type) {
	case CreateTopic:
		c.Extended, c.Tiered = needs(c.Config), enablesTiering(c.Config)
		return c
	case AlterTopic:
		c.Extended, c.Tiered = needs(given(c.Config)), enablesTiering(given(c.Config))
		return c
	}
	return c
}

// ExtendedDefaults returns the default of each key of an extended configuration.
func ExtendedDefaults(replication int16) map[string]string {
	defaults := DefaultTopicConfig().Map()
	for key, k := range extendedKeys {
		defaults[key] = k.preset
	}
	maps.DeleteFunc(defaults, func(_, value string) bool { return value == "" })
	defaults[keyMinInSync] = strconv.Itoa(majority(replication))
	return defaults
}
