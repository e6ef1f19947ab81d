package main

import (
	"context"
	_ "embed"
	"path/filepath"
	"slices"

	"github.com/wasmill/wasmill/benchmarks/internal/thirdparty"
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
