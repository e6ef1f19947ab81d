package backup

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/schollz/progressbar/v3"
	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/env"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/core/offline/backup"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/core/storage/objectstore"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

const locationHelp = `LOCATION is a directory or s3://BUCKET/PREFIX. S3 credentials come from AWS_ACCESS_KEY_ID and
AWS_SECRET_ACCESS_KEY, ~/.aws/credentials, a web identity, or the role of the container or instance.`

// storeFlags are the flags of the commands that use a backup location.
type storeFlags struct {
	*env.Env
	endpoint, rate string
	storeTimeout   time.Duration
	progress       bool
	encryption     encryptionFlags
}

// encryptionFlags are the server-side encryption of a store.
type encryptionFlags struct{ kind, kmsKeyID string }

func (e *encryptionFlags) addTo(cmd *cobra.Command, prefix, store string) {
	cmd.Flags().StringVar(&e.kind, prefix+"-encryption", "", "server-side encryption of new objects in "+store+": s3, kms or dsse-kms (default: the bucket's)")
	cmd.Flags().StringVar(&e.kmsKeyID, prefix+"-kms-key-id", "", "KMS key for --"+prefix+"-encryption (default: the store's)")
}

func (f *storeFlags) addTo(cmd *cobra.Command, transfers bool) *cobra.Command {
	flags := cmd.Flags()
	flags.StringVar(&f.endpoint, "s3-endpoint", "", "URL of an S3-compatible store (AWS_ENDPOINT_URL)")
	flags.DurationVar(&f.storeTimeout, "store-timeout", time.Minute, "maximum time without progress in an operation on the store")
	if transfers {
		flags.StringVar(&f.rate, "rate", "", "maximum bytes per second, for example 50MB")
		flags.BoolVar(&f.progress, "progress", false, "print progress even without a terminal")
	}
	return cmd
}

// with runs use with the repository at a location, shows progress and adds a remedy to errors.
func (f *storeFlags) with(cmd *cobra.Command, location string, use func(*backup.Repository) error) error {
	store, err := objectstore.Open(location, f.endpoint, f.Getenv, f.storeTimeout)
	if err == nil {
		err = store.Encrypt(f.encryption.kind, f.encryption.kmsKeyID)
	}
	if err != nil {
		return exit.Usagef(cmd, "%w", err)
	}
	if f.storeTimeout <= 0 {
		return exit.Usagef(cmd, "--store-timeout must be positive")
	}
	r := &backup.Repository{Store: store}
	if f.rate != "" {
		n, err := humanize.ParseBytes(strings.TrimSuffix(f.rate, "/s"))
		if err != nil || n > math.MaxInt64 {
			return exit.Usagef(cmd, "--rate %q is not a size such as 50MB", f.rate)
		}
		r.Rate = int64(n)
	}
	if f.progress || !f.JSON && env.IsTerminal(f.Err) {
		p := &transfer{Env: f.Env}
		r.OnStart, r.OnProgress = p.start, p.add
		defer p.finish()
	}
	return explainBackupError(use(r), location)
}

func explainBackupError(err error, location string) error {
	switch {
	case errors.Is(err, backup.ErrNoBackup):
		return exit.Hinted(missingBackup{err}, "Check the location with 'wasmill backup list "+location+"'.")
	case errors.Is(err, backup.ErrNoTopic):
		return exit.Hinted(missingBackup{err}, "Select an older backup from 'wasmill backup list "+location+"' with --backup.")
	case errors.Is(err, backup.ErrIncomplete):
		return exit.Hinted(err, "Nothing was changed. Select a complete backup with --backup, or restore the remaining "+
			"records with --allow-incomplete.")
	case errors.Is(err, backup.ErrNewer):
		return exit.Hinted(err, "Use the version of Wasmill that wrote the backup, or a later one.")
	case errors.Is(err, backup.ErrDamaged):
		return exit.Hinted(err, "Choose another backup from 'wasmill backup list', or take a new one with --full. "+
			"Remove the damaged one with 'wasmill backup delete'.")
	case errors.Is(err, objectstore.ErrTimeout):
		return exit.Hinted(storeTimedOut{err}, "Check the store, or increase --store-timeout. Earlier backups are unchanged.")
	case errors.Is(err, datadir.ErrNotEmpty), errors.Is(err, datadir.ErrInUse):
		return exit.Hinted(err, "Nothing was changed. Choose a new or empty directory with --data.")
	case errors.Is(err, syscall.ENOSPC):
		return exit.Hinted(err, "Free disk space, then run the command again. Earlier backups are unchanged.")
	case errors.Is(err, backup.ErrBadResponse):
		return badResponse{err}
	}
	return err
}

// These types give errors their exit codes and hints.
type (
	missingBackup struct{ error }
	storeTimedOut struct{ error }
	badResponse   struct{ error }
)

func (missingBackup) Unwrap() error { return os.ErrNotExist }
func (storeTimedOut) Unwrap() error { return context.DeadlineExceeded }
func (badResponse) Unwrap() error   { return client.ErrBadAnswer }

// transfer shows how many bytes were copied: as a bar on a terminal, and otherwise as a line every two seconds.
type transfer struct {
	*env.Env
	mu           sync.Mutex // covers the fields below
	bar          *progressbar.ProgressBar
	done, total  int64
	began, shown time.Time
}

func (t *transfer) start(total int64) {
	t.finish()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.done, t.total, t.began = 0, total, time.Now()
	if env.IsTerminal(t.Err) {
		t.bar = progressbar.NewOptions64(max(total, 1), progressbar.OptionSetWriter(t.Err),
			progressbar.OptionShowBytes(true), progressbar.OptionShowCount(), progressbar.OptionClearOnFinish(),
			progressbar.OptionThrottle(100*time.Millisecond))
	}
}

func (t *transfer) add(bytes int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.done += bytes
	switch {
	case t.bar != nil:
		_ = t.bar.Set64(min(t.done, t.total)) // display only
	case !t.began.IsZero() && time.Since(t.shown) > 2*time.Second:
		t.shown = time.Now()
		fmt.Fprintf(t.Err, "%s of %s, %s/s\n",
			display.Size(t.done), display.Size(max(t.done, t.total)), display.Size(display.Rate(t.done, time.Since(t.began))))
	}
}

func (t *transfer) finish() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.bar != nil {
		_ = t.bar.Finish() // display only
	}
}
