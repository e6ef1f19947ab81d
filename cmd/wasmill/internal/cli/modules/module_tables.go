package modules

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	client "github.com/wasmill/wasmill/sdk/client/go"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/textfile"
)

// sampleTables are the records of the lookup tables that a test creates in its temporary broker, by table.
type sampleTables map[string][]client.JSONRecord

// parseTableFlags reads the values of --table. A local module needs a file of rows for each table. A stored module reads
// the broker's tables, which a test must not write to.
func parseTableFlags(values []string, local bool) (names []string, tables sampleTables, err error) {
	tables = sampleTables{}
	for _, value := range values {
		name, file, hasFile := strings.Cut(value, "=")
		switch {
		case slices.Contains(names, name):
			return nil, nil, fmt.Errorf("table %q is given twice", name)
		case local && !hasFile:
			return nil, nil, fmt.Errorf("a module file runs without your broker's tables; give the rows as %s=FILE", name)
		case !local && hasFile:
			return nil, nil, fmt.Errorf("a stored module reads the broker's tables; write only %s, or test a module file", name)
		case local:
			if tables[name], err = readRows(file); err != nil {
				return nil, nil, err
			}
		}
		names = append(names, name)
	}
	return names, tables, nil
}

func readRows(file string) ([]client.JSONRecord, error) {
	text, err := textfile.Read(file)
	if err != nil {
		return nil, err
	}
	rows, err := parseRecords(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return rows, nil
}

// caseTables converts the tables of a test case, which map keys to values.
func caseTables(values map[string]map[string]json.RawMessage) (names []string, tables sampleTables) {
	tables = sampleTables{}
	for name, rows := range values {
		tables[name] = nil
		for key, value := range rows {
			row := client.NewJSONRecord([]byte(key), nil)
			row.Value = value
			tables[name] = append(tables[name], row)
		}
	}
	return slices.Sorted(maps.Keys(tables)), tables
}

// with runs f while the tables exist.
func (t sampleTables) with(ctx context.Context, c *client.Client, f func() error) (err error) {
	for name, rows := range t {
		spec := client.TopicSpec{Name: name, Partitions: 1, Config: map[string]string{"cleanup.policy": "compact"}}
		if _, err := c.CreateTopic(ctx, spec); err != nil {
			return fmt.Errorf("table %q: %w", name, err)
		}
		defer func() { err = errors.Join(err, c.DeleteTopic(ctx, name)) }()
		if len(rows) == 0 {
			continue
		}
		result, err := c.ProduceRecords(ctx, name, rows)
		if err == nil {
			err = result.Err()
		}
		if err != nil {
			return fmt.Errorf("table %q: %w", name, err)
		}
	}
	return f()
}
