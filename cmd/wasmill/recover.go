package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/config"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/offline/recovery"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// recoveringHeader has the id and the peer address of a broker that waits for others to recover with.
const recoveringHeader = "Wasmill-Recovering"

func recoverCommand(s cli.Streams) *cobra.Command {
	var file string
	var request recovery.Request
	cmd := &cobra.Command{
		Use:   "recover --lost ID,...",
		Short: "Continue a cluster that has lost a majority, with the surviving brokers",
		Long: `Continue a cluster that has permanently lost a majority of its brokers, or of a partition's replicas.
Records and changes that reached only the lost brokers are lost. Use --dry-run first to see what may be lost.

Stop all surviving brokers. Then run this command on each of them at the same time, with the same --lost
list and with the flags, variables or --config file that the broker is started with. The commands find
each other on the peer ports. Start the brokers when the commands have finished.

The metadata and each partition continue from the most advanced survivor. The cluster gets a new id, so
the lost brokers cannot return with their data. The command refuses to run while one of them is reachable.
An interrupted recovery is finished by repeating the command, or by starting the broker.`,
		Example: `  wasmill recover --data /var/lib/wasmill --lost 2,3 --dry-run
  wasmill recover --config /etc/wasmill.yaml --lost 2,3`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg, err := config.Load(cmd.Flags(), file)
			if err != nil {
				return exit.UsageError(fmt.Errorf("invalid configuration: %w", err),
					"Run 'wasmill serve --help' for the settings.")
			}
			if len(request.Lost) == 0 && !request.RecreateEmpty && !recovery.Pending(vfs.OS(), datadir.At(cfg.Data)) {
				return exit.UsageError(errors.New("--lost is required"),
					"Run 'wasmill recover --help' for the procedure.")
			}
			return runRecovery(cmd.Context(), cfg, request, s)
		},
	}
	f := cmd.Flags()
	config.Flags(f)
	f.VisitAll(hideUnlessAddress)
	f.StringVar(&file, "config", "", "YAML file to read (WASMILL_CONFIG)")
	f.StringSliceVar(&request.Lost, "lost", nil, "ids of the brokers that are permanently lost")
	f.BoolVar(&request.DryRun, "dry-run", false, "report what may be lost, and change nothing")
	f.BoolVar(&request.RecreateEmpty, "recreate-empty", false,
		"recreate partitions that have no surviving replica; their records are lost")
	return cmd
}

// hideUnlessAddress keeps the settings that do not affect a recovery out of its help. They are still accepted.
func hideUnlessAddress(f *pflag.Flag) {
	shown := []string{"data", "http", "advertise", "peer", "advertise-peer", "join", "tls-dir"}
	f.Hidden = !slices.Contains(shown, f.Name)
}

func runRecovery(ctx context.Context, cfg config.Config, request recovery.Request, s cli.Streams) (err error) {
	dir := datadir.At(cfg.Data)
	if _, err := os.Stat(dir.Metadata()); err != nil && !recovery.Pending(vfs.OS(), dir) {
		return exit.Hinted(fmt.Errorf("%s is not the data directory of a broker: %w", cfg.Data, err),
			"Specify one with --data.")
	}
	if _, err := datadir.Identify(vfs.OS(), cfg.Data, version); errors.Is(err, datadir.ErrInUse) {
		return exit.Hinted(err, "Stop all surviving brokers first.")
	}
	logger, err := newLogger(s.Err, cfg)
	if err != nil {
		return err
	}
	sec, err := loadSecurity(cfg, logger)
	if err != nil {
		return err
	}
	http, err := listen(cfg.HTTP)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, http.Close()) }()
	cfg.Advertise = cfg.Advertised(http.Addr().(*net.TCPAddr), config.OwnAddress())
	peers, err := openPeers(cfg, http, sec)
	if err != nil {
		return err
	}
	if peers.Listener != nil {
		defer func() { err = errors.Join(err, peers.Listener.Close()) }()
	}
	return recoverer{cfg, http.(*net.TCPListener), peers, sec}.run(ctx, request, s.Out)
}

// recoverer is a broker that has its listeners and has not opened its data.
type recoverer struct {
	cfg      config.Config
	http     *net.TCPListener
	peers    broker.PeerOptions
	security *security
}

// outdatedAdvice is the reason of a broker that waits after broker.ErrCopiedApart.
const outdatedAdvice = "the data directories were copied at different times, and this broker waits to recover with " +
	"the others; if all were restored, start them, and run 'wasmill cluster take-over' on one that is ready; if only " +
	"this one was, start it with --join and an empty directory"

// finishPending recovers a directory that is outdated or marked as restored, or whose recovery was interrupted.
// It then removes the secrets from the plan of the last recovery.
func (r recoverer) finishPending(ctx context.Context, outdated bool) error {
	defer func() {
		if err := recovery.TrimPlan(vfs.OS(), datadir.At(r.cfg.Data)); err != nil {
			r.security.logger.Warn("recovered.json may contain secrets and cannot be rewritten; delete it", "error", err)
		}
	}()
	if outdated {
		r.security.logger.Warn(outdatedAdvice)
	} else if !recovery.Pending(vfs.OS(), datadir.At(r.cfg.Data)) {
		return nil
	}
	var report strings.Builder
	err := r.run(ctx, recovery.Request{Outdated: outdated}, &report)
	for line := range strings.Lines(report.String()) {
		r.security.logger.Warn("recovery", "report", strings.TrimSpace(line))
	}
	if errors.Is(err, recovery.ErrStandalone) {
		return nil
	}
	return err
}

func (r recoverer) run(ctx context.Context, request recovery.Request, report io.Writer) (err error) {
	dir, err := datadir.Open(vfs.OS(), r.cfg.Data, version, r.cfg.BrokerID)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()
	journal, err := datadir.OpenJournal(dir, 0, r.security.logger)
	if err != nil {
		return err
	}
	if err := journal.Close(); err != nil { // fails unless every log is complete
		return err
	}
	identity, err := dir.Identity()
	if err != nil {
		return err
	}
	waiting := lobby{
		header: recoveringHeader, value: identity.Broker + " " + r.peers.Address,
		reason: "this broker is being recovered; its log says which brokers it waits for",
	}
	if request.Outdated {
		waiting.reason = outdatedAdvice
	}
	defer waiting.open(r.http, r.security.certificates.HTTP())()
	o := recovery.Options{
		Request: request, FS: vfs.OS(), Dir: dir, Peer: r.peers, Advertise: r.cfg.Advertise,
		IsEmpty: func(ctx context.Context, url string) bool { return probe(ctx, r.security, url).joining() != "" },
		Report:  report, Logger: r.security.logger,
	}
	if len(r.cfg.Seeds()) > 0 {
		o.Discover = r.discover
	}
	switch err = recovery.Run(ctx, o); {
	case errors.Is(err, recovery.ErrReachable):
		return exit.Hinted(err,
			"Stop that broker. If its data is intact, leave it out of --lost and run the recovery on it too.")
	case errors.Is(err, recovery.ErrNoReplica):
		return exit.Hinted(err,
			"To give up their records, run 'wasmill recover' with --recreate-empty on every survivor.")
	}
	return err
}

// discover finds the recovering brokers in --join.
func (r recoverer) discover(ctx context.Context) map[string]string {
	seeds, _ := seedURLs(r.cfg)
	addresses := map[string]string{}
	for _, p := range probeAll(ctx, r.security, seeds) {
		if id, address, ok := strings.Cut(p.header.Get(recoveringHeader), " "); ok {
			addresses[id] = address
		}
	}
	return addresses
}
