package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/env"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/recordtext"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/topicread"
	"github.com/wasmill/wasmill/core/record"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// copyFlags are the flags of copy.
type copyFlags struct {
	selection
	to           env.Connection
	compression  string
	follow       bool
	allowRejects bool
	progress     bool
}

func (a commands) copyCommand() *cobra.Command {
	f := copyFlags{to: env.Connection{Prefix: "to-"}}
	cmd := &cobra.Command{
		Use:   "copy TOPIC|VIEW TOPIC",
		Short: "Copy records to another topic on the same or another broker",
		Long: `Copy records to another topic on the same or another broker, with their keys, headers and timestamps. If
both topics have the same partition count, records keep their partition; otherwise they are partitioned
by key. The destination topic must exist, and its write pipeline applies.

The source's credentials are never sent to --to-server. Specify --to-context, or --to-token-file
(or WASMILL_TO_TOKEN) and the other --to flags.

If the command stops early, it prints the --offset from which to resume.
` + selectionHelp,
		Example: `  wasmill copy orders orders-backup
  wasmill copy orders orders --to-server http://other:8640 --follow
  wasmill copy orders orders --context staging --to-context prod
  wasmill copy orders replay --from -1h --key customer-17`,
		Args:              cmdline.Args(2, 2),
		ValidArgsFunction: a.Arguments(completion.Topics, completion.Views),
		RunE:              func(cmd *cobra.Command, given []string) error { return a.copy(cmd, given[0], given[1], f) },
	}
	a.registerSelection(cmd, &f.selection)
	fl := cmd.Flags()
	fl.StringVar(&f.to.Server, "to-server", "", "destination broker (default: the source broker)")
	f.to.Register(fl, " for the destination")
	fl.StringVar(&f.compression, "compression", "none", "none, gzip, snappy, lz4 or zstd")
	fl.BoolVarP(&f.follow, "follow", "F", false, "continue copying new records until interrupted")
	fl.BoolVar(&f.allowRejects, "allow-rejects", false, "exit with 0 even if records were rejected")
	fl.BoolVar(&f.progress, "progress", false, "show progress even without a terminal")
	completion.Values(cmd, "compression", codecs...)
	return cmd
}

func (a commands) copy(cmd *cobra.Command, from, to string, f copyFlags) error {
	codec, err := record.ParseCodec(f.compression)
	if err != nil {
		return exit.Usagef(cmd, "--compression: %w", err)
	}
	o, err := f.options(cmd, from)
	if err != nil {
		return err
	}
	o.OnRetry = a.Retrying
	if f.follow {
		if cmd.Flags().Changed("until") {
			return exit.Usagef(cmd, "--follow cannot be combined with --until")
		}
		if from == to && !f.elsewhere(a.Getenv) {
			return exit.Usagef(cmd, "--follow of a topic into itself would never catch up")
		}
		o.End, o.Wait = "", 10*time.Second
	}
	sourceOptions, err := a.ClientOptions()
	if err != nil {
		return err
	}
	bar := a.startProgress(f.progress || env.IsTerminal(a.Err), -1)
	defer bar.finish()
	return env.WithOptions(sourceOptions, func(source *client.Client) error {
		k, err := topicread.NewConsumer(cmd.Context(), source, o)
		if err != nil {
			return err
		}
		destination, err := f.destination(a.Env, sourceOptions)
		if err != nil {
			return err
		}
		return env.WithOptions(destination, func(c *client.Client) error {
			p, err := client.NewProducer(cmd.Context(), c, client.ProducerOptions{Topic: to, Codec: codec, KeepTimestamps: true})
			if err != nil {
				return err
			}
			run := copying{flags: &f, from: k, to: p, sum: newSummary(to), bar: bar}
			run.same = len(k.Positions()) == int(p.Partitions()) && o.Partitions == nil
			transactions := checkTransactions(cmd.Context(), a.Env, source, o)
			defer transactions.stop()
			err = run.run(cmd.Context())
			bar.finish()
			if err == nil {
				transactions.report(k.Positions())
			}
			if run.sum.Records == 0 && err != nil {
				return err
			}
			return errors.Join(a.report(run.sum), run.rest(err), run.sum.verdict(f.allowRejects))
		})
	})
}

// elsewhere reports whether the destination has its own servers.
func (f *copyFlags) elsewhere(getenv func(string) string) bool {
	return cmp.Or(f.to.Server, f.to.Context, getenv("WASMILL_TO_SERVER"), getenv("WASMILL_TO_CONTEXT")) != ""
}

// destination returns the client options for the destination.
func (f *copyFlags) destination(a *env.Env, source client.Options) (client.Options, error) {
	if !f.elsewhere(a.Getenv) {
		if f.to != (env.Connection{Prefix: f.to.Prefix}) {
			err := errors.New("the destination's credentials need --to-server or --to-context")
			return source, exit.UsageError(err, "For the source cluster, repeat its address in --to-server.")
		}
		return source, nil
	}
	t, err := f.to.Resolve(a.Getenv, false)
	if err != nil {
		return client.Options{}, err
	}
	return t.Options(a)
}

// copying is one run of copy.
type copying struct {
	flags *copyFlags
	from  *topicread.Consumer
	to    *client.Producer
	same  bool // both topics have as many partitions
	sum   *Summary
	bar   *progress
	n     int // records read
}

// errUndelivered ends the reading when a record could not be written.
var errUndelivered = errors.New("not written")

// run copies until the end, an interrupt or the first record that cannot be delivered. What was read before
// is delivered in any case.
func (r *copying) run(ctx context.Context) error {
	var err error
	for err == nil {
		_, err = r.from.Poll(ctx, func(rec *client.ConsumedRecord) error { return r.send(ctx, rec) })
	}
	if errors.Is(err, io.EOF) || errors.Is(err, errUndelivered) || r.flags.follow && ctx.Err() != nil {
		err = nil // what was not delivered is in the summary
	}
	const patience = 30 * time.Second
	closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), patience)
	defer cancel()
	if ctx.Err() == nil {
		closing = ctx
	}
	err = errors.Join(err, r.to.Close(closing))
	r.sum.take(r.to.Totals())
	return errors.Join(err, r.sum.failure())
}

func (r *copying) send(ctx context.Context, rec *client.ConsumedRecord) error {
	if r.sum.broken.Load() {
		return errUndelivered
	}
	if !r.flags.wants(rec) {
		return nil
	}
	out := record.Record{Timestamp: rec.Timestamp, Key: rec.Key, Value: rec.Value, Headers: rec.Headers}
	done := r.sum.reporter(recordtext.Place{Index: r.n})
	r.n++
	r.bar.add(1, int64(len(rec.Key)+len(rec.Value)))
	if r.same {
		return r.to.SendTo(ctx, rec.Partition, out, done)
	}
	return r.to.Send(ctx, out, done)
}

// rest says where to go on after an error.
func (r *copying) rest(err error) error {
	if err == nil {
		return nil
	}
	if r.sum.Failed > 0 {
		return exit.InPart(err) // which of them are missing is not known by offset
	}
	next := make([]string, 0, 8)
	for _, p := range r.from.Positions() {
		next = append(next, fmt.Sprintf("%d:%d", p.Partition, p.Next))
	}
	resume := "All records read so far were copied. Resume with --offset " + strings.Join(next, ",")
	if h, ok := exit.AddedHint(err); ok {
		resume = h + "\n" + resume
	}
	return exit.InPart(exit.Hinted(err, resume))
}
