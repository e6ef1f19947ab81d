package records

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/env"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/schemas"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// produceFlags are the flags of produce.
type produceFlags struct {
	file         string
	format       string
	key          string
	hasKey       bool
	keySeparator string
	headers      []string
	delayText    string
	delay        time.Duration // set by check
	dueHeader    string
	compression  string
	partition    int32
	batchBytes   int
	linger       time.Duration
	patience     time.Duration
	allowRejects bool
	progress     bool
	maxRecord    int
	csv          csvFlags
	subjects     schemas.SubjectFlags
}

func (a commands) produceCommand() *cobra.Command {
	f := produceFlags{csv: csvFlags{say: a.Say}}
	cmd := &cobra.Command{
		Use:   "produce TOPIC",
		Short: "Write records to a topic",
		Long: `Write records to a topic, from standard input or a file.

Formats:
  lines    each line is a record's value
  ndjson   each line is a record: {"key": ..., "value": ..., "headers": {...}, "timestamp": ...,
           "partition": ...}, all fields are optional
  json     the same records, in arrays, in {"records": [...]} or one by one, over any number of lines
  csv      each row is a JSON object, with the names in the header; titles above it are skipped
  raw      the whole input is one record's value
  batches  record batches back to back, as 'consume --format batches' writes them

Delivery is idempotent: retries never duplicate a record. The summary counts the results of the
topic's write pipeline. If the pipeline rejected any record, the exit code is 6 unless
--allow-rejects is given; all other records are still written.`,
		Example: `  echo hello | wasmill produce greetings
  wasmill produce orders --file orders.ndjson --format ndjson --compression zstd
  wasmill produce orders --file orders.csv --format csv --key-column id --numbers price
  echo '{"id":7}' | wasmill produce users --value-subject users-value
  tail -F app.log | wasmill produce logs --header host=web-1
  echo '{"to":"ann"}' | wasmill produce reminders --delay 10m
  printf 'k1:v1\nk2:v2\n' | wasmill produce pairs --key-separator :
  wasmill produce images --format raw --key logo --file logo.png`,
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: a.Arguments(completion.Topics),
		RunE: func(cmd *cobra.Command, given []string) error {
			f.hasKey = cmd.Flags().Changed("key")
			return a.produce(cmd, given[0], f)
		},
	}
	fl := cmd.Flags()
	fl.StringVarP(&f.file, "file", "f", "-", "file to read, - for standard input")
	fl.StringVar(&f.format, "format", "lines", "lines, ndjson, json, csv, raw or batches")
	fl.StringVarP(&f.key, "key", "k", "", "default key for records without one")
	fl.StringVar(&f.keySeparator, "key-separator", "", "separator between the key and the value in each line")
	fl.StringArrayVarP(&f.headers, "header", "H", nil, "NAME=VALUE header of every record, repeatable")
	fl.StringVar(&f.delayText, "delay", "", "add a due time this long after each record is read, such as 10m or 2d; needs a queue with that due header")
	fl.StringVar(&f.dueHeader, "due-header", "deliver-at", "header that --delay writes")
	fl.StringVar(&f.compression, "compression", "none", "none, gzip, snappy, lz4 or zstd")
	fl.Int32VarP(&f.partition, "partition", "p", -1, "partition to write to; -1: by key, or without a key one batch per partition in turn, from a random one")
	fl.IntVar(&f.batchBytes, "batch-bytes", 64<<10, "size at which a batch is sent")
	fl.DurationVar(&f.linger, "linger", 5*time.Millisecond, "how long a batch waits for more records")
	fl.DurationVar(&f.patience, "delivery-timeout", 2*time.Minute, "how long to try to deliver a record")
	fl.IntVar(&f.maxRecord, "max-record-bytes", 8<<20, "maximum size of a line or record")
	fl.BoolVar(&f.allowRejects, "allow-rejects", false, "exit with 0 even if records were rejected")
	fl.BoolVar(&f.progress, "progress", false, "show progress even without a terminal")
	f.csv.register(cmd)
	f.subjects.Register(cmd)
	completion.Values(cmd, "format", "lines", "ndjson", "json", "csv", "raw", "batches")
	completion.Values(cmd, "compression", codecs...)
	return cmd
}

