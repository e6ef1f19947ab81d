package c_test

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/sdk/conformance"
)

const stateDriver = `
#include "wasmill_state_test.h"

int main(int count, char **steps) {
    for (int i = 1; i < count; i++) {
        char *key = strchr(steps[i], ',') + 1, *value = strchr(key, ',');
        *value++ = 0;
        wmt_run_at(atoll(steps[i]), key, value);
        do {
            for (uint32_t n = 0; !wm_is_null(wmt_output(n).value); n++)
                printf("%.*s\n", (int)wmt_output(n).value.len, (const char *)wmt_output(n).value.ptr);
        } while (wmt_fire_timer());
    }
    return wmt_failures();
}`

func TestStateInTheNativeRunner(t *testing.T) {
	program := nativeProgram(t, "state", stateDriver)
	conformance.StateRunner(t, "../spec/state-vectors.json", false, func(steps []string) []string {
		out, err := exec.CommandContext(t.Context(), program, steps...).Output()
		if err != nil {
			t.Fatal(err)
		}
		return strings.Split(strings.TrimSuffix(string(out), "\n"), "\n")
	})
}

const tableDriver = `
#include "wasmill_table_test.h"

static char large[5000];

int main(void) {
    for (uint32_t i = 0; i < sizeof large - 1; i++) large[i] = 'x';
    wmt_set_row("users", "ann", "Paris");
    wmt_set_row("users", "bob", large);
    wmt_set_row("other", "eve", "Rome");
    wmt_check(wmt_start("{\"table\":\"users\"}"));
    wmt_check(wmt_run("ann", "v") == WMT_CHANGED && wm_equal(wmt_output(0).value, wm_str("Paris")));
    wmt_check(wmt_run("bob", "v") == WMT_CHANGED && wm_equal(wmt_output(0).value, wm_str(large)));
    wmt_check(wmt_run("eve", "v") == WMT_DROPPED);
    wmt_set_row("users", "ann", NULL);
    wmt_check(wmt_run("ann", "v") == WMT_DROPPED);
    return wmt_failures();
}`

func TestTablesInTheNativeRunner(t *testing.T) {
	if out, err := exec.CommandContext(t.Context(), nativeProgram(t, "table", tableDriver)).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// nativeProgram compiles an example with the source of a test.
func nativeProgram(t *testing.T, example, driver string) string {
	t.Helper()
	if _, err := exec.LookPath("cc"); err != nil {
		t.Skip("needs a C compiler")
	}
	program := filepath.Join(t.TempDir(), "driver")
	cc := exec.CommandContext(t.Context(), "cc", "-std=c23", "-I.", "-o", program, filepath.Join("examples", example, example+".c"), "-xc", "-")
	cc.Stdin = strings.NewReader(driver)
	if out, err := cc.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return program
}
