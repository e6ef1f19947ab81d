package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestLocalTestsSupplyTables(t *testing.T) {
	module, err := os.ReadFile("../../sdk/c/examples/table/table.wasm")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for name, text := range map[string]string{
		"join.wasm":      string(module),
		"plugin.json":    `{"name":"join","module":"join.wasm"}`,
		"rows.ndjson":    `{"key":"ann","value":"Paris"}`,
		"records.ndjson": `{"key":"ann"}`,
		"cases.json": `[
			{"name":"joins","config":{"table":"users"},"tables":{"users":{"ann":{"city":"Paris"}}},"records":[
				{"key":"ann","outputs":[{"value":{"city":"Paris"}}]}, {"key":"bob","becomes":"dropped"}]},
			{"name":"has its own rows","config":{"table":"users"},"tables":{"users":{}},"records":[{"key":"ann","becomes":"dropped"}]}]`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if code, out, errs := run(t, "plugin", "test", dir); code != 0 || out != "ok      joins\nok      has its own rows\n" {
		t.Errorf("exit %d\n%s%s", code, out, errs)
	}
	file, rows := filepath.Join(dir, "join.wasm"), "users="+filepath.Join(dir, "rows.ndjson")
	for _, c := range []struct {
		module, table string
		code          int
		want          string
	}{
		{file, rows, 0, `"Paris"`},
		{file, "users", 2, "users=FILE"},
		{"join", rows, 2, "reads the broker's tables"},
	} {
		code, out, errs := run(t, "module", "test", c.module, "--config", `{"table":"users"}`, "--table", c.table,
			"--file", filepath.Join(dir, "records.ndjson"))
		if code != c.code || !strings.Contains(out+errs, c.want) {
			t.Errorf("%s --table %s: exit %d\n%s%s", c.module, c.table, code, out, errs)
		}
	}
}
