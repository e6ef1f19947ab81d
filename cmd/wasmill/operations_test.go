package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/config"
)

// load reads a configuration as serve would, from arguments and variables.
func load(t *testing.T, args []string, env map[string]string) config.Config {
	t.Helper()
	for name, value := range env {
		t.Setenv(name, value)
	}
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	config.Flags(f)
	if err := f.Parse(args); err != nil {
		t.Fatal(err)
	}
	if unused := config.Unused(os.Environ()); len(unused) > 0 {
		t.Errorf("%v have no effect", unused)
	}
	cfg, err := config.Load(f, "")
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

// TestUnitStartsABroker: the command of docs/deploy/wasmill.service is one that serve takes, and has room to stop.
func TestUnitStartsABroker(t *testing.T) {
	unit, err := os.ReadFile("../../docs/deploy/wasmill.service")
	if err != nil {
		t.Fatal(err)
	}
	command := regexp.MustCompile(`(?m)^ExecStart=/usr/local/bin/wasmill serve (.*)$`).FindSubmatch(unit)
	if command == nil {
		t.Fatal("it starts no broker")
	}
	cfg := load(t, strings.Fields(string(command[1])), nil)
	var stop int
	if _, err := fmt.Sscanf(string(regexp.MustCompile(`TimeoutStopSec=\d+`).Find(unit)), "TimeoutStopSec=%d", &stop); err != nil {
		t.Fatal(err)
	}
	if cfg.Data != "/var/lib/wasmill" || !strings.Contains(string(unit), "\nStateDirectory=wasmill\n") || float64(stop) <= cfg.ShutdownTimeout.Seconds() {
		t.Errorf("data in %s, %d s to stop within %v", cfg.Data, stop, cfg.ShutdownTimeout)
	}
}

// TestImageStartsABroker: the variables of the Dockerfile are settings, and keep the data where the volume is.
func TestImageStartsABroker(t *testing.T) {
	recipe, err := os.ReadFile("../../Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	env := map[string]string{}
	for _, m := range regexp.MustCompile(`(WASMILL_\w+)=(\S+)`).FindAllSubmatch(recipe, -1) {
		env[string(m[1])] = string(m[2])
	}
	if _, set := env["WASMILL_AUTH"]; set {
		t.Error("the image chooses an authentication mode for the operator")
	}
	cfg := load(t, []string{"--auth"}, env)
	if !strings.Contains(string(recipe), "\nVOLUME "+cfg.Data+"\n") || !strings.Contains(string(recipe), "\nEXPOSE "+strings.TrimPrefix(cfg.HTTP, "0.0.0.0:")+" ") {
		t.Errorf("data in %s, listening on %s", cfg.Data, cfg.HTTP)
	}
	module, err := os.ReadFile("../../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	language := regexp.MustCompile(`(?m)^go (\d+\.\d+)`).FindSubmatch(module)[1]
	if !strings.Contains(string(recipe), "\nFROM golang:"+string(language)+" AS build\n") {
		t.Errorf("it is not built with Go %s", language)
	}
}
