package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net"
	"os"
	"runtime/debug"
	"sync"
	"syscall"
	"time"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/config"
	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/server/httpapi"
	"github.com/wasmill/wasmill/core/server/kafkaapi"
	"github.com/wasmill/wasmill/core/server/telemetry"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/core/stream/rollout"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/validate"
)

// runBroker serves until ctx ends, then answers what it accepted and closes everything. It listens
// before it opens the data, so that a port in use is reported before a long start, and answers only when
// the broker serves.
func runBroker(ctx context.Context, cfg config.Config, in invocation, logger *slog.Logger, out io.Writer) (err error) {
	began := time.Now()
	tuneGC()
	keys, err := cfg.ReadSecretKeys()
	if err != nil {
		return err
	}
	sec, err := loadSecurity(cfg, logger)
	if err != nil {
		return err
	}
	defer sec.watchCertificates()()
	ln, err := listen(cfg.HTTP)
	if err != nil {
		return err
	}
	defer func() {
		if cerr := ln.Close(); cerr != nil && !errors.Is(cerr, net.ErrClosed) {
			err = errors.Join(err, cerr)
		}
	}()
	stopPprof, err := servePprof(cfg.Pprof, logger)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stopPprof()) }()
	cfg.Advertise = cfg.Advertised(ln.Addr().(*net.TCPAddr), config.OwnAddress())
	kafka, err := listenKafka(cfg, logger)
	if err != nil {
		return err
	}
	defer kafka.close()
	started := sync.OnceValue(func() error {
		notifySystemd(logger, "READY=1")
		return announce(out, ln, kafka, cfg)
	})
	l := launch{
		cfg: cfg, logger: logger, started: started, ln: ln, kafka: kafka, security: sec, began: began,
		secretKeys: keys, invocation: in,
	}
	if l.peers, l.cfg.BrokerID, err = l.findPeers(ctx); err != nil {
		return openError(err, cfg)
	}
	logStart(logger, l.cfg, ln)
	sec.warn(ln, kafka.ports, cfg.Advertise, l.peers)
	return serveBroker(ctx, l)
}

// launch is a broker that has its listeners. findPeers determines its peers and its id.
type launch struct {
	cfg      config.Config
	logger   *slog.Logger
	started  func() error // reports readiness, once
	ln       net.Listener
	kafka    *kafkaListeners
	peers    broker.PeerOptions
	security *security
	began    time.Time

	secretKeys *broker.SecretKeys
	invocation
}

// serveBroker opens the data and serves it until ctx ends.
func serveBroker(ctx context.Context, l launch) error {
	cfg, logger, ln, sec := l.cfg, l.logger, l.ln, l.security
	defer sec.startVerifier()()
	applyMemoryLimit(cfg, logger)
	memory, err := newBudgets(cfg)
	if err != nil {
		return err
	}
	tel, err := telemetry.Start(telemetry.Options{
		Version: version, BrokerID: cfg.BrokerID, OTLPEndpoint: cfg.OTLPEndpoint, Logger: logger,
	})
	if err != nil {
		return err
	}
	limit, known := maxFiles()
	files := shareFiles(cfg.MaxConnections, limit, known, logger)
	options := brokerOptions(cfg, logger, tel, memory, files)
	options.ManualTime = l.manualTime
	options.Peer, options.Auth, options.ModuleKeys = l.peers, sec.auth, sec.moduleKeys
	options.SecretKeys = l.secretKeys
	options.AdvertiseKafka, options.KafkaListeners = l.kafka.advertised()
	b, err := broker.Open(ctx, options)
	if err != nil {
		return errors.Join(openError(err, cfg), tel.Shutdown(ctx))
	}
	server, err := httpapi.New(httpOptions(cfg, logger, tel, memory, files), b)
	if err != nil {
		return errors.Join(err, b.Close(ctx), tel.Shutdown(ctx))
	}
	reloader := outboundReloader{invocation: l.invocation, apply: broker.Connectors{Broker: b}.ConfigureOutbound, logger: logger, active: cfg.Outbound()}
	defer reloader.watch()()
	watch(tel, memory, b)
	tel.RegisterCertificates(sec.certificates.Expiries)
	served := make(chan error, 1+len(l.kafka.ports))
	go func() { served <- sec.serve(server, ln) }()
	l.kafka.start(b, kafkaapi.Options{
		Logger: logger, Admission: memory, Observer: tel,
		AutoCreate: cfg.KafkaAutoCreate, MaxFetchBytes: int(cfg.MaxFetchBytes), TakeConnection: server.TakeConnection,
		DefaultPartitions: int32(cfg.KafkaPartitions), RebalanceDelay: cfg.KafkaRebalanceDelay, LeaderOnly: cfg.KafkaLeaderOnly,
	}, sec, served)
	logger.Info("ready", "took", time.Since(l.began).Round(time.Millisecond))
	if err = l.started(); err == nil {
		debug.FreeOSMemory() // opening thousands of partitions leaves much, which an idle broker would keep
		err = awaitEnd(ctx, cfg, b, served)
	}
	notifySystemd(logger, "STOPPING=1")
	err = errors.Join(err, l.shutdown(server, b, tel))
	logger.Info("stopped", "ran", time.Since(l.began).Round(time.Millisecond))
	return err
}

