package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/wasmill/wasmill/cmd/internal/release"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/config"
)

const chartDir = "../../docs/deploy/chart/"

// settingChoices lists the values of the string settings that take only a few.
var settingChoices = map[string][]string{
	"log-format": {"text", "json"}, "log-level": {"debug", "info", "warn", "error"}, "tier-encryption": {"s3", "kms", "dsse-kms"},
	"tier-checksum": {"md5", "crc32c"},
}

func checkChoice(t *testing.T, setting, choice string) {
	t.Helper()
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	config.Flags(f)
	parseErr := f.Parse([]string{"--tier-store=s3://bucket/prefix", "--" + setting, choice}) // the encryption needs a store
	if _, err := config.Load(f, ""); parseErr != nil || err != nil {
		t.Errorf("%s=%s: %v, %v", setting, choice, parseErr, err)
	}
}

// settingSchemas returns a JSON Schema property for each flag. The chart's schema has a definition for each type.
func settingSchemas(t *testing.T) string {
	var lines []string
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	config.Flags(f)
	f.VisitAll(func(fl *pflag.Flag) {
		kind := cmp.Or(map[string]string{"mode": "string", "listener": "string"}[fl.Value.Type()], fl.Value.Type())
		schema := fmt.Sprintf(`{"$ref": "#/definitions/%s"}`, kind)
		if choices := settingChoices[fl.Name]; choices != nil {
			schema = `{"enum": ["` + strings.Join(choices, `", "`) + `"]}`
			for _, choice := range choices {
				checkChoice(t, fl.Name, choice)
			}
		}
		lines = append(lines, fmt.Sprintf("        %q: %s", fl.Name, schema))
	})
	return strings.Join(lines, ",\n") + "\n"
}

// TestChartSettings checks that the chart accepts exactly the broker's settings.
func TestChartSettings(t *testing.T) {
	const file = chartDir + "values.schema.json"
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	m := regexp.MustCompile(`(?s)^(.*?\n    "settings": \{.*?"properties": \{\n).*?(      \}\n.*)$`).FindSubmatch(text)
	if m == nil {
		t.Fatalf("%s has no place for the settings", file)
	}
	want := string(m[1]) + settingSchemas(t) + string(m[2])
	var schema struct{ Definitions map[string]any }
	if err := json.Unmarshal([]byte(want), &schema); err != nil {
		t.Fatal(err)
	}
	for _, reference := range regexp.MustCompile(`#/definitions/(\w+)`).FindAllStringSubmatch(want, -1) {
		if schema.Definitions[reference[1]] == nil {
			t.Errorf("%s does not define the type %s", file, reference[1])
		}
	}
	if *update {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(text) != want {
		t.Errorf("the settings in %s differ from the flags; run make generate", file)
	}
}

func TestChartVersion(t *testing.T) {
	text, err := os.ReadFile(chartDir + "Chart.yaml")
	if want := fmt.Sprintf("\nversion: %[1]s\nappVersion: %[1]s\n", release.Number); !strings.Contains(string(text), want) {
		t.Errorf("Chart.yaml lacks %q (%v)", want, err)
	}
}