// codecs are the names of the compressions.
var codecs = []string{"none", "gzip", "snappy", "lz4", "zstd"}

func (f *produceFlags) check(cmd *cobra.Command) error {
	if f.format == "batches" && (f.hasKey || f.keySeparator != "" || len(f.headers) > 0) {
		return exit.Usagef(cmd, "--format batches sends batches unchanged: omit --key, --key-separator and --header")
	}
	if f.format == "batches" && f.subjects != (schemas.SubjectFlags{}) {
		return exit.Usagef(cmd, "--format batches sends batches unchanged: omit --key-subject and --value-subject")
	}
	if cmd.Flags().Changed("delay") {
		var err error
		if f.delay, err = cmdline.ParseDuration(f.delayText); err != nil {
			return exit.Usagef(cmd, "--delay %q is not a duration such as 90s, 10m or 2d", f.delayText)
		}
	}
	if cmd.Flags().Changed("due-header") && (f.dueHeader == "" || !cmd.Flags().Changed("delay")) {
		return exit.Usagef(cmd, "--due-header requires a name and --delay")
	}
	if f.format == "batches" && f.delay > 0 {
		return exit.Usagef(cmd, "--format batches sends batches unchanged: omit --delay")
	}
	if f.keySeparator != "" && f.format != "lines" {
		return exit.Usagef(cmd, "--key-separator requires --format lines")
	}
	if f.maxRecord < 1 || f.batchBytes < 1 || f.patience <= 0 {
		return exit.Usagef(cmd, "--max-record-bytes, --batch-bytes and --delivery-timeout must be positive")
	}
	if err := f.csv.parse(f.format, f.maxRecord); err != nil {
		return exit.Usagef(cmd, "%w", err)
	}
	return nil
}

// produce checks the flags, opens the input and runs the right loop.
func (a commands) produce(cmd *cobra.Command, topic string, f produceFlags) (err error) {
	codec, err := record.ParseCodec(f.compression)
	if err != nil {
		return exit.Usagef(cmd, "--compression: %w", err)
	}
	if err := f.check(cmd); err != nil {
		return err
	}
	headers, err := headerList(cmd, f.headers)
	if err != nil {
		return err
	}
	in, total, err := a.openInput(cmd.Context(), f.file)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, in.Close()) }()
	if file, ok := in.(io.ReadSeeker); ok && total >= 0 && f.format == "csv" {
		if err := checkCSV(file, f.csv.Options); err != nil {
			return err
		}
	}
	bar := a.startProgress(f.progress, total)
	defer bar.finish()
	read := counted{in, bar}
	source, err := newSource(read, f, headers)
	if err != nil {
		return exit.Usagef(cmd, "%w", err)
	}
	sum := newSummary(topic)
	return a.WithClient(func(c *client.Client) error {
		p := production{c, sum, bar}
		source, err := f.withDelay(cmd.Context(), c, source, topic)
		if err != nil {
			return err
		}
		encoder, err := f.subjects.Encoder(cmd.Context(), a.Env)
		if err != nil {
			return err
		}
		if f.format == "batches" {
			err = p.batches(cmd.Context(), read, topic, f.partition)
		} else {
			err = p.records(cmd.Context(), encodingSource{source, encoder}, client.ProducerOptions{
				Topic: topic, Codec: codec, BatchBytes: f.batchBytes, Linger: noZero(f.linger), DeliveryTimeout: f.patience, KeepTimestamps: true,
			})
			err = subjectHint(cmd.Context(), c, topic, f.subjects, err)
		}
		bar.finish()
		if err != nil && sum.Records == 0 {
			return err // there is nothing to sum up
		}
		if sum.Records > sum.Failed && !errors.Is(err, errInterrupted) {
			err = exit.InPart(err)
		}
		return errors.Join(a.report(sum), err, sum.verdict(f.allowRejects))
	})
}

