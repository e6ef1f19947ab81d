package metadata

import "testing"

func TestRestoreLowersMinInSyncWithTheReplication(t *testing.T) {
	was := Topic{Name: "orders", Partitions: 1, Replication: 5, Config: map[string]string{keyMinInSync: "3"}}
	for limit, want := range map[int16]string{0: "3", 4: "3", 3: "2", 1: "1"} {
		got, err := Restoration{MaxReplication: limit}.topic(NewImage(), was)
		if err != nil || got.Config[keyMinInSync] != want {
			t.Errorf("at most %d replicas: got %+v, %v; want %s=%s", limit, got, err, keyMinInSync, want)
		}
	}
}
