package crash

import (
	"os"
	"strings"

	"github.com/wasmill/wasmill/tests/harness"
)

// startCopy starts a second broker from a file copy of a member, beside the original and with its tier store. The copy
// must exit. The checks at the end of the round show that it has harmed nothing.
func (f *fleet) startCopy(number int) {
	f.heal() // the copy must be able to reach its original
	original, data := f.brokers[number], f.t.TempDir()
	original.Stop(f.t)
	if err := os.CopyFS(data, os.DirFS(original.Data)); err != nil {
		f.t.Fatal(err)
	}
	f.brokers[number] = original.Restart(f.t)
	copied := harness.Launch(f.t, f.store.Configure(harness.Options{
		Binary: f.binary, Env: f.machines[number].Env(), Data: data, Args: []string{"--join", f.urls[number], "--kafka", "off"},
	}))
	copied.Wait(f.t)
	if copied.ExitCode() == 0 || !strings.Contains(copied.Log(), "outdated copy") {
		f.t.Errorf("the copy of broker %s ended with exit code %d:\n%s", f.ids[number], copied.ExitCode(), copied.Log())
	}
	f.done["copies started"]++
}
