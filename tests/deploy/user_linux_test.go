package deploy

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// fsGroup is that of the chart.
const fsGroup = 65532

// applyFSGroup does to a volume what the kubelet does: the files keep their owner, and the group may use them.
func applyFSGroup(volume string) error {
	return filepath.Walk(volume, func(name string, info fs.FileInfo, err error) error {
		if err == nil {
			err = os.Chown(name, -1, fsGroup)
		}
		if err != nil {
			return err
		}
		if info.IsDir() {
			return os.Chmod(name, info.Mode()|0o770|fs.ModeSetgid)
		}
		return os.Chmod(name, info.Mode()|0o660)
	})
}

func TestBrokerStartsWithAnotherPodUser(t *testing.T) {
	if _, err := exec.LookPath("setpriv"); err != nil || os.Getuid() != 0 {
		t.Skip("needs root and setpriv")
	}
	image, volume := t.TempDir(), t.TempDir()
	check(t, os.Chmod(filepath.Dir(image), 0o755))
	check(t, os.WriteFile(image+"/wasmill", must(os.ReadFile(must(harness.Binary())(t)))(t), 0o755))
	for i, user := range []int{fsGroup, 1000710000} {
		script := fmt.Sprintf("#!/bin/sh\ncd / && exec setpriv --reuid %d --regid %[1]d --groups %d --pdeathsig KILL %s/wasmill \"$@\"\n",
			user, fsGroup, image)
		check(t, os.WriteFile(image+"/start", []byte(script), 0o755))
		check(t, applyFSGroup(volume))
		b := harness.Start(t, harness.Options{Binary: image + "/start", Data: volume})
		run := func(args ...string) string {
			r := harness.Run(t, []string{"WASMILL_SERVER=" + b.URL}, args...)
			if r.Code != 0 {
				t.Fatalf("user %d: wasmill %q: %s", user, args, r.Stderr)
			}
			return r.Stdout
		}
		if i == 0 { // the pipeline leaves compiled code that belongs to this user
			harness.CreateTopic(t, b.Client(t), client.TopicSpec{Name: "orders", Partitions: 1})
			run("pipeline", "set", "orders", "--stage", "pii")
		}
		check(t, os.WriteFile(image+"/order", fmt.Append(nil, i), 0o600))
		run("produce", "orders", "--file", image+"/order")
		if got, want := run("consume", "orders"), []string{"0\n", "0\n1\n"}[i]; got != want {
			t.Errorf("user %d reads %q, want %q", user, got, want)
		}
		b.Stop(t)
	}
}
