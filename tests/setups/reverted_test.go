package setups

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/tests/harness"
)

// revertVariable names the fix that the broken broker reverts.
const revertVariable = "TEST_REVERTED_FIX"

// rareSaves makes a derivation save its position only when it must, if its variable is set. A kill then repeats many
// records, whatever the timing.
const rareSavesVariable = "TEST_RARE_SAVES"

var rareSaves = harness.Change{
	File: "core/stream/derive/save.go", Old: "return !moved && !t.moreArrives(ctx) || time.Since(t.commit.SavedAt()) > saveInterval(t.state.table) ||",
	New: `return environment.Getenv("` + rareSavesVariable + `") == "" && (!moved && !t.moreArrives(ctx) || time.Since(t.commit.SavedAt()) > saveInterval(t.state.table)) ||`,
}

// reversion restores a fault of an earlier release, or removes a safeguard. In its change, REVERTED is a condition that holds if revertVariable
// selects it.
type reversion struct {
	change harness.Change
	seed   uint64 // a set-up that shows the fault, whatever the timing
	check  string // the check that must report it

	flow      bool // the seed is that of a flow
	rareSaves bool
}

// reversions need new seeds after a change to the generator. Choose set-ups that have the kinds in the comments.
var reversions = table[reversion]{
	// A backlog for the rekey stage of "windows", whose source has several partitions.
	"watermarks": {seed: 132, check: checkAccount, change: harness.Change{
		File: "core/stream/derive/internal/eventtime/tick.go", Old: "if s.commit.Plan().Held ||", New: "if REVERTED || s.commit.Plan().Held ||",
	}},
	// A split in a pipeline, and a Kafka producer.
	"order of added records": {seed: 382, check: checkOrder, change: harness.Change{
		File: "core/stream/transform/rebuild.go", Old: "own, extras = x.place(own)",
		New: `if REVERTED {
			extras = slices.DeleteFunc(slices.Clone(own), func(e pipeline.Emitted) bool { return !e.Extra })
			own = slices.DeleteFunc(slices.Clone(own), func(e pipeline.Emitted) bool { return e.Extra })
		} else {
			own, extras = x.place(own)
		}`,
	}},
	// A rename of a masked field.
	"redaction follows renames": {seed: 35, check: checkSecret, change: harness.Change{
		File: "core/stream/transform/schemas.go", Old: "abi.PlaceDerivation, s.Members",
		New: "abi.PlaceDerivation, s.Members; if REVERTED { stage.Paths, stage.Members = nil, nil }",
	}},
	// A lookup in a derivation, and a kill.
	"stored answers of lookups": {seed: 14081, check: checkAccount, rareSaves: true, change: harness.Change{
		File: "core/stream/derive/answerlog.go", Old: "earlier != nil &&", New: "!REVERTED && earlier != nil &&",
	}},
	// A replay of dead letters.
	"dead letters resume at their stage": {seed: 23, check: checkRecords, change: harness.Change{
		File: "core/broker/internal/deadletter/plan.go", Old: "return resume.Find(", New: "if REVERTED { return 0, nil }; return resume.Find(",
	}},
	// An upgrade that adds or removes "unique ids" before "unique".
	"state follows its stage": {seed: 542, check: checkRecords, change: harness.Change{
		File: "core/stream/transform/load.go", Old: "StateName: s.StateName,", New: "StateName: map[bool]string{false: s.StateName}[REVERTED],",
	}},
	// A paused filler.
	"joins wait for derivations": {flow: true, seed: 233, check: checkJoins, change: harness.Change{
		File: "core/stream/lookup/plan.go", Old: "n.Kind == flow.Derivation &&", New: "!REVERTED && n.Kind == flow.Derivation &&",
	}},
	// A table behind a paused link.
	"joins wait for links": {flow: true, seed: 2395, check: checkJoins, change: harness.Change{
		File: "core/stream/lookup/plan.go", Old: "n.Kind == flow.Topic &&", New: "!REVERTED && n.Kind == flow.Topic &&",
	}},
	// Windows of a paused link and another stream, while the table has no link.
	"links hold the watermark": {flow: true, seed: 1775, check: checkAccount, change: harness.Change{
		File: "core/stream/derive/internal/eventtime/graph.go", Old: "linked := source != nil &&", New: "linked := !REVERTED && source != nil &&",
	}},
	// Windows by a field.
	"repartitioning": {flow: true, seed: 1714, check: checkWindows, change: harness.Change{
		File: "core/broker/internal/admin/grouping.go", Old: "c.Grouping = &a.Grouping", New: "if !REVERTED { c.Grouping = &a.Grouping }",
	}},
	// An apply with a backlog between two steps that change.
	"apply drains the old flow": {flow: true, seed: 1590, check: checkRecords, change: harness.Change{
		File: "core/broker/internal/deploy/schedule.go", Old: "p.choose(n, c)", New: "if !REVERTED { p.choose(n, c) }",
	}},
	// Default settings, and a stop of a derivation.
	"derivations pause by default": {flow: true, seed: 2251, check: checkRecords, change: harness.Change{
		File: "core/broker/internal/admin/deadlettertopics.go", Old: "s.OnError, s.DeadLetterTopic)",
		New: "s.OnError, s.DeadLetterTopic); if REVERTED && s.OnError == abi.OnErrorPause { s.OnError = abi.OnErrorDrop }",
	}},
	// Default settings, windows, and a future event in the first round of the only stream, which has one partition.
	"the future closes no window": {flow: true, seed: 2251, check: checkAccount, change: harness.Change{
		File: "core/stream/derive/internal/eventtime/graph.go", Old: "return streamtime.Present()",
		New: "if REVERTED { return 1 << 50 }; return streamtime.Present()",
	}},
}

