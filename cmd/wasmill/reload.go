package main

import (
	"context"
	"log/slog"
	"os"
	"os/signal"
	"reflect"
	"sync"
	"syscall"
	"time"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/config"
	"github.com/wasmill/wasmill/core/broker"
)

// watchFiles calls reload every second, and with asked set on SIGHUP, until stop is called.
func watchFiles(reload func(asked bool)) (stop func()) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGHUP)
	ctx, cancel := context.WithCancel(context.Background())
	var watching sync.WaitGroup
	watching.Go(func() {
		for tick := time.Tick(time.Second); ; {
			select {
			case <-tick:
				reload(false)
			case <-signals:
				reload(true)
			case <-ctx.Done():
				return
			}
		}
	})
	return func() {
		cancel()
		watching.Wait()
		signal.Stop(signals)
	}
}

// invocation is what the command line says besides the configuration.
type invocation struct {
	manualTime bool   // as in broker.Options
	file       string // the configuration file, or empty
	load       func() (config.Config, error)
	outdated   bool // the last run has ended with broker.ErrCopiedApart
}

// outboundReloader applies the outbound settings of a changed configuration file.
type outboundReloader struct {
	invocation
	apply  func(broker.OutboundSettings) error
	logger *slog.Logger

	active       broker.OutboundSettings
	seen, loaded string // the content of the file, or why it is unreadable
}

// watch reloads until stop is called. SIGHUP keeps its default action without a file that can be read twice.
func (r *outboundReloader) watch() (stop func()) {
	if info, err := os.Stat(r.file); err != nil || !info.Mode().IsRegular() {
		return func() {}
	}
	return watchFiles(r.reload)
}

// reload waits until two calls have seen the same content, because a half-written file can allow more than the whole one.
func (r *outboundReloader) reload(asked bool) {
	content, err := os.ReadFile(r.file)
	previous := r.seen
	if r.seen = "content: " + string(content); err != nil {
		r.seen = err.Error()
	}
	if !asked && (r.seen != previous || r.seen == r.loaded) {
		return
	}
	r.loaded = r.seen
	cfg, err := r.load()
	settings := cfg.Outbound()
	if err == nil {
		err = r.apply(settings)
	}
	if err != nil {
		r.logger.Warn("cannot reload the configuration file; keeping the previous outbound settings", "error", err)
	} else if asked || !reflect.DeepEqual(settings, r.active) {
		r.active = settings
		r.logger.Info("reloaded the outbound settings", "allow_outbound", cfg.AllowOutbound, "proxy", settings.Proxy != "")
	}
}
