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
	if _, err := exec.LookPath("cc"); err != nil {
		t.Skip("needs a C compiler")
	}
	program := filepath.Join(t.TempDir(), "driver")
	cc := exec.CommandContext(t.Context(), "cc", "-I.", "-o", program, "examples/state/state.c", "-xc", "-")
	cc.Stdin = strings.NewReader(stateDriver)
	if out, err := cc.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	conformance.StateRunner(t, "../spec/state-vectors.json", false, func(steps []string) []string {
		out, err := exec.CommandContext(t.Context(), program, steps...).Output()
		if err != nil {
			t.Fatal(err)
		}
		return strings.Split(strings.TrimSuffix(string(out), "\n"), "\n")
	})
}
