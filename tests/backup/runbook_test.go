package backup

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/tests/launch"
)

// runbook returns the commands that docs/backup.md has under a mark.
func runbook(t *testing.T, mark string) string {
	t.Helper()
	text := must(os.ReadFile("../../docs/backup.md"))(t)
	m := regexp.MustCompile("(?s)<!-- " + mark + " -->\n```sh\n(.*?)\n```").FindSubmatch(text)
	if m == nil {
		t.Fatalf("docs/backup.md has no runbook %q", mark)
	}
	return string(m[1])
}

func shell(t *testing.T, script string, env ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
	path := filepath.Dir(must(harness.Binary())(t)) + ":" + os.Getenv("PATH")
	cmd.Env = append([]string{"PATH=" + path, "HOME=" + t.TempDir()}, env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

func TestRunbookForSeveralBrokers(t *testing.T) {
	slow(t)
	original, location, net := harness.Start(t, harness.Options{}), t.TempDir(), launch.LoopbackNetwork()
	fill(t, original.Client(t), "orders", 1)
	wasmill(t, nil, "backup", "create", location, "--server", original.URL)
	var brokers []*harness.Broker
	for id := 1; id <= 3; id++ {
		data := t.TempDir()
		script := strings.NewReplacer(
			"/backup/wasmill", location, "/var/lib/wasmill", data, "wasmill serve", "echo serve",
			"a.example", net+".1", "b.example", net+".2", "c.example", net+".3",
		).Replace(runbook(t, "several brokers"))
		_, args, _ := strings.Cut(shell(t, script, fmt.Sprint("ID=", id), fmt.Sprintf("HOST=%s.%d", net, id)), "\nserve ")
		brokers = append(brokers, harness.Launch(t, harness.Options{Data: data, Args: strings.Fields(args)}))
	}
	for _, b := range brokers {
		b.WaitReady(t)
	}
	awaitReplicas(t, brokers[2].Client(t), 3)
	expectSame(t, original.Client(t), brokers[2].Client(t), "orders")
}
