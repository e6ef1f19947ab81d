package main

import (
	"context"
	_ "embed"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/wasmill/wasmill/benchmarks/internal/thirdparty"
)

var (
	//go:embed streams/pom.xml
	streamsPOM []byte
	//go:embed streams/Jobs.java
	streamsSource []byte
	//go:embed streams/jobs.py
	pythonSource []byte
)

const (
	confluentKafkaVersion = "2.17.0"
	fastavroVersion       = "1.16.0"
)

// streamsJVM selects the throughput collector and bounds the heap, whose default is a quarter of the host's memory.
var streamsJVM = []string{"-Xmx512m", "-XX:+UseParallelGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"}

// startStreams runs Jobs.java, which keeps its state in the directory state.
func startStreams(ctx context.Context, tools, state string, args []string) (*thirdparty.Server, error) {
	java, err := thirdparty.Need("java", "JDK 25")
	if err != nil {
		return nil, err
	}
	dir := filepath.Join(tools, "kafka-streams-"+thirdparty.KafkaVersion)
	classpath, err := thirdparty.InstallProgram(ctx, dir, streamsPOM, "Jobs.java", streamsSource)
	if err != nil {
		return nil, err
	}
	return thirdparty.Spawn(ctx, state, java, slices.Concat(streamsJVM, []string{"-cp", classpath, "Jobs"}, args)...)
}

// startPython runs jobs.py, which takes the place of Kafka Streams for Python. Its log is beside the directory state.
func startPython(ctx context.Context, tools, state string, args []string) (*thirdparty.Server, error) {
	host, err := hostPython()
	if err != nil {
		return nil, err
	}
	dir := filepath.Join(tools, "confluent-kafka-"+confluentKafkaVersion+"-fastavro-"+fastavroVersion+"-"+host)
	if err := thirdparty.Install(dir, func(part string) error {
		return thirdparty.Run(exec.CommandContext(ctx, host, "-m", "pip", "install", "--target", part,
			"confluent-kafka=="+confluentKafkaVersion, "fastavro=="+fastavroVersion))
	}); err != nil {
		return nil, err
	}
	program := filepath.Join(dir, "jobs.py") // Python imports from the directory of a program
	if err := os.WriteFile(program, pythonSource, 0o600); err != nil {
		return nil, err
	}
	return thirdparty.Spawn(ctx, state, host, append([]string{program}, args...)...)
}
