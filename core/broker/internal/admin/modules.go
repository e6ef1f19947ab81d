package admin

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"log/slog"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/disk"
	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/cluster/controller"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/errcode/remedy"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/module"
)

// Modules stores, describes and dry-runs modules.
type Modules struct {
	TrustedKeys []ed25519.PublicKey // see broker.Options.ModuleKeys

	ID         raft.ServerID
	Meta       *controller.Controller
	Catalog    *catalog.Catalog
	Reconciler *reconcile.Reconciler
	Changes    *reconcile.Proposer
	Writer     *produce.Writer
	Engine     *engine.Engine
	Loader     *transform.Loader
	Files      *ModuleFiles
	Uploads    *catalog.Guests // memory for modules that are compiled
	Logger     *slog.Logger
	Lifetime   context.Context // of the broker

	drafts recentDrafts
}

// PutModule implements broker.Broker.PutModule.
func (svc *Modules) PutModule(ctx context.Context, name string, wasm []byte) (m *api.Module, created bool, err error) {
	release, err := svc.Uploads.Hold(len(wasm))
	if err != nil {
		return nil, false, err
	}
	defer release()
	if err := transform.CheckUpload(name, wasm, svc.TrustedKeys); err != nil {
		request.LogRefusal(ctx, svc.Logger, "module without a trusted signature refused", "module", name[:min(len(name), 255)])
		return nil, false, err
	}
	compiled, err := svc.Engine.Compile(ctx, wasm)
	if err != nil {
		return nil, false, transform.ModuleError(name, err)
	}
	info := compiled.Info()
	compiled.Release()
	debug.FreeOSMemory() // a compilation leaves much, which the collector would not look at for minutes
	if err := svc.checkSupported(name, info); err != nil {
		svc.forget(fmt.Sprintf("%x", info.SHA256))
		return nil, false, err
	}
	if err := svc.Changes.Space.Need(disk.ChangeRoom + int64(len(wasm))); err != nil {
		return nil, false, err
	}
	var r metadata.Result
	var refused error // by the metadata; other errors are the store's
	err = svc.Files.Add(wasm, func(hash string) error {
		if refused = svc.Files.share(ctx, hash, wasm); refused != nil {
			return refused
		}
		r, refused = svc.Changes.Propose(ctx, metadata.AddModule{
			Name: name, SHA256: hash, Size: int64(len(wasm)), ABI: info.ABI, Fields: info.Fields.Names(),
		})
		return refused
	})
	if refused != nil {
		svc.forget(fmt.Sprintf("%x", info.SHA256))
		return nil, false, refused
	}
	if err != nil {
		return nil, false, moduleFileError(err)
	}
	if !r.Created { // its file may have been missing or damaged: what could not be loaded can be now
		if err := svc.Reconciler.RetryLoads(ctx); err != nil {
			return nil, false, errcode.New(errcode.RequestTimedOut, "module %q is stored, and will be loaded in a moment: %w", name, err)
		}
	}
	return svc.describe(ctx, r.Module), r.Created, nil
}

// checkSupported refuses a module that the previous release could not load.
func (svc *Modules) checkSupported(name string, info module.Info) error {
	for _, needs := range [][2]string{{abi.ImportTimeZone, "uses time zones"}, {abi.ImportDeclareFields, "has declared fields"}} {
		if slices.Contains(info.Imports, abi.ImportModule+"."+needs[0]) && !svc.Meta.Image().Upgraded() {
			return errcode.New(errcode.UnsupportedVersion, "module %q %s, which need format version %d; "+
				"upgrade all brokers and finalize the upgrade, then retry", name, needs[1], metadata.KnownVersion)
		}
	}
	return nil
}

// Modules implements broker.Broker.Modules.
func (svc *Modules) Modules(ctx context.Context) ([]api.Module, error) {
	return svc.describeAll(ctx, svc.Meta.Image().Modules()), nil
}

