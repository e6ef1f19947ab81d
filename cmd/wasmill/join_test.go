package main

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/wasmill/wasmill/core/api"
)

// TestRefusedBrokersAreNoMembers: a start that fails for its --broker-id or --data says what to do, and leaves the cluster
// without a broker that would never come.
func TestRefusedBrokersAreNoMembers(t *testing.T) {
	dir := t.TempDir()
	first := serve(t, filepath.Join(dir, "first"), "--peer", "127.0.0.1:0")
	join := []string{"--peer", "127.0.0.1:0", "--join", strings.TrimPrefix(first.url, "http://")}
	second := serve(t, filepath.Join(dir, "second"), join...)
	second.stop(t, syscall.SIGTERM)
	alone := serve(t, filepath.Join(dir, "alone"), "--peer", "127.0.0.1:0")
	alone.stop(t, syscall.SIGTERM)
	for _, c := range []struct{ data, id, says, hint string }{
		{"second", "7", "belongs to broker 2, and this is broker 7", "Set --broker-id"},
		{"new", "1", "DUPLICATE_BROKER_REGISTRATION", "Omit --broker-id"},
		{"alone", "1", "INCONSISTENT_CLUSTER_ID", "empty directory"},
	} {
		args := []string{"serve", "--http", "127.0.0.1:0", "--data", filepath.Join(dir, c.data), "--broker-id", c.id}
		if code, _, errs := run(t, append(args, join...)...); code == 0 || !strings.Contains(errs, c.says) || !strings.Contains(errs, c.hint) {
			t.Errorf("%s as broker %s: exit %d\n%s", c.data, c.id, code, errs)
		}
	}
	_, out, _ := run(t, "cluster", "status", "--json", "--server", first.url)
	var cluster api.Cluster
	if err := json.Unmarshal([]byte(out), &cluster); err != nil || len(cluster.Brokers) != 2 {
		t.Errorf("%d brokers, %v", len(cluster.Brokers), err)
	}
	first.stop(t, syscall.SIGTERM)
}

// TestRemovedBrokersEnd: the process of a broker that was removed says so and what to do, and so does each later start.
func TestRemovedBrokersEnd(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	dir := t.TempDir()
	first := serve(t, filepath.Join(dir, "first"), "--peer", "127.0.0.1:0")
	join := []string{"--peer", "127.0.0.1:0", "--join", strings.TrimPrefix(first.url, "http://")}
	second := serve(t, filepath.Join(dir, "second"), join...)
	if code, _, errs := run(t, "cluster", "remove", "2", "--server", first.url); code != 0 {
		t.Errorf("exit %d: %s", code, errs)
	}
	err := second.cmd.Wait()
	says := func(errs string) bool {
		return strings.Contains(errs, "the cluster has removed this broker") && strings.Contains(errs, "an empty directory in --data")
	}
	if err == nil || !says(second.errs.String()) {
		t.Errorf("%v\n%s", err, second.errs.String())
	}
	again := []string{"serve", "--http", "127.0.0.1:0", "--data", filepath.Join(dir, "second")}
	for _, args := range [][]string{append(again, join...), append(again, "--peer", "127.0.0.1:0")} {
		if code, _, errs := run(t, args...); code == 0 || !says(errs) {
			t.Errorf("%q: exit %d\n%s", args, code, errs)
		}
	}
	first.stop(t, syscall.SIGTERM)
}
