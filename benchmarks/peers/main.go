// Command peers measures Wasmill beside Apache Kafka and NATS JetStream: the same load generator gives each the same
// work, in turns, and a table says how they compare. Kafka and NATS are fetched from their registries into .tools.
//
//	go run ./benchmarks/peers                              # all of it, in up to an hour
//	go run ./benchmarks/peers -only 'batch-1k-*' -peers kafka -rounds 3
//	go run ./benchmarks/peers -peers listener,kafka        # also Wasmill's Kafka listener
//	go run ./benchmarks/peers -brokers 3                   # clusters, with three copies of everything
//	go run ./benchmarks/peers -jobs pipeline,count -each 2s # from producer to consumer, against Kafka Streams
//	go run ./benchmarks/peers -clients python,typescript   # against confluent-kafka and KafkaJS
//	go run ./benchmarks/peers -link                        # a link against MirrorMaker 2
//	go run ./benchmarks/peers -postgres                    # the PostgreSQL sink against Debezium's JDBC sink
//
// What is equal: connections, bytes of a request, partitions (a stream in NATS), durability, and the way in which
// the load generator speaks to each. All brokers run all the time; those that are not measured are idle.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/wasmill/wasmill/benchmarks/measure"
)

type settings struct {
	only    string
	peers   string
	brokers int
	method  method
	warm    time.Duration
	each    time.Duration
	binary  string
	tools   string
	dir     string
	jobs    string
	clients string
	flush   string
	rate    int
	http    bool
	costs   bool
	fill    bool
	chart   string

	tableRows  int
	link       bool
	postgres   bool
	partitions int
	backlog    int
}

func main() {
	var s settings
	list := flag.Bool("list", false, "list the workloads")
	flag.StringVar(&s.only, "only", "", "workloads to run, by comma-separated names or patterns such as 'single-*'; all by default")
	flag.StringVar(&s.peers, "peers", "kafka,nats", "peers to run beside Wasmill: kafka, nats, or listener for its own Kafka listener")
	flag.IntVar(&s.brokers, "brokers", 1, "brokers of each peer; as many copies are kept")
	flag.IntVar(&s.method.rounds, "rounds", 5, "minimum number of rounds; the median counts")
	flag.Float64Var(&s.method.precision, "precision", 0.1,
		"add rounds until each ratio's confidence interval is within this fraction of its median")
	flag.DurationVar(&s.method.limit, "limit", time.Minute,
		"stop adding rounds to a workload after this time; 0 runs exactly -rounds")
	flag.DurationVar(&s.method.warmLimit, "warm-limit", time.Minute,
		"maximum time for a peer's rate to become steady on a workload; 0 skips the warm-up")
	flag.BoolVar(&s.method.verbose, "v", false, "print every warm-up turn and round to standard error")
	flag.DurationVar(&s.each, "each", time.Second, "length of one measurement")
	flag.DurationVar(&s.warm, "warm", 300*time.Millisecond, "how long a peer works before each measurement")
	flag.StringVar(&s.binary, "binary", "", "Wasmill's binary; built from this tree by default")
	flag.StringVar(&s.tools, "tools", ".tools", "folder for Kafka and NATS, which are fetched when they are not there")
	flag.StringVar(&s.dir, "dir", "", "folder for data; a temporary one by default")
	flag.StringVar(&s.jobs, "jobs", "",
		"end-to-end jobs to run instead of the workloads, by comma-separated names or patterns; NATS is left out")
	flag.BoolVar(&s.http, "http", true, "run jobs over Wasmill's HTTP API; false needs listener in -peers")
	flag.StringVar(&s.clients, "clients", "",
		"comma-separated clients to compare instead of the workloads: python (with confluent-kafka), kafka-python, typescript")
	flag.StringVar(&s.flush, "flush", "fsync", "flush setting of Wasmill's topics in jobs and links: fsync, relaxed or fsync,relaxed")
	flag.IntVar(&s.rate, "rate", 20_000, "records per second while a job's latency is measured; 0 skips that")
	flag.BoolVar(&s.costs, "costs", false, "run jobs only at -rate, and report the CPU time, system calls and messages per 1,000 records")
	flag.IntVar(&s.tableRows, "table-rows", defaultTableRows, "keys of each table in the lookup and rows jobs, and for -postgres")
	flag.BoolVar(&s.link, "link", false, "compare a link with MirrorMaker 2 instead of the workloads")
	flag.IntVar(&s.backlog, "backlog", 200_000, "records that -link copies, and changes that -postgres writes, in each round")
	flag.BoolVar(&s.postgres, "postgres", false, "compare the PostgreSQL sink with Debezium's JDBC sink instead of the workloads")
	flag.IntVar(&s.partitions, "partitions", 4, "partitions of the topic for -postgres")
	flag.StringVar(&s.chart, "chart", "", "SVG file for a chart of the first job")
	flag.BoolVar(&s.fill, "fill-cache", true, "fill the page cache before each workload, as on a long-running machine")
	flag.Parse()
	if *list {
		for _, w := range workloads {
			fmt.Printf("%-28s %s\n", w.name, w)
		}
		for _, j := range jobs {
			fmt.Printf("%-28s %s\n", "-jobs "+j.name, j.what)
		}
		return
	}
	// The load shares the machine with the brokers: it must not spend it on its own garbage.
	debug.SetGCPercent(400)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := compare(ctx, s); err != nil {
		fmt.Fprintln(os.Stderr, "peers:", err)
		os.Exit(1)
	}
}