func (svc *Modules) describe(ctx context.Context, m *metadata.Module) *api.Module {
	described := shape.Module(m)
	described.Builtin, _ = svc.Loader.Builtin(ctx, m.SHA256) // an unavailable module is an unknown one
	return described
}

func (svc *Modules) describeAll(ctx context.Context, all []*metadata.Module) []api.Module {
	return shape.List(all, func(m *metadata.Module) *api.Module { return svc.describe(ctx, m) })
}

// Module implements broker.Broker.Module.
func (svc *Modules) Module(ctx context.Context, name string, version int) (*api.Module, error) {
	m, err := reconcile.LookUp(ctx, svc.Changes.Fresh, func(i *metadata.Image) *metadata.Module { return i.Module(name, version) })
	if err != nil {
		return nil, err
	}
	if m != nil {
		return svc.describe(ctx, m), nil
	}
	if version == 0 {
		return nil, remedy.UploadModule.New(errcode.UnknownModule, "there is no module %q", name)
	}
	return nil, remedy.ListModuleVersions.New(errcode.UnknownModule, "module %q has no version %d", name, version)
}

// ModuleVersions implements broker.Broker.ModuleVersions.
func (svc *Modules) ModuleVersions(ctx context.Context, name string) ([]api.Module, error) {
	if _, err := svc.Module(ctx, name, 0); err != nil {
		return nil, err
	}
	return svc.describeAll(ctx, svc.Meta.Image().ModuleVersions(name)), nil
}

// ModuleLogs implements broker.Broker.ModuleLogs.
func (svc *Modules) ModuleLogs(ctx context.Context, name string, after int64, wait time.Duration) ([]api.ModuleLogLine, error) {
	if _, err := svc.Module(ctx, name, 0); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	defer context.AfterFunc(svc.Lifetime, cancel)()
	lines := []api.ModuleLogLine{}
	for _, l := range svc.Engine.Logs(ctx, name, after) {
		lines = append(lines, api.ModuleLogLine{
			Number: l.Number, Time: l.Time.UTC(), Level: strings.ToLower(l.Level.String()), Module: l.Module, Line: l.Text,
			Topic: l.Topic, Suppressed: l.Suppressed, WritePipeline: l.Write, Tables: l.Tables,
		})
	}
	return lines, nil
}

// ModuleBytes implements broker.Broker.ModuleBytes.
func (svc *Modules) ModuleBytes(ctx context.Context, name string, version int) ([]byte, error) {
	m, err := svc.Module(ctx, name, version)
	if err != nil {
		return nil, err
	}
	wasm, err := svc.Files.Get(ctx, m.SHA256)
	return wasm, moduleFileError(err)
}

// DeleteModule implements broker.Broker.DeleteModule.
func (svc *Modules) DeleteModule(ctx context.Context, name string, version int) error {
	versions := svc.Meta.Image().ModuleVersions(name)
	if _, err := svc.Changes.Propose(ctx, metadata.DeleteModule{Name: name, Version: version}); err != nil {
		return err
	}
	hashes := make([]string, len(versions))
	for i, m := range versions {
		hashes[i] = m.SHA256
	}
	err := svc.Files.RemoveUnnamed(hashes, func(hash string) bool { return svc.Meta.Image().HasHash(hash) })
	svc.forget(hashes...)
	if svc.Meta.Image().Module(name, 0) == nil {
		svc.Engine.ForgetLogs(name)
	}
	debug.FreeOSMemory() // as in PutModule
	return disk.StorageError(err)
}

// moduleFileError is StorageError for a module's file. Unlike a failed log, the file can be repaired without a restart.
func moduleFileError(err error) error {
	if coded := disk.StorageError(err); !errcode.Is(coded, errcode.StorageFailed) {
		return coded
	}
	return errcode.New(errcode.ModuleUnavailable, "%w", err)
}

// forget gives back the machine code of modules that have no name any more, or got none.
func (svc *Modules) forget(hashes ...string) {
	for _, hash := range hashes {
		if !svc.Meta.Image().HasHash(hash) {
			svc.Engine.Forget(hash)
		}
	}
}
