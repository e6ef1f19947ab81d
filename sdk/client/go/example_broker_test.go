package client_test

import (
	"context"
	"errors"
	"log"
	"log/slog"
	"net"
	"os"

	corebroker "github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/httpapi"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// broker starts the HTTP server over a broker in a temporary directory, for the examples. stop ends it.
func broker() (address string, stop func()) {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "wasmill-example")
	if err != nil {
		log.Fatal(err)
	}
	b, err := corebroker.Open(ctx, corebroker.Options{DataDir: dir, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		log.Fatal(err)
	}
	s, err := httpapi.New(httpapi.Options{}, b)
	if err != nil {
		log.Fatal(err)
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- s.Serve(ln) }()
	return "http://" + ln.Addr().String(), func() {
		if err := errors.Join(s.Shutdown(ctx), <-served, b.Close(ctx), os.RemoveAll(dir)); err != nil {
			log.Fatal(err)
		}
	}
}

// module is the WebAssembly of a transform.
func module() []byte { return wasmtest.Identity() }
