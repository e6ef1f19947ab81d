package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/wasmill/wasmill/benchmarks/internal/thirdparty"
)

// The Kafka clients that the Python and TypeScript clients are measured against, besides confluent-kafka. crc32c is
// kafka-python's optional checksum extension.
const (
	kafkaPythonVersion = "3.0.13"
	crc32cVersion      = "2.9.post0"
	kafkaJSVersion     = "2.2.4"
)

// driverInstaller installs both clients of a language and returns the command of its driver. Paths are relative to the
// root of the repository.
type driverInstaller func(ctx context.Context, tools string) (*exec.Cmd, error)

var languages = map[string]driverInstaller{
	"python":       pythonDriver("confluent-kafka", "confluent-kafka=="+confluentKafkaVersion),
	"kafka-python": pythonDriver("kafka-python", "kafka-python=="+kafkaPythonVersion, "crc32c=="+crc32cVersion),
	"typescript":   nodeDriver,
}

// hostPython returns the command of the project's version of Python.
func hostPython() (string, error) {
	version, err := os.ReadFile(".python-version")
	return "python" + strings.TrimSpace(string(version)), err
}

// pythonDriver takes the name of a Kafka client in driver.py, and its packages.
func pythonDriver(peer string, packages ...string) driverInstaller {
	return func(ctx context.Context, tools string) (*exec.Cmd, error) {
		venv := filepath.Join(tools, "peers-python")
		python := filepath.Join(venv, "bin", "python")
		host, err := hostPython()
		if err != nil {
			return nil, err
		}
		if err := thirdparty.Run(exec.CommandContext(ctx, host, "-m", "venv", "--clear", venv)); err != nil {
			return nil, err
		}
		install := append([]string{"-m", "pip", "install", "--editable", "sdk/client/python"}, packages...)
		return exec.CommandContext(ctx, python, "benchmarks/peers/clients/driver.py", peer),
			thirdparty.Run(exec.CommandContext(ctx, python, install...))
	}
}

func nodeDriver(ctx context.Context, tools string) (*exec.Cmd, error) {
	dir := filepath.Join(tools, "kafkajs-"+kafkaJSVersion)
	driver := exec.CommandContext(ctx, "node", "benchmarks/peers/clients/driver.mjs")
	driver.Env = append(os.Environ(), "NODE_PATH="+filepath.Join(dir, "node_modules"))
	return driver, errors.Join(
		thirdparty.Install(dir, func(part string) error {
			return thirdparty.Run(exec.CommandContext(ctx, "npm", "install", "--prefix", part, "kafkajs@"+kafkaJSVersion))
		}),
		thirdparty.Run(exec.CommandContext(ctx, "npm", "--prefix", "sdk/client/ts", "run", "prepare")))
}

// driver is a process that runs the clients of one language. It stays alive between turns, so that its code stays
// compiled. For each turn it reads a line of JSON, and prints the records, the seconds and its CPU seconds.
type driver struct {
	turns   io.Writer
	reports io.Reader
}

// planClients is planWorkloads for the clients of other languages.
func planClients(s settings) (func(context.Context, *contest) error, error) {
	chosen := strings.Split(s.clients, ",")
	for _, language := range chosen {
		if languages[language] == nil {
			return nil, fmt.Errorf("invalid -clients %q; use python, kafka-python, typescript or several", s.clients)
		}
	}
	rows, err := selected(cmp.Or(s.only, "client-100b-1,client-1k-1,consume-*"))
	if err != nil {
		return nil, err
	}
	for _, w := range rows {
		if (w.kind != buffered && w.kind != consume) || w.connections != 1 {
			return nil, fmt.Errorf("-clients cannot run %s; select client or consume workloads with one connection", w.name)
		}
	}
	return func(ctx context.Context, c *contest) error {
		fmt.Println("| Client | Workload | Wasmill, k/s | Kafka, k/s | Ratio | Client CPU per record, µs | Client CPU ratio | Rounds |")
		fmt.Println("|---|---|---|---|---|---|---|---|")
		for _, language := range chosen {
			if err := c.measureClients(ctx, language, rows); err != nil {
				return fmt.Errorf("%s: %w", language, err)
			}
		}
		return nil
	}, nil
}

func (c *contest) measureClients(ctx context.Context, language string, rows []workload) (err error) {
	cmd, err := languages[language](ctx, c.tools)
	if err != nil {
		return err
	}
	cmd.Stderr = os.Stderr
	turns, inErr := cmd.StdinPipe()
	reports, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, turns.Close(), cmd.Wait()) }()
	c.driver = &driver{turns, reports}
	for _, w := range rows {
		work := w.name
		w.name = language + "-" + work // of the topic; Kafka may still be deleting the previous language's
		res, err := c.measure(ctx, w)
		if err != nil {
			return fmt.Errorf("%s: %w", work, err)
		}
		rate := func(i int) string { return median(res.samples[i], rateOf, "") + res.coldMark(i) }
		cpu := func(i int) string { return median(res.samples[i], clientsOf, "") }
		fmt.Printf("| %s | `%s` | %s | %s | %s | %s; %s | %s | %d |\n",
			language, work, rate(0), rate(1), res.ratioCell(ratio{0, 1}), cpu(0), cpu(1), res.cell(ratio{0, 1}, clientsOf), res.rounds)
	}
	return nil
}

// turn measures the client of a peer once.
func (d *driver) turn(w workload, p peer, t topic, seconds float64) (sample, error) {
	turn := map[string]any{"operation": "produce", "topic": t.name, "value": jsonText(w.recordBytes), "seconds": seconds}
	if w.reads() {
		turn["operation"] = "consume"
	}
	switch p := p.(type) {
	case *wasmill:
		turn["product"], turn["server"] = "wasmill", p.URL
	case *kafka:
		turn["product"], turn["server"] = "kafka", p.nodes[0].Address
	}
	before := usageOf(p.pids(t))
	if err := json.NewEncoder(d.turns).Encode(turn); err != nil {
		return sample{}, err
	}
	var records, elapsed, cpu float64
	if _, err := fmt.Fscanln(d.reports, &records, &elapsed, &cpu); err != nil {
		return sample{}, fmt.Errorf("read the driver's report: %w", err)
	}
	used := usageOf(p.pids(t)).since(before)
	return sample{
		rate: records / elapsed / 1e3, clients: cpu / records * 1e6,
		processor: float64(used.processor.Microseconds()) / records, compiling: used.compiler.Seconds() / used.elapsed.Seconds(),
	}, nil
}

// jsonText returns a JSON object of the given size. Wasmill's clients must escape its quotation marks.
func jsonText(size int) string {
	const fieldBytes = 30
	text, letters := "{", newNoise(0)
	for n := 0; len(text)+2*fieldBytes < size; n++ {
		text += fmt.Sprintf(`"field%02d":"%s",`, n, letters.value(n, 17))
	}
	text += `"rest":"`
	return text + string(letters.value(0, size-len(text)-2)) + `"}`
}