func compare(ctx context.Context, s settings) (err error) {
	if s.method.rounds < 1 {
		return errors.New("-rounds must be at least 1")
	}
	plan := planWorkloads
	if s.jobs != "" {
		plan = planJobs
	}
	if s.clients != "" {
		plan, s.peers = planClients, "kafka"
	}
	if s.link {
		plan, s.peers = planLink, "kafka"
	}
	if s.postgres {
		plan, s.peers = planUpserts, "kafka"
	}
	measureAll, err := plan(s)
	if err != nil {
		return err
	}
	if s.tools, err = filepath.Abs(s.tools); err != nil {
		return err
	}
	dir, err := os.MkdirTemp(s.dir, "wasmill-peers-")
	if err != nil {
		return err
	}
	c := contest{method: s.method, warm: s.warm, each: s.each, tools: s.tools, fill: s.fill}
	defer func() {
		for _, p := range c.peers {
			err = errors.Join(err, p.stop())
		}
		err = errors.Join(err, os.RemoveAll(dir))
	}()
	if c.peers, err = start(ctx, s, dir); err != nil {
		return err
	}
	if err := c.prime(ctx); err != nil {
		return err
	}
	fmt.Printf("%s. Rounds of %v. %s\n\n", measure.Machine(), s.each, s.method.legend())
	return measureAll(ctx, &c)
}

// planWorkloads checks the settings and returns the function that measures and prints the workloads.
func planWorkloads(s settings) (func(context.Context, *contest) error, error) {
	chosen, err := selected(s.only)
	return func(ctx context.Context, c *contest) error {
		t := table{c.peers}
		t.head()
		for _, w := range chosen {
			res, err := c.measure(ctx, w)
			if err != nil {
				return fmt.Errorf("%s: %w", w.name, err)
			}
			t.row(w, res)
		}
		return nil
	}, err
}

func (s settings) flushes() ([]string, error) {
	flushes := strings.Split(s.flush, ",")
	if slices.ContainsFunc(flushes, func(f string) bool { return f != "fsync" && f != "relaxed" }) {
		return nil, fmt.Errorf("invalid -flush %q; use fsync, relaxed or both", s.flush)
	}
	return flushes, nil
}

// planJobs is planWorkloads for jobs.
func planJobs(s settings) (func(context.Context, *contest) error, error) {
	flushes, err := s.flushes()
	if err != nil {
		return nil, err
	}
	if s.rate < 0 || s.rate > 1e9 {
		return nil, errors.New("-rate must be between 0 and 1000000000")
	}
	if s.costs && (s.rate == 0 || s.chart != "") {
		return nil, errors.New("-costs needs a -rate above 0, and draws no -chart")
	}
	if s.tableRows < 1 {
		return nil, errors.New("-table-rows must be at least 1")
	}
	if !s.http && !strings.Contains(s.peers, "listener") {
		return nil, errors.New("-http=false leaves no side for Wasmill; add listener to -peers")
	}
	groups, err := selectedJobs(s.jobs)
	if s.costs && slices.ContainsFunc(groups, func(g []job) bool { return g[0].query != nil }) {
		return nil, errors.New("-costs cannot run the rows jobs, which are measured only at full speed")
	}
	return func(ctx context.Context, c *contest) error {
		e := newEvents()
		for i, group := range groups {
			if j := &group[0]; j.tableRows > 0 {
				j.logic, j.what = j.withTableRows(s.tableRows), fmt.Sprintf("%s, %d keys", j.what, s.tableRows)
			}
			res, err := jobContest{c, flushes, s.rate, s.http, s.costs}.measure(ctx, group, e)
			if err != nil {
				return err
			}
			for _, j := range group {
				if s.costs {
					res.of(j).printCosts(os.Stdout)
				} else {
					res.of(j).print(os.Stdout)
				}
			}
			if i == 0 && s.chart != "" {
				if err := os.WriteFile(s.chart, res.of(group[0]).chart(), 0o644); err != nil {
					return err
				}
			}
		}
		return nil
	}, err
}

// start runs Wasmill and the peers that are asked for. Those that run are returned with an error, too.
func start(ctx context.Context, s settings, dir string) ([]peer, error) {
	var flags []string
	if s.link || s.postgres { // released binaries, which -binary may name, lack the flag
		flags = []string{"--allow-outbound", "127.0.0.1"}
	}
	w, err := startWasmill(ctx, dir, s.binary, s.brokers, flags...)
	if err != nil {
		return nil, err
	}
	peers := []peer{w}
	for name := range strings.FieldsFuncSeq(s.peers, func(r rune) bool { return r == ',' }) {
		if name == "nats" && s.jobs != "" {
			continue
		}
		run := map[string]func(ctx context.Context, dir, tools string, brokers int) (peer, error){
			"kafka": startKafka, "nats": startNATS,
			"listener": func(ctx context.Context, dir, _ string, brokers int) (peer, error) {
				return startListener(ctx, dir, s.binary, brokers)
			},
		}[name]
		if run == nil {
			return peers, fmt.Errorf("there is no peer %q: kafka, nats and listener are known", name)
		}
		p, err := run(ctx, dir, s.tools, s.brokers)
		if err != nil {
			return peers, err
		}
		peers = append(peers, p)
	}
	return peers, nil
}
