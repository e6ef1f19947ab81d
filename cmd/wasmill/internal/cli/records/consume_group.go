package records

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// notInGroups are the flags that say what to read: in a group, that is the group's to say.
var notInGroups = []string{"until", "until-end", "tail", "offset", "partition", "key", "module", "module-config", "where"}

// consumeGroup reads as a member of a consumer group, until it is interrupted or has written enough.
func (a commands) consumeGroup(cmd *cobra.Command, topic string, f consumeFlags) error {
	for _, flag := range notInGroups {
		if cmd.Flags().Changed(flag) {
			return exit.Usagef(cmd, "--group excludes --%s", flag)
		}
	}
	start, err := cmdline.ParsePlace(f.from, time.Now())
	if err != nil {
		return exit.Usagef(cmd, "--from: %w", err)
	}
	out := bufio.NewWriterSize(a.Out, 64<<10)
	write, err := a.newConsumeWriter(cmd, out, f.format)
	if err != nil {
		return exit.Usagef(cmd, "%w", err)
	}
	return a.WithClient(func(c *client.Client) error {
		g, err := client.JoinGroup(cmd.Context(), c, client.GroupOptions{
			Group: f.group, Topics: []string{topic}, Start: start, MaxBytes: f.maxBytes, OnRetry: a.Retrying,
			CommitEvery:  -1, // after each Poll, which also flushes the output
			BeforeCommit: func() error { return errors.Join(write.flush(), out.Flush()) },
		})
		if err != nil {
			return err
		}
		r := readout{Env: a.Env, name: topic, flags: f, out: out, write: write, bar: a.startProgress(false, -1)}
		defer r.bar.finish()
		err = r.share(cmd.Context(), g)
		leave, cancel := context.WithTimeout(context.WithoutCancel(cmd.Context()), a.Timeout)
		defer cancel()
		closed := g.Close(leave)
		if client.IsCode(closed, client.CodeIllegalGeneration) || client.IsCode(closed, client.CodeUnknownMemberID) {
			a.Warn("the group was reset or rebalanced, so the last records may be delivered again: %v", closed)
			closed = nil
		}
		return cmp.Or(err, closed, write.close(), out.Flush()) // what follows the first may be the same
	})
}

// share writes what the group gives to this member, and commits what is written. The rest is for Close.
func (r *readout) share(ctx context.Context, g *client.GroupConsumer) error {
	most := r.flags.most
	r.flags.most = 0
	for most == 0 || r.records < most {
		_, err := g.Poll(ctx, func(rec *client.ConsumedRecord) error {
			if most > 0 && r.records == most {
				return errEnough // the others are for the next that asks
			}
			return r.record(rec)
		})
		if err != nil && ctx.Err() != nil {
			return nil // interrupted, as it should be
		}
		if err = enough(err); err != nil {
			return err
		}
	}
	return nil
}
