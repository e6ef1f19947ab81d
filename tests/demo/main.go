// Command demo shows the main job of Wasmill on real input: 5,000 packages of the Debian index go into
// a broker that redacts e-mail addresses and routes one section to a topic of its own before anything
// is written, are read through a filter and followed live, and survive a broker that is killed in the
// middle. It ends with the account of all records. It builds what it needs, takes a free port and
// leaves nothing behind.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"time"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// patience bounds the whole demo.
const patience = 5 * time.Minute

func main() {
	several := flag.Bool("cluster", false, "run three brokers, kill the leader, grow to four and take one out")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if err := run(ctx, *several); err != nil {
		fmt.Fprintln(os.Stderr, "\ndemo FAILED:", err)
		os.Exit(1)
	}
}

// step is a part of the demo.
type step struct {
	title string
	do    func(context.Context) error
}

func run(ctx context.Context, several bool) (err error) {
	began := time.Now()
	dir, err := os.MkdirTemp("", "wasmill-demo-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	d := &demo{dir: dir, reported: func(client.Report) {}}
	d.kill = d.crash
	start, end := step{"start a broker on a free port", d.start}, d.end
	after := []step{
		{"prove that nothing acknowledged is gone and nothing is there twice", d.verify},
		{"prove that no e-mail address was written, and read the filtered view", d.inspect},
		{"account for every record", d.account},
	}
	survived := "SIGKILL"
	if several {
		c := newCluster(d)
		d.kill, d.reported = c.kill, c.reported
		start, end = step{"start three brokers of one cluster", c.start}, c.end
		after = append([]step{{"grow to four brokers, and take one out", c.grow}}, after...)
		survived = "the death of a leader and a move of all data"
	}
	defer func() { err = errors.Join(err, end()) }()
	steps := append([]step{
		{"build the broker", d.build}, start,
		{"create topics, push modules, set the write pipeline, a view and two derivations", d.configure},
		{"produce, follow live, and kill the leader in the middle", d.produce},
	}, after...)
	for i, s := range steps {
		fmt.Printf("\n%d. %s\n", i+1, s.title)
		start := time.Now()
		if err := s.do(ctx); err != nil {
			return fmt.Errorf("step %d, %s: %w", i+1, s.title, err)
		}
		fmt.Printf("   done in %v\n", time.Since(start).Round(time.Millisecond))
	}
	fmt.Printf("\ndemo passed in %v: redacted and routed before the write, filtered at the read, survived %s\n",
		time.Since(began).Round(100*time.Millisecond), survived)
	return nil
}
