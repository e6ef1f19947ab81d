// Package shareconfig declares the settings of a share group. They have Kafka's names.
package shareconfig

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

// DeadLetterKey is the setting that names the dead-letter topic.
const DeadLetterKey = "errors.deadletterqueue.topic.name"

// Config is the meaning of a group's settings.
type Config struct {
	// Earliest, or else Age if it is not negative, says where the group begins in a topic. The default is the end.
	Earliest bool
	Age      time.Duration

	Lock            time.Duration
	MaxDeliveries   int64
	PartitionLocks  int64
	Renew           bool
	DeadLetterTopic string

	SessionTimeout, HeartbeatInterval time.Duration
}

type setting struct {
	preset string
	parse  func(c *Config, value string) error
}

var settings = map[string]setting{
	"share.auto.offset.reset": {"latest", parseReset},
	"share.record.lock.duration.ms": {"30000", func(c *Config, v string) error {
		return parseMillis(&c.Lock, v, time.Second, 12*time.Hour)
	}},
	"share.delivery.count.limit": {"5", func(c *Config, v string) error {
		return parseInt(&c.MaxDeliveries, v, 1, 10_000)
	}},
	"share.partition.max.record.locks": {"2000", func(c *Config, v string) error {
		return parseInt(&c.PartitionLocks, v, 1, 100_000)
	}},
	"share.session.timeout.ms": {"45000", func(c *Config, v string) error {
		return parseMillis(&c.SessionTimeout, v, 6*time.Second, time.Hour)
	}},
	"share.heartbeat.interval.ms": {"1000", func(c *Config, v string) error {
		return parseMillis(&c.HeartbeatInterval, v, 500*time.Millisecond, time.Minute)
	}},
	"share.renew.acknowledge.enable": {"true", func(c *Config, v string) error {
		if c.Renew = strings.EqualFold(v, "true"); !c.Renew && !strings.EqualFold(v, "false") {
			return errors.New("use true or false")
		}
		return nil
	}},
	"share.isolation.level": only("read_committed", "share groups never receive aborted records"),
	DeadLetterKey: {"", func(c *Config, v string) error {
		c.DeadLetterTopic = v
		return nil
	}},
	"errors.deadletterqueue.copy.record.enable": only("true", "a dead letter always has the key and the value"),
}

// only is a setting that has one valid value.
func only(value, why string) setting {
	return setting{value, func(_ *Config, v string) error {
		if !strings.EqualFold(v, value) {
			return fmt.Errorf("use %s, because %s", value, why)
		}
		return nil
	}}
}

func parseInt(into *int64, value string, least, most int64) (err error) {
	if *into, err = strconv.ParseInt(value, 10, 64); err != nil || *into < least || *into > most {
		return fmt.Errorf("use a number from %d to %d", least, most)
	}
	return nil
}

func parseMillis(into *time.Duration, value string, least, most time.Duration) error {
	var ms int64
	err := parseInt(&ms, value, least.Milliseconds(), most.Milliseconds())
	*into = time.Duration(ms) * time.Millisecond
	return err
}

// byDuration matches an ISO 8601 duration in days, hours, minutes and seconds.
var byDuration = regexp.MustCompile(`^by_duration:(?i)P(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d+)?)S)?)?$`)

func parseReset(c *Config, value string) error {
	c.Earliest, c.Age = value == "earliest", -1
	if c.Earliest || value == "latest" {
		return nil
	}
	parts := byDuration.FindStringSubmatch(value)
	if parts == nil || strings.Join(parts[1:], "") == "" {
		return errors.New("use earliest, latest, or by_duration: with a duration such as P1DT12H")
	}
	const century = 100 * 365 * 24 * 3600
	var seconds float64
	for i, unit := range []float64{24 * 3600, 3600, 60, 1} {
		n, _ := strconv.ParseFloat(parts[i+1], 64) // 0 for a missing part
		seconds += n * unit
	}
	c.Age = time.Duration(min(seconds, century) * float64(time.Second))
	return nil
}

// Defaults returns the default of each setting.
func Defaults() map[string]string {
	all := map[string]string{}
	for key, s := range settings {
		all[key] = s.preset
	}
	return all
}

// Of returns the meaning of values that have passed Check.
func Of(values map[string]string) Config {
	c, _ := parse(values)
	return c
}

func parse(values map[string]string) (c Config, _ error) {
	for key, s := range settings {
		value, set := values[key]
		if !set {
			value = s.preset
		}
		if err := s.parse(&c, value); err != nil {
			return c, errcode.New(errcode.InvalidConfig, "%s cannot be %.100q; %v", key, value, err)
		}
	}
	return c, nil
}

// Changed returns new values. A nil value in change restores a default, and replace restores all that change does not have.
func Changed(values map[string]string, change map[string]*string, replace bool) map[string]string {
	next := map[string]string{}
	if !replace {
		maps.Copy(next, values)
	}
	for key, value := range change {
		if value == nil {
			delete(next, key)
		} else {
			next[key] = *value
		}
	}
	return next
}

// maxValueBytes is the length of the longest topic name.
const maxValueBytes = 255

// Check refuses unknown keys and invalid values with INVALID_CONFIG.
func Check(values map[string]string) error {
	for key, value := range values {
		if _, known := settings[key]; !known {
			return errcode.New(errcode.InvalidConfig, "a group has no setting %.100q; use %s", key,
				strings.Join(slices.Sorted(maps.Keys(settings)), ", "))
		}
		if len(value) > maxValueBytes {
			return errcode.New(errcode.InvalidConfig, "the value of %s has more than %d bytes", key, maxValueBytes)
		}
	}
	c, err := parse(values)
	if err == nil && c.HeartbeatInterval >= c.SessionTimeout {
		return errcode.New(errcode.InvalidConfig, "share.heartbeat.interval.ms must be less than share.session.timeout.ms")
	}
	return err
}
