//go:build linux

package main

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// The names that benchmarks/peers gives to Wasmill's Kafka listener and to Apache Kafka begin with these words.
const (
	listenerName = "Wasmill (Kafka protocol)"
	kafkaName    = "Kafka "
)

// comparison is the throughput and the CPU time of Wasmill's Kafka listener relative to Apache Kafka's, on one job or workload.
type comparison struct {
	id                string // SECTION/NAME
	Label, Ratio, CPU string
	median            float64
	featured          bool
}

// labels describe the comparisons for the README, which always shows the featured ones.
var labels = map[string]struct {
	text     string
	featured bool
}{
	"stateless/pipeline":           {"Filter, redact and route JSON, against Kafka Streams", true},
	"stateless/pipeline-varied":    {"Filter, redact and route JSON of varied shapes, against Kafka Streams", false},
	"stateless/pipeline-avro":      {"Filter, redact and route Avro, against Kafka Streams", true},
	"stateless/pipeline-protobuf":  {"Filter, redact and route Protobuf, against Kafka Streams", false},
	"stateless/keyed-synced":       {"Write and read keyed records on 100 partitions; both brokers sync", true},
	"stateless/keyed":              {"Write and read keyed records on 100 partitions", true},
	"replicated/pipeline":          {"Filter, redact and route JSON with three replicas, against Kafka Streams", true},
	"replicated/keyed":             {"Write and read keyed records on 100 partitions with three replicas", true},
	"stateful/count":               {"Count per key, exactly once, against Kafka Streams", true},
	"stateful/regroup":             {"Count by a field with repartitioning, exactly once, against Kafka Streams", false},
	"stateful/lookup":              {"Join with a table, against Kafka Streams with RocksDB", false},
	"stateful/lookup-memory":       {"Join with a table, against Kafka Streams with the table in memory", true},
	"workloads/batch-1k-4":         {"Write 64 KiB batches on 4 connections; neither broker syncs", false},
	"workloads/batch-fsync-8-on-4": {"Write 64 KiB batches on 8 connections; both brokers sync", true},
	"workloads/client-1k-1":        {"Write 1 KiB records through franz-go; neither broker syncs", true},
	"workloads/client-100b-1":      {"Write 100 B records through franz-go; neither broker syncs", false},
	"workloads/client-fsync-1k":    {"Write 1 KiB records through franz-go; both brokers sync", false},
	"workloads/single-16":          {"Write one record per request on 16 connections; neither broker syncs", false},
	"workloads/single-fsync-16":    {"Write one record per request on 16 connections; both brokers sync", false},
	"workloads/fetch-4":            {"Fetch 1 MiB on 4 connections", true},
	"workloads/consume-1k":         {"Consume 1 KiB records through franz-go", false},
}

// feedsHeadline reports whether the README's table has figures of the section.
func (s section) feedsHeadline() bool {
	for id := range labels {
		if strings.HasPrefix(id, s.name+"/") {
			return true
		}
	}
	return false
}

// headline returns the featured comparisons and the worst of all, from the best to the worst.
func headline(outputs map[string]output) ([]comparison, error) {
	var all []comparison
	for _, s := range sections {
		if s.feedsHeadline() {
			for _, t := range outputs[s.name].tables() {
				all = append(all, comparisons(s.name, t)...)
			}
		}
	}
	for i := range all {
		c := &all[i]
		figure, _, _ := strings.Cut(c.Ratio, " ")
		var err error
		if c.median, err = strconv.ParseFloat(figure, 64); err != nil {
			return nil, fmt.Errorf("the ratio of %s: %w", c.id, err)
		}
	}
	// A change of a table's format must not hide a row, which could be the worst.
	for id := range labels {
		if !slices.ContainsFunc(all, func(c comparison) bool { return c.id == id && c.CPU != "" }) {
			return nil, fmt.Errorf("no ratio of the Kafka listener to Kafka for %s", id)
		}
	}
	slices.SortFunc(all, func(a, b comparison) int { return cmp.Or(cmp.Compare(b.median, a.median), cmp.Compare(a.id, b.id)) })
	all[len(all)-1].featured = true
	return slices.DeleteFunc(all, func(c comparison) bool { return !c.featured }), nil
}

// comparisons reads the table of a job, which has a row per system, or that of the workloads, which has a column.
func comparisons(section string, t table) (all []comparison) {
	add := func(description, ratio string, row map[string]string, cold bool) {
		name, _, _ := strings.Cut(strings.TrimPrefix(description, "`"), "`")
		id := section + "/" + name
		if cold {
			ratio += " ‡"
		}
		all = append(all, comparison{
			id: id, Label: cmp.Or(labels[id].text, "`"+id+"`"), Ratio: ratio, CPU: row["CPU ratio to Kafka"], featured: labels[id].featured,
		})
	}
	compared := func(system string) bool {
		return strings.HasPrefix(system, listenerName) || strings.HasPrefix(system, kafkaName)
	}
	rows := t.rows()
	coldJob := slices.ContainsFunc(rows, func(row map[string]string) bool {
		return compared(row["System"]) && strings.Contains(row["Records per second"], "‡")
	})
	for _, row := range rows {
		if strings.HasPrefix(row["System"], listenerName) {
			add(t.caption, row["Ratio to Kafka"], row, coldJob)
		}
		ratio, cold := "", false
		for title, cell := range row {
			if strings.HasPrefix(title, listenerName+" / "+kafkaName) {
				ratio = cell
			}
			cold = cold || compared(title) && strings.Contains(cell, "‡")
		}
		if ratio != "" {
			add(row["Workload"], ratio, row, cold)
		}
	}
	return all
}
