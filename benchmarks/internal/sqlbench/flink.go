package sqlbench

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/benchmarks/internal/thirdparty"
)

var (
	//go:embed pom.xml
	flinkPOM []byte
	//go:embed Query.java
	flinkSource []byte
)

// FlinkQuery describes a query for Flink.
type FlinkQuery struct {
	// SQL has the statements for the sources and for a view with the query's name. A source has the options {kafka}.
	SQL string
	// PrimaryKey has the columns that identify a row of the result. It is empty if rows are only appended.
	PrimaryKey string
	Inputs     []string
	Tables     bool     // the inputs are compacted
	JVM        []string // further options; the default heap is a quarter of the host's memory
}

var flinkSettings = []string{
	"execution.checkpointing.mode=EXACTLY_ONCE", "state.backend.type=hashmap", "pipeline.object-reuse=true",
	"table.exec.mini-batch.enabled=true", "table.exec.mini-batch.allow-latency=2s", "table.exec.mini-batch.size=50000",
	"table.local-time-zone=UTC", "restart-strategy.type=none",
	"rest.bind-address=127.0.0.1", "jobmanager.bind-host=127.0.0.1", "taskmanager.bind-host=127.0.0.1",
}

// flinkSide runs each query in a new JVM. They share one Kafka broker, which therefore stays warm.
type flinkSide struct {
	*benchmark
	classpath string
	kafka     *thirdparty.Server
	admin     *kgo.Client
}

// startFlinkSide installs Flink and starts Kafka. The caller calls stop.
func startFlinkSide(ctx context.Context, b *benchmark) (*flinkSide, error) {
	classpath, err := thirdparty.InstallProgram(ctx, filepath.Join(b.tools, "flink"), flinkPOM, "Query.java", flinkSource)
	if err != nil {
		return nil, err
	}
	nodes, err := thirdparty.StartKafka(ctx, b.dir, b.tools, 1)
	if err != nil {
		return nil, err
	}
	admin, err := kgo.NewClient(kgo.SeedBrokers(nodes[0].Address))
	return &flinkSide{benchmark: b, classpath: classpath, kafka: nodes[0], admin: admin}, err
}

func (s *flinkSide) stop() error {
	s.admin.Close()
	return s.kafka.Stop()
}

func (s *flinkSide) measure(ctx context.Context, query, dir string) (_ sample, err error) {
	q := s.Flink(query)
	defer func() { err = errors.Join(err, s.deleteTopics(context.WithoutCancel(ctx), append(q.Inputs, query))) }()
	if err := errors.Join(s.createTopics(ctx, q.Tables, q.Inputs...), s.createTopics(ctx, q.PrimaryKey != "", query)); err != nil {
		return sample{}, err
	}
	flink, err := thirdparty.Spawn(ctx, filepath.Join(dir, "flink"), "java", slices.Concat(q.JVM, []string{
		"-XX:+UseParallelGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-Djava.io.tmpdir=" + dir,
		"-cp", s.classpath, "Query", q.SQL, query, q.PrimaryKey, s.kafka.Address,
		fmt.Sprint("parallelism.default=", min(runtime.NumCPU(), s.partitions)),
		fmt.Sprintf("execution.checkpointing.interval=%dms", s.checkpoint.Milliseconds()),
		"execution.checkpointing.dir=file://" + filepath.Join(dir, "checkpoints"),
	}, flinkSettings)...)
	if err != nil {
		return sample{}, err
	}
	defer func() { err = errors.Join(err, flink.Stop()) }()
	return s.run(ctx, &Job{
		Query: query, Broker: s.kafka.Address, pids: []int{s.kafka.Pid(), flink.Pid()},
		caughtUp: func(ctx context.Context, written int) (bool, error) {
			if err := flink.Check(); err != nil {
				return false, errors.Join(errUnfinished, err)
			}
			committed, err := s.committed(ctx, query)
			return committed == written, err
		},
	})
}

// committed returns how many input records a query has processed as of its last checkpoint.
func (s *flinkSide) committed(ctx context.Context, group string) (records int, err error) {
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Group = group
	res, err := req.RequestWith(ctx, s.admin)
	if err == nil {
		err = kerr.ErrorForCode(res.ErrorCode)
	}
	if kerr.IsRetriable(err) || errors.Is(err, kerr.GroupIDNotFound) {
		return 0, nil
	} else if err != nil {
		return 0, err
	}
	for _, t := range res.Topics {
		for _, p := range t.Partitions {
			records += int(max(p.Offset, 0))
		}
	}
	return records, nil
}

func (s *flinkSide) createTopics(ctx context.Context, compacted bool, names ...string) error {
	req, policy := kmsg.NewPtrCreateTopicsRequest(), "delete"
	if compacted {
		policy = "compact"
	}
	for _, name := range names {
		req.Topics = append(req.Topics, kmsg.CreateTopicsRequestTopic{
			Topic: name, NumPartitions: int32(s.partitions), ReplicationFactor: 1,
			Configs: []kmsg.CreateTopicsRequestTopicConfig{
				{Name: "retention.ms", Value: kmsg.StringPtr("-1")}, {Name: "file.delete.delay.ms", Value: kmsg.StringPtr("0")},
				{Name: "cleanup.policy", Value: &policy},
			},
		})
	}
	res, err := req.RequestWith(ctx, s.admin)
	if err != nil {
		return err
	}
	for _, t := range res.Topics {
		err = errors.Join(err, kerr.ErrorForCode(t.ErrorCode))
	}
	return err
}

func (s *flinkSide) deleteTopics(ctx context.Context, names []string) error {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.TopicNames = names
	for _, name := range names {
		req.Topics = append(req.Topics, kmsg.DeleteTopicsRequestTopic{Topic: &name})
	}
	res, err := req.RequestWith(ctx, s.admin)
	if err != nil {
		return err
	}
	for _, t := range res.Topics {
		err = errors.Join(err, kerr.ErrorForCode(t.ErrorCode))
	}
	return err
}
