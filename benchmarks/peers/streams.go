package main

import (
	"context"
	"crypto/sha256"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
)

var (
	//go:embed streams/pom.xml
	streamsPOM []byte
	//go:embed streams/Jobs.java
	streamsSource []byte
)

// streamsJVM selects the throughput collector and bounds the heap, whose default is a quarter of the host's memory.
var streamsJVM = []string{"-Xmx512m", "-XX:+UseParallelGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"}

// startStreams runs Jobs.java, which keeps its state in the directory state.
func startStreams(ctx context.Context, tools, state string, args []string) (*server, error) {
	java, err := need("java", "default-jdk-headless")
	if err != nil {
		return nil, err
	}
	classpath, err := installStreams(ctx, tools)
	if err != nil {
		return nil, err
	}
	return spawn(ctx, state, java, slices.Concat(streamsJVM, []string{"-cp", classpath, "Jobs"}, args)...)
}

// installStreams fetches Kafka Streams, compiles each version of Jobs.java once, and returns the class path.
func installStreams(ctx context.Context, tools string) (string, error) {
	dir := filepath.Join(tools, fmt.Sprintf("kafka-streams-%s-%.4x", kafkaVersion, sha256.Sum256(streamsPOM)))
	if err := installJars(ctx, dir, streamsPOM); err != nil {
		return "", err
	}
	jars, hash := filepath.Join(dir, "*"), sha256.Sum256(streamsSource)
	classes := filepath.Join(dir, fmt.Sprintf("jobs-%x", hash[:6]))
	return jars + string(filepath.ListSeparator) + classes, install(classes, func(part string) error {
		javac, err := need("javac", "default-jdk-headless")
		if err != nil {
			return err
		}
		source := filepath.Join(part, "Jobs.java")
		if err := os.WriteFile(source, streamsSource, 0o600); err != nil {
			return err
		}
		return run(exec.CommandContext(ctx, javac, "-proc:none", "-cp", jars, "-d", part, source))
	})
}