// subjectHint names the flags that encode JSON, if a topic that requires a schema has refused records.
func subjectHint(ctx context.Context, c *client.Client, topic string, given schemas.SubjectFlags, err error) error {
	if !client.IsCode(err, errcode.InvalidRecord) {
		return err
	}
	if t, failed := c.Topic(ctx, topic); failed == nil {
		if flags := given.Missing(t.Config); len(flags) > 0 {
			return exit.Hinted(err, "To encode JSON input with the topic's schema, add "+strings.Join(flags, " ")+".")
		}
	}
	return err
}

// counted adds what was read of the input to the progress.
type counted struct {
	r   io.Reader
	bar *progress
}

func (c counted) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	c.bar.add(0, int64(n))
	return n, err
}

// noZero lets a flag's 0 mean none, which options write as a negative number.
func noZero(d time.Duration) time.Duration {
	if d == 0 {
		return -1
	}
	return d
}

// errInterrupted ends the input when the user does.
var errInterrupted = errors.New("interrupted; all records read so far were delivered")

// openInput opens the file, or standard input for "-"; total is its size in bytes, -1 if unknown.
func (a commands) openInput(ctx context.Context, name string) (in io.ReadCloser, total int64, err error) {
	if name == "-" || name == "" {
		if env.IsTerminal(a.In) {
			a.Say("Reading from the terminal; end with Ctrl-D.")
		}
		return breakable(ctx, a.In), -1, nil
	}
	file, err := os.Open(name)
	if err != nil {
		return nil, 0, exit.UsageError(err, "Specify a readable file, or - for standard input.")
	}
	total = -1
	if info, err := file.Stat(); err == nil && info.Mode().IsRegular() {
		total = info.Size()
	}
	return file, total, nil
}

// breakable reads r until ctx ends: a read that waits for a terminal or a pipe cannot be broken
// off otherwise. The goroutine that waits in it then ends with the process, or with r.
func breakable(ctx context.Context, r io.Reader) io.ReadCloser {
	pr, pw := io.Pipe()
	go func() {
		_, err := io.Copy(pw, r)
		pw.CloseWithError(err)
	}()
	context.AfterFunc(ctx, func() { pw.CloseWithError(errInterrupted) })
	return pr
}

func headerList(cmd *cobra.Command, given []string) ([]record.RecordHeader, error) {
	var out []record.RecordHeader
	for _, kv := range given {
		k, v, ok := strings.Cut(kv, "=")
		if !ok || k == "" {
			return nil, exit.Usagef(cmd, "--header %q is not NAME=VALUE", kv)
		}
		out = append(out, record.RecordHeader{Key: []byte(k), Value: []byte(v)})
	}
	return out, nil
}

// production is one run of produce: the client that it sends with and where it counts.
type production struct {
	client *client.Client
	sum    *Summary
	bar    *progress
}

// records sends the records of a source. After an interrupt, or a fault in the input, what was read
// before is still delivered.
func (p production) records(ctx context.Context, src source, o client.ProducerOptions) error {
	producer, err := client.NewProducer(ctx, p.client, o)
	if err != nil {
		return err
	}
	err = p.feed(ctx, producer, src)
	const patience = 30 * time.Second
	closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), patience)
	defer cancel()
	if ctx.Err() == nil {
		closing = ctx
	}
	err = errors.Join(err, producer.Close(closing))
	p.sum.take(producer.Totals())
	return errors.Join(err, p.sum.failure())
}

// feed sends record after record until the input ends or one of them cannot be delivered: the others
// would most likely fare no better.
func (p production) feed(ctx context.Context, producer *client.Producer, src source) error {
	for {
		if p.sum.broken.Load() {
			return nil // what broke is in the summary
		}
		if ctx.Err() != nil {
			return errInterrupted
		}
		in, err := src.next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		done := p.sum.reporter(in.Place)
		if in.Partition >= 0 {
			err = producer.SendTo(ctx, in.Partition, in.Record, done)
		} else {
			err = producer.Send(ctx, in.Record, done)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", in.Place, err)
		}
		p.bar.add(1, 0)
	}
}
