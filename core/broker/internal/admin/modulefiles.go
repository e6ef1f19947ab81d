package admin

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/wasm/store"
)

const (
	hashLength = 64 // of a module's SHA-256 in hexadecimal digits
	// moduleTimeout is how long another broker may take to send or to store a module.
	moduleTimeout = 10 * time.Second
)

// ModuleFiles are the modules of the cluster. Every broker has all of them: one that is uploaded is given to the others
// before it gets a version, and what a broker lacks, as it is new or was away, it fetches from them.
type ModuleFiles struct {
	*store.Store
	Peers  remote.Peers // nil for a broker that is alone
	Others func() []raft.ServerID
	Image  func() *metadata.Image
}

// Get implements pipeline.ModuleSource. The error is UNKNOWN_MODULE if the module was deleted after the caller found it.
func (m *ModuleFiles) Get(ctx context.Context, hash string) ([]byte, error) {
	// A file is added before its version and removed after it. A missing file is therefore a fault only if the metadata
	// had the module throughout the read.
	for {
		before := m.Image()
		wasm, err := m.fetch(ctx, hash)
		switch after := m.Image(); {
		case !errors.Is(err, fs.ErrNotExist):
			return wasm, err
		case !after.HasHash(hash):
			return nil, errcode.New(errcode.UnknownModule, "the module was deleted during the request; push it again, then retry")
		case versionWith(before, hash) == versionWith(after, hash):
			return nil, err
		}
	}
}

// versionWith returns a module version that has a SHA-256, or nil.
func versionWith(image *metadata.Image, hash string) *metadata.Module {
	for _, newest := range image.Modules() {
		for _, m := range image.ModuleVersions(newest.Name) {
			if m.SHA256 == hash {
				return m
			}
		}
	}
	return nil
}

// fetch reads a module. One that is missing here, or damaged, comes from another broker.
func (m *ModuleFiles) fetch(ctx context.Context, hash string) ([]byte, error) {
	wasm, err := m.Store.Get(ctx, hash)
	if err == nil || !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, store.ErrDamaged) {
		return wasm, err
	}
	for _, id := range m.Others() {
		ctx, cancel := context.WithTimeout(ctx, moduleTimeout)
		wasm, askErr := m.Peers.Call(ctx, id, remote.ServiceGetModule, []byte(hash))
		cancel()
		if askErr != nil {
			err = errors.Join(err, fmt.Errorf("ask broker %s for it: %w", id, askErr))
			continue
		}
		if err := m.keep(hash, wasm); err != nil {
			return nil, err
		}
		return wasm, nil
	}
	return nil, err
}

// eachModule calls do for every version of every module, and joins the errors.
func eachModule(image *metadata.Image, do func(hash string) error) error {
	var errs []error
	for _, newest := range image.Modules() {
		for _, m := range image.ModuleVersions(newest.Name) {
			if err := do(m.SHA256); err != nil {
				errs = append(errs, fmt.Errorf("module %s@%d: %w", m.Name, m.Version, err))
			}
		}
	}
	return errors.Join(errs...)
}

// ReplicateModules fetches the modules that this broker lacks, until it closes. Nothing else would fetch a version that no
// pipeline uses, which would be lost with the brokers that were there at its upload.
func (svc *Modules) ReplicateModules() {
	for image := svc.Meta.Image(); svc.Lifetime.Err() == nil; image = svc.Meta.Image() {
		err := eachModule(image, func(hash string) (err error) {
			if len(image.Brokers()) > 1 && !svc.Files.Has(hash) {
				_, err = svc.Files.Get(svc.Lifetime, hash)
			}
			return err
		})
		if err != nil && svc.Lifetime.Err() == nil {
			svc.Logger.Warn("modules cannot be fetched from other brokers; retrying", "error", err)
			request.Rest(svc.Lifetime, moduleTimeout)
			continue
		}
		_, _, _ = svc.Meta.WaitChange(svc.Lifetime, image) // an error is the broker's end
	}
}

// SecureModules makes sure that a broker other than the leaving one has each module.
func (svc *Modules) SecureModules(ctx context.Context, leaving string) error {
	err := eachModule(svc.Meta.Image(), func(hash string) error {
		wasm, err := svc.Files.Get(ctx, hash)
		if err != nil || leaving != string(svc.ID) {
			return err
		}
		return svc.Files.share(ctx, hash, wasm)
	})
	if err != nil {
		return errcode.New(errcode.BrokerInUse,
			"broker %s may have the only copy of a module; start the brokers that are stopped, or push the module again or delete it: %w", leaving, err)
	}
	return nil
}

// keep stores a module that another broker has sent.
func (m *ModuleFiles) keep(hash string, wasm []byte) error {
	return m.Add(wasm, func(is string) error {
		if is != hash {
			return fmt.Errorf("module %s: another broker sent module %s instead: %w", hash, is, store.ErrDamaged)
		}
		return nil
	})
}

// share gives a module to the other brokers. It fails unless more than half of all brokers have it then: a version that
// exists must not be lost with one of them.
func (m *ModuleFiles) share(ctx context.Context, hash string, wasm []byte) error {
	others := m.Others()
	if len(others) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, moduleTimeout)
	defer cancel()
	payload := append([]byte(hash), wasm...)
	errs := make([]error, len(others))
	var g errgroup.Group
	for i, id := range others {
		g.Go(func() error {
			if _, errs[i] = m.Peers.Call(ctx, id, remote.ServicePutModule, payload); errs[i] != nil {
				errs[i] = fmt.Errorf("broker %s: %w", id, errs[i])
			}
			return nil
		})
	}
	_ = g.Wait() // the functions return none
	have := 1
	for _, err := range errs {
		if err == nil {
			have++
		}
	}
	if 2*have > len(others)+1 {
		return nil
	}
	return errcode.New(errcode.NotLeaderOrFollower, "a module must be stored on a majority of brokers, but is on %d of %d; retry when more brokers are reachable: %w",
		have, len(others)+1, errors.Join(errs...))
}

// Serve answers the other brokers.
func (m *ModuleFiles) Serve() {
	m.Peers.Handle(remote.ServiceGetModule, func(ctx context.Context, _ raft.ServerID, hash []byte) ([]byte, error) {
		return m.Store.Get(ctx, string(hash))
	})
	m.Peers.Handle(remote.ServicePutModule, func(_ context.Context, _ raft.ServerID, payload []byte) ([]byte, error) {
		if len(payload) < hashLength {
			return nil, errcode.New(errcode.InvalidRequest, "a module from another broker has %d bytes", len(payload))
		}
		return nil, m.keep(string(payload[:hashLength]), payload[hashLength:])
	})
}