// generateForReversion draws only the stages with which the seeds of reversions were chosen, so that a new one does not change their
// set-ups.
func generateForReversion(seed uint64) *setup {
	stages := table[drawStage]{}
	for _, name := range []string{"filter", "hash", "validate", "split", "route", "route to a missing topic", "unique ids"} {
		stages[name] = stageKinds[name]
	}
	return generateWith(stages, seed)
}

// brokenBinary builds one broker with all reversions, because each build is slow.
func brokenBinary(t *testing.T) string {
	changes := []harness.Change{rareSaves, importEnvironment(rareSaves.File)}
	for _, name := range reversions.names() {
		c := reversions[name].change
		c.New = strings.ReplaceAll(c.New, "REVERTED", fmt.Sprintf("(environment.Getenv(%q) == %q)", revertVariable, name))
		if changes = append(changes, c); !slices.Contains(changes, importEnvironment(c.File)) {
			changes = append(changes, importEnvironment(c.File))
		}
	}
	return harness.CombinedVariant(t, changes...)
}

func importEnvironment(file string) harness.Change {
	return harness.Change{File: file, Old: "import (", New: `import (environment "os";`}
}

func TestSetupsFindRevertedFixes(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	binary := brokenBinary(t)
	seeds := map[bool][]uint64{} // by reversion.flow
	generators := map[bool]func(uint64) *setup{false: generateForReversion, true: generateFlowForReversion}
	for _, name := range reversions.names() {
		fix := reversions[name]
		seeds[fix.flow] = append(seeds[fix.flow], fix.seed)
		t.Run(name, func(t *testing.T) {
			o := harness.Options{Binary: binary}
			if fix.rareSaves {
				o.Env = []string{rareSavesVariable + "=1"}
				reportFindings(t, runSeeds(t, o, generators[fix.flow], fix.seed))
			}
			o.Env = append(o.Env, revertVariable+"="+name)
			r := runSeeds(t, o, generators[fix.flow], fix.seed)[0]
			i := slices.IndexFunc(r.findings, func(f finding) bool { return f.check == fix.check })
			if i < 0 {
				t.Fatalf("seed %d: got %v, want a finding of the check %q\n%s", fix.seed, r.findings, fix.check, r.description)
			}
			t.Logf("seed %d: %v", fix.seed, r.findings[i])
		})
	}
	t.Run("nothing reverted", func(t *testing.T) {
		for flow, seeds := range seeds {
			slices.Sort(seeds)
			reportFindings(t, runSeeds(t, harness.Options{Binary: binary}, generators[flow], slices.Compact(seeds)...))
		}
	})
}
