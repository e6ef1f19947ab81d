package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/guard/admission"
)

func shareText(c admission.Consumer) string {
	switch {
	case c.Weight > 0:
		return fmt.Sprint("Weight ", c.Weight)
	case c.Share.Denominator > 0:
		return fmt.Sprintf("%d/%d", c.Share.Numerator, c.Share.Denominator)
	case c.Follows != "":
		return ""
	}
	return "Fixed"
}

func memoryTable() string {
	var b strings.Builder
	b.WriteString("| Budget | Use | Setting | Share | Go heap | MiB of 512 MiB | MiB of 2 GiB | MiB without a limit |\n")
	b.WriteString("|---|---|---|---|---|--:|--:|--:|\n")
	flags := map[string]string{}
	for _, c := range admission.Consumers() {
		flags[c.Name] = c.Flag
		setting, heap := "", map[bool]string{false: "Yes", true: "No"}[c.OffHeap]
		switch {
		case c.Flag != "":
			setting = "`" + c.Flag + "`"
		case c.Ratio.Numerator < c.Ratio.Denominator:
			setting = fmt.Sprintf("%d/%d of `%s`", c.Ratio.Numerator, c.Ratio.Denominator, flags[c.Follows])
		case c.Follows != "":
			setting = fmt.Sprintf("Equals `%s`", flags[c.Follows])
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s | %s |", c.Name, c.Use, setting, shareText(c), heap)
		for _, limit := range []int64{512 << 20, 2 << 30, 0} {
			plan := admission.NewPlan(admission.Settings{Limit: limit, Tiered: c.Tiered})
			size := fmt.Sprint(plan.Size(c.Name) >> 20)
			if c.Tiered || plan.Counted(c.Name) < plan.Size(c.Name) {
				size = "(" + size + ")"
			}
			fmt.Fprintf(&b, " %s |", size)
		}
		b.WriteString("\n")
	}
	return b.String()
}

func TestMemoryTable(t *testing.T) {
	const file = "../../docs/operations.md"
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	m := regexp.MustCompile(`(?s)^(.*<!-- memory: [^\n]*-->\n)(.*)(<!-- end of memory -->.*)$`).FindStringSubmatch(string(text))
	switch table := memoryTable(); {
	case m == nil:
		t.Fatal("there is no place for the memory table")
	case *update:
		if err := os.WriteFile(file, []byte(m[1]+table+m[3]), 0o644); err != nil {
			t.Fatal(err)
		}
	case m[2] != table:
		t.Errorf("the memory table in %s is stale; run: go test ./cmd/wasmill -run TestMemoryTable -update", file)
	}
}
