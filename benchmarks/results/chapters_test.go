//go:build linux

package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestUpdateChangesOnlyItsChapter(t *testing.T) {
	dir, root := measured(t, origin{Commit: "abc"}, nil)
	check(t, publish(dir, root))
	file := filepath.Join(root, "benchmarks/RESULTS.md")
	whole := read(t, file)
	chosen, err := selectSections("iceberg")
	check(t, err)
	chapters, err := chaptersOf(chosen)
	check(t, err)
	r := runOf(t, root, &origin{Commit: "def", Machine: "another host"})
	check(t, os.WriteFile(filepath.Join(r.dir, "iceberg.out"), []byte(chosen[0].command+"\n| newer |\n|---|\n| 1 |\n"), 0o644))

	want := strings.Replace(whole, "| iceberg |", "Measured at commit def on another host.\n\n| newer |", 1)
	for _, before := range []string{whole, regexp.MustCompile(`(?s)## Iceberg\n.*?\n## `).ReplaceAllString(whole, "## ")} {
		check(t, os.WriteFile(file, []byte(before), 0o644))
		check(t, r.updateChapters(chosen, chapters))
		if got := read(t, file); got != want {
			t.Errorf("the page is:\n%s", got)
		}
	}
	check(t, os.WriteFile(file, []byte(whole+"\n## Renamed\n"), 0o644))
	wantError(t, r.updateChapters(chosen, chapters), `no chapter "Renamed"`)
}

func TestUpdateOfAllComparisonsWritesTheReadme(t *testing.T) {
	dir, root := measured(t, origin{Commit: "abc"}, nil)
	check(t, publish(dir, root))
	chosen, err := selectSections("replicated,failover,stateless,stateful,workloads")
	check(t, err)
	chapters, err := chaptersOf(chosen)
	check(t, err)
	r := run{origin: origin{Commit: "def", Machine: "another host"}, root: root}
	r.dir, _ = measured(t, r.origin, map[string]string{"stateless/keyed": "0.75"})
	check(t, r.updateChapters(chosen, chapters))
	if readme := read(t, root, "README.md"); !strings.Contains(readme, "| 0.75 | 0.30 |") || !strings.Contains(readme, "another host") {
		t.Errorf("the README is:\n%s", readme)
	}
	if page := read(t, root, pageFile); strings.Count(page, "commit def on another host") != len(chosen) {
		t.Errorf("the page is:\n%s", page)
	}
}

func TestUpdateRefusesSectionsThatItCannotPublish(t *testing.T) {
	for names, want := range map[string]string{"workloads": "README", "plugins": "section hostile", "code": "section client"} {
		chosen, err := selectSections(names)
		check(t, err)
		_, err = chaptersOf(chosen)
		wantError(t, err, want)
	}
	wantError(t, measureAndPublish(t.Context(), true, true, "iceberg"), "a trial")
}
