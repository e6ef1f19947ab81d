// Package rebuilds lets commands wait for the rebuild of a derivation.
package rebuilds

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/schollz/progressbar/v3"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/env"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/core/api/health"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/task/backoff"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

const (
	firstPoll, lastPoll = 10 * time.Millisecond, 250 * time.Millisecond
	// lineEvery is how often the progress is printed where there is no terminal.
	lineEvery = 10 * time.Second
)

// Started identifies a rebuild.
type Started struct {
	Derivation string
	ID         uint64
}

// Finish returns a derivation after its rebuild, if it has one. It shows the progress on w.
func Finish(ctx context.Context, c *client.Client, w io.Writer, d *client.Derivation) (*client.Derivation, error) {
	if d.Rebuild == nil {
		return d, nil
	}
	return FinishStarted(ctx, c, w, d)
}

// FinishStarted is Finish after the start of a rebuild. If that has ended already, those that it has started may not have.
func FinishStarted(ctx context.Context, c *client.Client, w io.Writer, d *client.Derivation) (*client.Derivation, error) {
	started := Started{d.Name, d.ID}
	if d.Rebuild != nil {
		started.ID = d.Rebuild.ID
	}
	err := Await(ctx, c, w, []Started{started}, func(_ int, rebuilt *client.Derivation) { d = rebuilt })
	return d, err
}

// withCaused appends the rebuilds that some others have started.
func withCaused(ctx context.Context, c *client.Client, causes []Started) (all []Started, _ error) {
	if len(causes) == 0 {
		return nil, nil
	}
	derivations, err := c.Derivations(ctx)
	all = slices.Clone(causes)
	for _, d := range derivations {
		if d.Rebuild != nil && slices.ContainsFunc(causes, func(s Started) bool { return s.ID == d.Rebuild.Cause }) {
			all = append(all, Started{d.Name, d.Rebuild.ID})
		}
	}
	return all, err
}

// Await calls done with the index of each rebuild that finishes, and also waits for those that they have started. It fails as soon
// as one pauses itself or is canceled.
func Await(ctx context.Context, c *client.Client, w io.Writer, requested []Started, done func(int, *client.Derivation)) error {
	all, err := withCaused(ctx, c, requested)
	if err != nil {
		return err
	}
	shown, finished := progress{w: w, printedAt: time.Now()}, map[int]bool{}
	defer shown.clear()
	for polls := backoff.New(firstPoll, lastPoll); ; polls.Wait(ctx.Done()) {
		var busiest *client.Derivation
		for i, s := range all {
			if finished[i] {
				continue
			}
			d, err := s.poll(ctx, c)
			switch {
			case err != nil:
				return err
			case d.ID == s.ID:
				shown.clear()
				finished[i] = true
				if i < len(requested) {
					done(i, d)
				} else {
					fmt.Fprintf(w, "Also rebuilt derivation %s\n", d.Name)
				}
			case busiest == nil || busiest.Rebuild.Phase == "waiting":
				busiest = d
			}
		}
		if busiest == nil {
			return nil
		}
		shown.show(busiest)
	}
}

// poll returns the derivation, which has the rebuild unless it has its id.
func (s Started) poll(ctx context.Context, c *client.Client) (*client.Derivation, error) {
	d, err := c.Derivation(ctx, s.Derivation)
	switch {
	case client.IsCode(err, errcode.UnknownDerivation):
		return nil, err
	case err != nil:
		return nil, exit.Hinted(err, fmt.Sprintf("The rebuild continues in the cluster. 'wasmill derive get %s' shows it.", s.Derivation))
	case d.ID == s.ID:
	case d.Rebuild == nil || d.Rebuild.ID != s.ID:
		return nil, fmt.Errorf("the rebuild of derivation %s was canceled or replaced", d.Name)
	case d.Rebuild.Paused && d.Rebuild.Phase != "writing":
		err := fmt.Errorf("the rebuild of derivation %s has paused: %s", d.Name, strings.TrimPrefix(d.Rebuild.Error, "paused: "))
		return nil, exit.Hinted(err, health.RebuildRemedy(*d))
	}
	return d, nil
}

// Describe sums up a rebuild in one line.
func Describe(r *client.Rebuild) string {
	text := fmt.Sprintf("%s, %s of %s records", r.Phase, display.Count(r.Processed), display.Count(r.Processed+r.Lag))
	if r.Error != "" {
		text += ": " + display.Plain(r.Error)
	}
	return text
}

// progress is a bar on a terminal, and otherwise an occasional line.
type progress struct {
	w         io.Writer
	bar       *progressbar.ProgressBar
	printedAt time.Time
}

func (p *progress) show(d *client.Derivation) {
	r := d.Rebuild
	if !env.IsTerminal(p.w) {
		if time.Since(p.printedAt) >= lineEvery {
			p.printedAt = time.Now()
			fmt.Fprintf(p.w, "Rebuilding %s: %s\n", d.Name, Describe(r))
		}
		return
	}
	total := r.Processed + r.Lag + 1 // a full bar would take no further updates
	if p.bar == nil {
		p.bar = progressbar.NewOptions64(total, progressbar.OptionSetWriter(p.w), progressbar.OptionSetWidth(24),
			progressbar.OptionSetPredictTime(false))
	}
	p.bar.ChangeMax64(total)
	_ = p.bar.Set64(r.Processed) // display only
	p.bar.Describe(fmt.Sprintf("Rebuilding %s: %.60s", d.Name, Describe(r)))
}

func (p *progress) clear() {
	if p.bar != nil {
		_ = p.bar.Clear() // display only
	}
}
