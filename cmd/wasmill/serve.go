package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/config"
	"github.com/wasmill/wasmill/core/broker"
)

// serveCommand runs a broker. The first SIGINT or SIGTERM ends its context, which shuts it down in
// order; a second one ends the process at once.
func serveCommand(s cli.Streams) *cobra.Command {
	var file string
	var manualTime bool
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run a broker",
		Long: `Run a broker. No configuration is required: data is stored in ./wasmill-data, the HTTP API listens on
127.0.0.1:8640, and Kafka clients connect to 127.0.0.1:9092. The web console is at /ui/ on the HTTP port.

Every flag is also an environment variable (--log-level is WASMILL_LOG_LEVEL) and a key in the YAML file
set by --config or WASMILL_CONFIG (log-level: debug). Flags override variables, and variables override
the file.

When the broker is ready, it prints one line with its address to standard output. Logs go to standard
error. On SIGINT or SIGTERM, it finishes accepted requests and stops. A second signal stops it
immediately, without losing acknowledged records.

With --auth, WASMILL_ADMIN_TOKEN sets the superuser's token. A joining broker sends WASMILL_JOIN_TOKEN,
or else the admin token. Certificates, and the outbound settings of the configuration file, are
reloaded when their files change and on SIGHUP.

Secrets are encrypted on disk and in backups if --secret-key-file or WASMILL_SECRET_KEY holds a key from
'wasmill secret generate-key'. All brokers need the same key.`,
		Example: `  wasmill serve
  wasmill serve --data /var/lib/wasmill --http 0.0.0.0:8640 --advertise http://broker-1:8640 --auth
  wasmill serve --tls-dir certs/brokers/localhost --auth
  wasmill serve --config /etc/wasmill.yaml --log-format json
  WASMILL_LOG_LEVEL=debug wasmill serve --http 127.0.0.1:0`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 && (cmd.Flags().Changed("auth") || cmd.Flags().Changed("allow-plaintext")) {
				return exit.UsageError(errors.New("serve takes no arguments"),
					"Attach the values of --auth and --allow-plaintext with an equals sign, as in --auth=log.")
			}
			return cobra.NoArgs(cmd, args)
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			memory, cgroupErr := systemMemory()
			load := func() (config.Config, error) { return config.LoadWithin(cmd.Flags(), file, memory) }
			cfg, err := load()
			if err != nil {
				return exit.UsageError(fmt.Errorf("invalid configuration:\n  %s", strings.ReplaceAll(err.Error(), "\n", "\n  ")),
					"Run 'wasmill serve --help' for a description of each setting.")
			}
			logger, err := newLogger(s.Err, cfg)
			if err != nil {
				return err
			}
			if cgroupErr != nil && cfg.MemoryLimit == 0 {
				logger.Warn("cannot read the cgroup memory limit; set --memory-limit if there is one", "error", cgroupErr)
			}
			return superviseBroker(cmd.Context(), cfg, invocation{manualTime: manualTime, file: config.FileName(file), load: load}, logger, s.Out)
		},
	}
	cmd.Flags().StringVar(&file, "config", "", "YAML file to read (WASMILL_CONFIG)")
	config.Flags(cmd.Flags())
	cmd.Flags().BoolVar(&manualTime, "manual-time", false, "advance stream time only on request, for 'wasmill test'")
	cmd.Flags().Lookup("manual-time").Hidden = true
	cmd.MarkFlagsMutuallyExclusive("manual-time", "join")
	return cmd
}

// superviseBroker runs a broker, and restarts it for a joint recovery if the directories of its cluster are from different times.
func superviseBroker(ctx context.Context, cfg config.Config, in invocation, logger *slog.Logger, out io.Writer) error {
	for {
		err := runBroker(ctx, cfg, in, logger, out)
		if !errors.Is(err, broker.ErrCopiedApart) {
			return err
		}
		in.outdated = true
	}
}

func newLogger(w io.Writer, cfg config.Config) (*slog.Logger, error) {
	level, err := cfg.Level()
	if err != nil {
		return nil, err
	}
	o := &slog.HandlerOptions{Level: level}
	if cfg.LogFormat == "json" {
		return slog.New(slog.NewJSONHandler(w, o)), nil
	}
	return slog.New(slog.NewTextHandler(w, o)), nil
}

// listen takes the address, with an error that says what to do when that cannot be.
func listen(address string) (net.Listener, error) {
	ln, err := net.Listen("tcp", address)
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return nil, exit.Hinted(fmt.Errorf("address %s is in use", address),
			"Is a broker running already? Stop it, choose another address with --http, or select a free port with --http 127.0.0.1:0.")
	case errors.Is(err, os.ErrPermission):
		return nil, exit.Hinted(fmt.Errorf("address %s may not be used: %w", address, err), "Choose a port above 1023 with --http.")
	case err != nil:
		return nil, exit.Hinted(fmt.Errorf("listen on %s: %w", address, err), "Choose an address of this machine with --http.")
	}
	return ln, nil
}

const consolePath = "/ui/"

// announce prints the line by which people and scripts know that the broker is ready.
func announce(w io.Writer, ln net.Listener, kafka *kafkaListeners, cfg config.Config) error {
	console := ""
	if cfg.Console {
		console = " console=" + cfg.Advertise + consolePath
	}
	// Scripts find the URL and the pid at the ends of the line.
	_, err := fmt.Fprintf(w, "wasmill ready on %s://%s data=%s version=%s%s%s pid=%d\n",
		cfg.Scheme(), ln.Addr(), cfg.Data, version, kafka.readyFields(), console, os.Getpid())
	return err
}