// awaitEnd returns why the broker is to stop; nil when ctx has ended.
func awaitEnd(ctx context.Context, cfg config.Config, b *broker.Broker, served <-chan error) error {
	select {
	case <-ctx.Done():
		return nil
	case err := <-served:
		return err
	case <-b.Removed():
		return openError(broker.ErrRemoved, cfg)
	case <-b.Stale():
		return openError(b.StaleCause(), cfg)
	}
}

// logStart writes down which broker begins, and where.
func logStart(logger *slog.Logger, cfg config.Config, ln net.Listener) {
	logger.Info("starting", "version", version, "pid", os.Getpid(), "broker_id", cfg.BrokerID, "data", cfg.Data,
		"http", ln.Addr().String(), "advertise", cfg.Advertise)
	if unused := config.Unused(os.Environ()); len(unused) > 0 {
		logger.Warn("ignoring unknown environment variables", "variables", unused)
	}
}

// watch lets telemetry ask for what it does not observe as it happens.
func watch(tel *telemetry.Telemetry, memory *admission.Controller, b *broker.Broker) {
	tel.RegisterPartitions(func() []telemetry.PartitionStat {
		stats := []telemetry.PartitionStat{}
		b.EachPartition(func(topic string, p api.PartitionState) {
			stats = append(stats, telemetry.PartitionStat{
				Topic: topic, Partition: p.Partition, LogStartOffset: p.LogStartOffset, HighWatermark: p.HighWatermark,
				SizeBytes: p.SizeBytes, Failed: p.Error != "",
			})
		})
		return stats
	})
	tel.RegisterComparisons(func() []telemetry.ComparisonStat {
		stats := []telemetry.ComparisonStat{}
		b.EachComparison(func(topic string, found rollout.Comparison) {
			stats = append(stats, telemetry.ComparisonStat{
				Topic: topic, Same: found.Compared - found.Differing, Differing: found.Differing, Skipped: found.Skipped,
			})
		})
		return stats
	})
	tel.RegisterNames(b.Knows)
	tel.RegisterAccounts(b.Accounts)
	tel.RegisterLinks(b.LocalLinks)
	tel.RegisterStranded(b.LocalStranded)
	tel.RegisterTiers(b.TierReplicas, b.TierFigures)
	tel.RegisterBackups(broker.NewBackups(b).Last)
	tel.RegisterTables(b.TableCopies)
	tel.RegisterConnectors(broker.Connectors{Broker: b}.Local)
	tel.RegisterSinks(b.SinkFigures)
	tel.RegisterSources(b.SourceCounts)
	tel.RegisterDerivations(func() []api.Derivation {
		list, err := b.AllDerivations(context.Background())
		if err != nil {
			return nil // asked again with the next reading
		}
		return list
	})
	tel.RegisterSecurity(b.Security().Figures)
	tel.RegisterCluster(b.ClusterFigures)
	tel.RegisterTransactions(b.TransactionFigures)
	tel.RegisterGroups(func() []api.Group { return b.CoordinatedGroups(context.Background()) })
	tel.RegisterQueues(func() []api.Queue { return b.CoordinatedQueues(context.Background()) })
	tel.RegisterMemory(memory.AllUsage)
}

// moduleWait is how long a shutdown lets calls of modules go on. One that loops would hold it up until its fuel is used up.
const moduleWait = time.Second

// shutdown ends the servers before the broker: what was accepted is answered. Telemetry goes last, as
// the others are observed until they end. All are tried.
func (l launch) shutdown(server *httpapi.Server, b *broker.Broker, tel *telemetry.Telemetry) error {
	l.logger.Info("shutting down", "timeout", l.cfg.ShutdownTimeout)
	ctx, cancel := context.WithTimeout(context.Background(), l.cfg.ShutdownTimeout)
	defer cancel()
	l.kafka.stopFollowerFetching(ctx, l.cfg.ShutdownTimeout/3)
	interrupt := time.AfterFunc(moduleWait, b.InterruptModules)
	defer interrupt.Stop()
	kafka := make(chan error, 1)
	go func() { kafka <- l.kafka.shutdown(ctx) }()
	return errors.Join(server.Shutdown(ctx), <-kafka, b.Close(ctx), tel.Shutdown(ctx))
}

