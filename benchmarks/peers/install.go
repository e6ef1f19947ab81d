package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// The versions that Wasmill is measured against.
const (
	kafkaVersion = "4.4.0"
	natsVersion  = "v2.15.2"
)

//go:embed pom.xml
var pom []byte

// need finds a program that this machine must have.
func need(program, debian string) (string, error) {
	path, err := exec.LookPath(program)
	if err != nil {
		return "", fmt.Errorf("%w: install it (Debian: apt-get install %s), or leave the peer out with -peers", err, debian)
	}
	return path, nil
}

// installKafka fetches Kafka's jars from Maven Central, once, and returns their folder.
func installKafka(ctx context.Context, tools string) (string, error) {
	dir := filepath.Join(tools, "kafka-"+kafkaVersion)
	return dir, installJars(ctx, dir, pom)
}

// installJars fetches the dependencies of a Maven project into dir, once.
func installJars(ctx context.Context, dir string, pom []byte) error {
	return install(dir, func(part string) error {
		maven, err := need("mvn", "maven")
		if err != nil {
			return err
		}
		project := filepath.Join(part, "pom.xml")
		if err := os.WriteFile(project, pom, 0o600); err != nil {
			return err
		}
		return run(exec.CommandContext(ctx, maven, "--quiet", "--batch-mode", "--file", project, "-Dkafka.version="+kafkaVersion,
			"dependency:copy-dependencies", "-DoutputDirectory="+part))
	})
}

// installNATS builds nats-server, once, and returns its path.
func installNATS(ctx context.Context, tools string) (string, error) {
	dir := filepath.Join(tools, "nats-server-"+natsVersion)
	return filepath.Join(dir, "nats-server"), install(dir, func(part string) error {
		cmd := exec.CommandContext(ctx, "go", "install", "github.com/nats-io/nats-server/v2@"+natsVersion)
		cmd.Env = append(os.Environ(), "GOBIN="+part)
		return run(cmd)
	})
}

// install has a folder filled, unless it is there. One that was not filled to the end does not get its name.
func install(dir string, fill func(part string) error) error {
	if _, err := os.Stat(dir); err == nil {
		return nil
	}
	fmt.Fprintln(os.Stderr, "fetching", filepath.Base(dir))
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return err
	}
	part, err := os.MkdirTemp(filepath.Dir(dir), "part-")
	if err != nil {
		return err
	}
	if err := fill(part); err != nil {
		return errors.Join(fmt.Errorf("fetch %s: %w", filepath.Base(dir), err), os.RemoveAll(part))
	}
	return os.Rename(part, dir)
}

// run runs a command whose output is of interest when it fails.
func run(cmd *exec.Cmd) error {
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", filepath.Base(cmd.Path), err, out)
	}
	return nil
}
