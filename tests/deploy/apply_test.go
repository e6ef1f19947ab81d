//go:build unix

package deploy

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/tests/harness"
)

// chainManifest has two derivations, of which each has a version.
func chainManifest(first, second int) string {
	return fmt.Sprintf(`
topics: [{name: in}, {name: mid}, {name: out}]
modules: [{builtin: redact}]
derivations:
  - {name: first, topic: in, output: mid, stages: [{module: redact, config: {mask: [a], replacement: "v%d"}}]}
  - {name: second, topic: mid, output: out, stages: [{module: redact, config: {mask: [b], replacement: "v%d"}}]}
`, first, second)
}

// TestApplyDuringAnUpgrade runs the apply of both releases at each stage of an upgrade from a release that
// cannot switch several steps at once.
func TestApplyDuringAnUpgrade(t *testing.T) {
	skipIfShort(t)
	from := releases[slices.IndexFunc(releases, func(r release) bool { return r.format == metadata.TierVersion })]
	m := startOldCluster(t, from, harness.Release(t, from.commit))
	apply := func(binary string, broker int, manifest string, flags ...string) error {
		return m.cli(binary, broker).run(deadline(t), manifest, append([]string{"apply", "--no-trial", "-f", "-"}, flags...)...)
	}
	version := 0
	// changeStepwise ends with the built-in plugins of the current release.
	changeStepwise := func(brokers ...int) {
		t.Helper()
		for _, broker := range brokers {
			version++
			check(t, apply(m.old, broker, chainManifest(version, version)))
			both := apply(m.current, broker, chainManifest(-version, -version))
			if both == nil || !strings.Contains(both.Error(), "--allow-mixed second") {
				t.Fatalf("a change of two steps at broker %d: %v", broker, both)
			}
			check(t, apply(m.current, broker, chainManifest(-version, -version), "--allow-mixed", "second"))
			check(t, apply(m.current, broker, chainManifest(version, -version)))
		}
	}
	wantFormat := func(limit int) {
		t.Helper()
		if got := m.describe().FormatVersion; got > limit {
			t.Fatalf("the format version has risen to %d", got)
		}
	}
	changeStepwise(0)
	m.restart(0, true)
	changeStepwise(0, 1)
	hold := []string{"--hold-format-version", fmt.Sprint(from.format)}
	m.restart(1, true, hold...)
	m.restart(2, true)
	changeStepwise(2)
	wantFormat(from.format)

	m.restart(1, true)
	check(t, apply(m.current, 0, chainManifest(0, 0), "--dry-run"))
	wantFormat(from.format)
	m.restart(2, false)
	m.restart(2, true)

	await(t, "a switch", func() error { return apply(m.current, 0, chainManifest(0, 0)) })
	if got := m.describe().FormatVersion; got != metadata.KnownVersion {
		t.Errorf("the format version is %d after a switch", got)
	}
	check(t, apply(m.old, 1, chainManifest(7, 8)))
	check(t, m.cli(m.old, 2).run(deadline(t), `{"a":1,"b":2}`, "produce", "in"))
	consume := exec.CommandContext(deadline(t), m.current, "consume", "out", "--follow", "--count", "1", "--server", m.brokers[0].URL)
	if out := string(must(consume.Output())(t)); !strings.Contains(out, `{"a":"v7","b":"v8"}`) {
		t.Errorf("the flow has written %s", out)
	}
}