func brokerOptions(cfg config.Config, logger *slog.Logger, tel *telemetry.Telemetry, memory *admission.Controller, files fileShares) broker.Options {
	recycle := int64(cfg.RecycleBytes)
	if recycle == 0 {
		recycle = -1
	}
	return broker.Options{
		DataDir: cfg.Data, BrokerID: cfg.BrokerID, Advertise: cfg.Advertise, Version: version, Logger: logger,
		Admission: memory, MaxFiles: files.data, RecycleBytes: recycle, MoveRate: int64(cfg.MoveRate), MaintainEvery: cfg.MaintainEvery, Observer: tel, Tracer: tel.Tracer(),
		CompactTableBytes: int64(cfg.CompactMemoryBytes), CompactRate: int64(cfg.CompactRate),
		ReplaceAfter: cfg.ReplaceAfter, MinReplication: int16(cfg.MinReplication), HoldFormatVersion: cfg.HoldFormatVersion,
		CoordinatorStateBytes: int64(cfg.CoordinatorMemoryBytes), MaxStateBytes: int64(cfg.MaxStateBytes),
		MaxTableBytes: int64(cfg.MaxTableBytes), TableCacheBytes: int64(cfg.TableCacheBytes),
		StateMemoryBytes: int64(cfg.StateMemoryBytes), JournalBytes: int64(cfg.JournalBytes),
		AllowAWSIdentity: cfg.AWSIdentityUsers(),
		ScrubInterval:    cfg.ScrubInterval, ScrubRate: int64(cfg.ScrubRate), Outbound: new(cfg.Outbound()),
		Tier: broker.TierOptions{
			Store: cfg.TierStore, Endpoint: cfg.TierEndpoint, Timeout: cfg.TierTimeout, Encryption: cfg.TierEncryption, KMSKeyID: cfg.TierKMSKeyID,
			Checksum: cfg.TierChecksum, CacheBytes: int64(cfg.TierCacheBytes), UploadRate: int64(cfg.TierUploadRate),
		},
		Engine: engine.Options{
			Compile: newCompiler(memory), MaxInstances: cfg.WasmInstances,
			TotalMemoryBytes: int64(cfg.WasmMemoryBytes), TotalCodeBytes: int64(cfg.WasmCodeBytes),
			Modules: validate.Limits{MaxBytes: int(cfg.MaxModuleBytes)},
		},
	}
}

// fileShares are how many connections there may be at a time, and how many files the data may have open.
type fileShares struct{ connections, data int }

// shareFiles divides the files that the process may have open: each connection takes one. Go has raised the limit to
// what the system allows the process (its hard limit) before main began.
func shareFiles(asked int, files uint64, known bool, logger *slog.Logger) fileShares {
	if !known {
		return fileShares{connections: asked}
	}
	all := int(min(files, math.MaxInt32))
	connections := min(asked, max(all/2, 1))
	if connections < asked {
		logger.Info("the open file limit allows fewer connections than --max-connections; raise the limit (ulimit -n)",
			"max_connections", asked, "connections", connections, "files", files)
	}
	return fileShares{connections: connections, data: max(all-connections, 1)}
}

func httpOptions(cfg config.Config, logger *slog.Logger, tel *telemetry.Telemetry, memory *admission.Controller, files fileShares) httpapi.Options {
	return httpapi.Options{
		Logger: logger, Origins: cfg.Origins(), Hosts: cfg.Hosts(), Console: cfg.Console,
		Metrics: tel.Handler(), Activity: tel.Activity, Observer: tel, TraceContext: tel.TraceContext,
		MaxBodyBytes: int(cfg.MaxBodyBytes), MaxModuleBytes: int(cfg.MaxModuleBytes), MaxFetchBytes: int(cfg.MaxFetchBytes),
		Admission: memory, MaxConnections: files.connections,
	}
}

// openError adds what to do when the data directory cannot be used.
func openError(err error, cfg config.Config) error {
	err = fmt.Errorf("open %s: %w", cfg.Data, err)
	switch {
	case errors.Is(err, datadir.ErrInUse):
		return exit.Hinted(err, "Stop the other broker, or choose another directory with --data.")
	case errors.Is(err, datadir.ErrNewer):
		return exit.Hinted(err, "Start the newer version of wasmill, or choose another directory with --data.")
	case errors.Is(err, datadir.ErrOtherBroker):
		return exit.Hinted(err, "Set --broker-id to the id that the directory was created with, or choose another directory with --data.")
	case errors.Is(err, broker.ErrUnreachable) && cfg.PeerPortClosed():
		return exit.Hinted(err, "A cluster with --auth=on requires mutual TLS between brokers. Create certificates with "+
			"'wasmill certs' and set --tls-dir. To migrate a running cluster, start with --auth=log --allow-plaintext.")
	case errors.Is(err, broker.ErrUnreachable):
		return exit.Hinted(err, "The peer address (--peer, or the port after the HTTP port) is in use. Stop the process that uses it, or choose another with --peer.")
	case errors.Is(err, broker.ErrRemoved):
		return exit.Hinted(err, "Nothing is lost: the other brokers have all data. To rejoin the cluster, start this broker with --join and an empty directory in --data.")
	case errors.Is(err, datadir.ErrUnusable) && errors.Is(err, syscall.ENOSPC):
		return exit.Hinted(err, "Free space on its disk, or choose another directory with --data.")
	case errors.Is(err, broker.ErrStale):
		return exit.Hinted(err, "After a recovery, keep the directory: it may have records that the cluster lacks. "+
			"To return this broker to its cluster, start it with --join and an empty directory. To start "+
			"a separate cluster from copies of all brokers, create the file "+datadir.At(cfg.Data).Restored()+" in each copy.")
	case errors.Is(err, datadir.ErrUnusable):
		return exit.Hinted(err, "Choose another directory with --data, or change its permissions.")
	}
	return err
}
