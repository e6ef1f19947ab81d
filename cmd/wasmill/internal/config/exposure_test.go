package config

import (
	"strings"
	"testing"
)

func TestOpenPortNeedsAnExplicitAuthSetting(t *testing.T) {
	for _, flags := range []string{
		"--http 0.0.0.0:8640", "--http :8640", "--http [::]:8640", "--http broker-1:8640", "--kafka 10.0.0.1:9092",
		"--peer 0.0.0.0:8641", "--kafka-listener name=outside,listen=0.0.0.0:9094",
	} {
		args := strings.Fields(flags)
		if _, err := load(t, "", args...); err == nil || !strings.Contains(err.Error(), "--auth=off") {
			t.Errorf("%s: %v", flags, err)
		}
		for _, mode := range []string{"off", "log", "on"} {
			if _, err := load(t, "auth: "+mode, args...); err != nil {
				t.Errorf("%s with auth=%s: %v", flags, mode, err)
			}
		}
	}
	if _, err := load(t, "", "--http", "[::1]:1", "--kafka", "localhost:3", "--peer", "127.0.0.2:2"); err != nil {
		t.Error(err)
	}
}
