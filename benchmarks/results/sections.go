//go:build linux

package main

// section is one benchmark command. page.tmpl places its output.
type section struct {
	name    string
	command string // words without quoting
	trial   string // further flags, which override those of command
	minutes int    // expected duration on 2 CPUs
	diskGB  int    // free space that the command needs in the temporary directory
	chart   bool   // the command draws the README's chart
}

const (
	jobs       = "go run ./benchmarks/peers -peers listener,kafka -fill-cache=false -rounds 7 -limit 40s -v "
	peersTrial = "-rounds 1 -limit 0 -warm-limit 0 -each 200ms -table-rows 1000 -fill-cache=false"
)

// sections are in the order in which they run.
var sections = []section{
	{
		name: "replicated", command: jobs + "-warm-limit 150s -brokers 3 -jobs pipeline,keyed",
		trial: peersTrial, minutes: 15, diskGB: 15,
	},
	{
		name: "stateless", command: jobs + "-warm-limit 150s -jobs pipeline,pipeline-varied,pipeline-avro,pipeline-protobuf,keyed,keyed-synced",
		trial: peersTrial, minutes: 17, diskGB: 15, chart: true,
	},
	{
		name: "stateful", command: jobs + "-warm-limit 120s -rate 0 -jobs count,regroup,lookup,lookup-memory",
		trial: peersTrial, minutes: 12, diskGB: 25,
	},
	{
		// Eight rounds are the fewest whose interval excludes the extremes.
		name: "code",
		command: "go run ./benchmarks/peers -peers listener,kafka -http=false -fill-cache=false -rounds 8 -limit 0 -v " +
			"-warm-limit 3m -rate 0 -jobs total-*,requests-*",
		trial: peersTrial, minutes: 16, diskGB: 15,
	},
	{
		name: "client", command: "go run ./benchmarks/peers -clients python -fill-cache=false -rounds 8 -limit 0 -each 700ms -v",
		trial: peersTrial, minutes: 4, diskGB: 4,
	},
	{
		name: "nexmark", command: "go run ./benchmarks/nexmark -runs 3",
		trial: "-queries q0,q20 -events 20000 -warm 0 -runs 1 -fill-cache=false", minutes: 260, diskGB: 10,
	},
	{
		name: "workloads",
		command: "go run ./benchmarks/peers -peers listener,kafka,nats -rounds 7 -limit 40s -v -warm-limit 60s " +
			"-each 700ms -only batch-1k-4,batch-fsync-8-on-4,client-1k-1,client-100b-1,client-fsync-1k," +
			"single-16,single-fsync-16,fetch-4,consume-1k",
		trial: peersTrial, minutes: 12, diskGB: 8,
	},
	{
		name:    "share",
		command: "go run ./benchmarks/peers -peers kafka -fill-cache=false -limit 2m -v -warm-limit 6m -each 4s -only share-1,share-16",
		trial:   peersTrial, minutes: 15, diskGB: 4,
	},
	{
		name: "failover", command: "go run ./benchmarks/cluster -only loss -partitions 1000 -rounds 3",
		trial: "-partitions 12 -rounds 1", minutes: 2, diskGB: 2,
	},
	{
		name: "plugins", command: "go run ./benchmarks -only transforms -rounds 5 -each 200ms",
		trial: "-rounds 1 -each 50ms -rows 100.B.*redact", minutes: 3, diskGB: 8,
	},
	{
		name: "hostile", command: "go run ./benchmarks -only hostile -rounds 3 -each 1s",
		trial: "-rounds 1 -each 100ms -attack harmless", minutes: 3, diskGB: 2,
	},
	{
		name: "security", command: "go test ./tests/e2e -run ^$ -bench Authentication -benchtime 5x -count 5",
		trial: "-benchtime 1x -count 1", minutes: 2, diskGB: 4,
	},
	{
		name: "transactions", command: "go test ./tests/e2e -run ^$ -bench Transactions|Queue -benchtime 1s -count 5",
		trial: "-benchtime 1x -count 1", minutes: 2, diskGB: 4,
	},
	{
		name: "tiering", command: "go run ./benchmarks/cluster -tier s3 -rounds 5 -each 1500ms",
		trial: "-rounds 1 -each 200ms -mib 128", minutes: 3, diskGB: 15,
	},
	{
		name: "iceberg", command: "go run ./benchmarks/iceberg -rounds 7",
		trial: "-rounds 1 -records 5000", minutes: 2, diskGB: 2,
	},
	{
		name: "link", command: "go run ./benchmarks/peers -link -flush fsync,relaxed -fill-cache=false -rounds 7 -limit 0 -v -warm-limit 5m",
		trial: peersTrial + " -backlog 1000", minutes: 8, diskGB: 40,
	},
	{
		name: "sinks", command: "go run ./benchmarks -only sink-concurrency,sink-outage -rounds 9 -each 1s",
		trial: "-rounds 1 -each 100ms", minutes: 3, diskGB: 8,
	},
	{
		name: "clickhouse", command: "go run ./benchmarks -only sink-clickhouse -rounds 21",
		trial: "-rounds 1", minutes: 2, diskGB: 2,
	},
	{
		name: "backup", command: "go run ./benchmarks/backup -mib 512 -rounds 5",
		trial: "-rounds 1 -mib 64 -rate 5MB", minutes: 1, diskGB: 4,
	},
}

func (s section) commandLine(trial bool) string {
	if trial {
		return s.command + " " + s.trial
	}
	return s.command
}
