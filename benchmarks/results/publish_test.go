//go:build linux

package main

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const machineLine = "2 processors (model), go1, linux/amd64\n\n"

// measured fills a work directory with invented outputs. Every ratio to Kafka is 2, except those given by id.
func measured(t *testing.T, o origin, ratios map[string]string) (dir, root string) {
	t.Helper()
	root = t.TempDir()
	dir = runOf(t, root, &o).dir
	texts := map[string]string{
		"workloads": "| Workload | Kafka 4 | Wasmill / Kafka 4 | Wasmill (Kafka protocol) / Kafka 4 | CPU ratio to Kafka |\n|---|---|---|---|---|\n",
		"client": "| Client | Workload | Wasmill, k/s | Kafka, k/s | Client CPU ratio |\n|---|---|---|---|---|\n" +
			"| python | `client-1k-1` | 9 | 9 | 1.70 (1.60–1.80) |\n| python | `client-100b-1` | 9 | 9 | 1.50 (1.40–1.60) |\n" +
			"| python | `consume-1k` | 9 | " + cmp.Or(ratios["client/kafka"], "9") + " | 0.80 (0.70–0.90) |\n",
		"code":     codeOutput(ratios),
		"security": "BenchmarkAuthentication/fetch-64KiB-2 5 0.6 tls/open 0.9 tokens/open\n",
		"transactions": "BenchmarkTransactions/a/b-2 5 300 transactions/s\nBenchmarkTransactions/a/b-2 5 500 transactions/s\n" +
			"BenchmarkQueue/c-2 5 400 records/s\n",
	}
	for _, id := range slices.Sorted(maps.Keys(labels)) {
		section, name, _ := strings.Cut(id, "/")
		ratio, cold := strings.CutSuffix(cmp.Or(ratios[id], "2.00 (1.90–2.10)"), " cold")
		kafka := map[bool]string{false: "9 k", true: "9 k ‡"}[cold]
		if section == "workloads" {
			texts[section] += fmt.Sprintf("| `%s`: what | %s | 0.01 | %s | 0.30 |\n", name, kafka, ratio)
			continue
		}
		texts[section] += fmt.Sprintf("`%s`: what.\n\n| System | Records per second | Ratio to Kafka | CPU ratio to Kafka |\n|---|---|---|---|\n"+
			"| Wasmill, fsync | 9 k ‡ | 0.01 | 0.02 |\n| Wasmill (Kafka protocol), fsync | 9 k | %s | 0.30 |\n| Kafka 4, no fsync | %s | - | - |\n\n",
			name, ratio, kafka)
	}
	for _, s := range sections {
		text := s.command + "\n" + machineLine + cmp.Or(texts[s.name], "| "+s.name+" |\n|---|\n| 1 |\n")
		check(t, os.WriteFile(filepath.Join(dir, s.name+".out"), []byte(text), 0o644))
	}
	check(t, os.WriteFile(filepath.Join(dir, chartFile), []byte("<svg/>"), 0o644))
	check(t, os.WriteFile(filepath.Join(root, "README.md"), []byte("top\n"+beginMarker+"old\n"+endMarker+codeMarker+endMarker+"end\n"), 0o644))
	return dir, root
}

func read(t *testing.T, path ...string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(path...))
	check(t, err)
	return string(b)
}

func TestPage(t *testing.T) {
	dir, root := measured(t, origin{Commit: "abc"}, nil)
	check(t, publish(dir, root))
	page := read(t, root, "benchmarks/RESULTS.md")
	wanted := []string{
		"| Commit | abc |", "| `a/b` | 400 (300–500) |", "| `fetch-64KiB` | 0.90 (0.90–0.90) | 0.60 (0.60–0.60) |",
	}
	for _, s := range sections {
		wanted = append(wanted, output{Command: s.command}.Shell())
	}
	for _, want := range wanted {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
	if strings.Contains(page, machineLine) || read(t, root, "benchmarks", chartFile) != "<svg/>" {
		t.Error("the page repeats a banner, or the chart is wrong")
	}
}

func TestUpdatedSectionsNameTheirCommit(t *testing.T) {
	dir, root := measured(t, origin{Commit: "abc"}, nil)
	update := runOf(t, root, &origin{Commit: "def"}).dir
	check(t, os.WriteFile(filepath.Join(update, "backup.out"), []byte("again\n| newer |\n|---|\n| 2 |\n"), 0o644))
	check(t, publish(dir, root, update))
	page := read(t, root, "benchmarks/RESULTS.md")
	if !strings.Contains(page, "again\n```\n\nMeasured at commit def.\n\n| newer |") || strings.Count(page, "Measured at commit") != 1 ||
		!strings.Contains(page, "| Commit | abc |") || strings.Contains(page, "| backup |") {
		t.Errorf("the page is:\n%s", page)
	}
	wantError(t, publish(dir, root, runOf(t, root, &origin{Commit: "def", Hostname: "other"}).dir), "only its commit may differ")
}

func TestHeadlineEndsWithTheWorstRow(t *testing.T) {
	for _, worst := range []string{"stateless/pipeline-varied", "workloads/consume-1k", "replicated/keyed"} {
		dir, root := measured(t, origin{}, map[string]string{worst: "0.50 (0.40–0.60) † cold", "stateful/lookup": "0.90"})
		check(t, publish(dir, root))
		readme := read(t, root, "README.md")
		last := "| " + labels[worst].text + " | 0.50 (0.40–0.60) † ‡ | 0.30 |\n\n"
		if !strings.Contains(readme, "| 2.00 (1.90–2.10) | 0.30 |\n"+last) || strings.Contains(readme, "0.90") || strings.Contains(readme, "old") ||
			!strings.HasPrefix(readme, "top\n"+beginMarker) || !strings.HasSuffix(readme, endMarker+"end\n") {
			t.Errorf("with %s as the worst row:\n%s", worst, readme)
		}
	}
}

func TestIncompleteRunsAndTrialsLeaveTheTreeAlone(t *testing.T) {
	for name, c := range map[string]struct {
		trial         bool
		section, text string
		want          string
	}{
		"trial":         {trial: true},
		"missing":       {section: "backup", want: "backup is not measured"},
		"no table":      {section: "backup", text: "command\nplain text\n", want: "no table"},
		"no comparison": {section: "workloads", text: "command\n| a |\n|---|\n| 1 |\n", want: "no ratio"},
		"no job":        {section: "code", text: "command\n| a |\n|---|\n| 1 |\n", want: "no job total-rust"},
		"no metric":     {section: "security", text: "command\nPASS\n", want: "no tokens/open"},
	} {
		t.Run(name, func(t *testing.T) {
			dir, root := measured(t, origin{Trial: c.trial}, nil)
			if file := filepath.Join(dir, c.section+".out"); c.text != "" {
				check(t, os.WriteFile(file, []byte(c.text), 0o644))
			} else if c.section != "" {
				check(t, os.Remove(file))
			}
			if err := publish(dir, root); c.trial {
				check(t, err)
			} else {
				wantError(t, err, c.want)
			}
			if _, err := os.Stat(filepath.Join(root, "benchmarks")); err == nil || !strings.Contains(read(t, root, "README.md"), "old") {
				t.Error("the tree was written")
			}
		})
	}
}

func TestReadmeHasTheMarkers(t *testing.T) {
	for _, marker := range []string{beginMarker, codeMarker} {
		if _, rest, _ := strings.Cut(read(t, "../../README.md"), marker); !strings.Contains(rest, endMarker) {
			t.Errorf("README.md lacks %q or %q", marker, endMarker)
		}
	}
}
