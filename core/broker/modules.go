package broker

import (
	"context"
	"fmt"
	"runtime/debug"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/transform"
)

// PutModule stores a module and gives it the name's next version; the same bytes as the newest
// version's get that version again. The module is compiled before it gets one, so that a version that
// exists also runs. created is whether there is a new version.
func (b *Broker) PutModule(ctx context.Context, name string, wasm []byte) (m *api.Module, created bool, err error) {
	release, err := b.uploads.hold(len(wasm))
	if err != nil {
		return nil, false, err
	}
	defer release()
	compiled, err := b.engine.Compile(ctx, wasm)
	if err != nil {
		return nil, false, transform.ModuleError(name, err)
	}
	info := compiled.Info()
	compiled.Release()
	debug.FreeOSMemory() // a compilation leaves much, which the collector would not look at for minutes
	if err := b.changes.space.need(changeRoom + int64(len(wasm))); err != nil {
		return nil, false, err
	}
	var r metadata.Result
	var refused error // by the metadata; other errors are the store's
	err = b.modules.Add(wasm, func(hash string) error {
		if refused = b.modules.share(ctx, hash, wasm); refused != nil {
			return refused
		}
		r, refused = b.changes.propose(ctx, metadata.AddModule{
			Name: name, SHA256: hash, Size: int64(len(wasm)), ABI: info.ABI, Fields: info.Fields.Names(),
		})
		return refused
	})
	if refused != nil {
		b.forget(fmt.Sprintf("%x", info.SHA256))
		return nil, false, refused
	}
	if err != nil {
		return nil, false, moduleFileError(err)
	}
	if !r.Created { // its file may have been missing or damaged: what could not be loaded can be now
		if _, err := b.reconciler.reconcile(ctx); err != nil {
			return nil, false, errcode.New(errcode.RequestTimedOut, "module %q is stored, and will be loaded in a moment: %w", name, err)
		}
	}
	return moduleShape(r.Module), r.Created, nil
}

// Modules lists the newest version of every module.
func (b *Broker) Modules(context.Context) ([]api.Module, error) {
	return shapes(b.meta.Image().Modules(), moduleShape), nil
}

// Module describes one version; 0 is the newest.
func (b *Broker) Module(_ context.Context, name string, version int) (*api.Module, error) {
	if m := b.meta.Image().Module(name, version); m != nil {
		return moduleShape(m), nil
	}
	if version == 0 {
		return nil, errcode.New(errcode.UnknownModule, "there is no module %q; upload it first with PUT /v1/modules/%s", name, name)
	}
	return nil, errcode.New(errcode.UnknownModule, "module %q has no version %d; GET /v1/modules/%s/versions lists them", name, version, name)
}

// ModuleVersions lists a module's versions, oldest first.
func (b *Broker) ModuleVersions(ctx context.Context, name string) ([]api.Module, error) {
	if _, err := b.Module(ctx, name, 0); err != nil {
		return nil, err
	}
	return shapes(b.meta.Image().ModuleVersions(name), moduleShape), nil
}

// ModuleLogs returns what the versions of a module said on this broker, after the line with a number, oldest first. While
// there is nothing it waits, but not for longer than wait.
func (b *Broker) ModuleLogs(ctx context.Context, name string, after int64, wait time.Duration) ([]api.ModuleLogLine, error) {
	if _, err := b.Module(ctx, name, 0); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	defer context.AfterFunc(b.ctx, cancel)()
	lines := []api.ModuleLogLine{}
	for _, l := range b.engine.Logs(ctx, name, after) {
		lines = append(lines, api.ModuleLogLine{
			Number: l.Number, Time: l.Time.UTC(), Level: strings.ToLower(l.Level.String()), Module: l.Module, Line: l.Text,
			Suppressed: l.Suppressed,
		})
	}
	return lines, nil
}

// ModuleBytes returns a version's bytes.
func (b *Broker) ModuleBytes(ctx context.Context, name string, version int) ([]byte, error) {
	m, err := b.Module(ctx, name, version)
	if err != nil {
		return nil, err
	}
	wasm, err := b.modules.Get(ctx, m.SHA256)
	return wasm, moduleFileError(err)
}

// DeleteModule deletes one version, or all of them with 0. Versions in use are refused. A version that is
// pushed between the look at the versions and their deletion may leave its file behind: it is used again
// when the same bytes are pushed.
func (b *Broker) DeleteModule(ctx context.Context, name string, version int) error {
	versions := b.meta.Image().ModuleVersions(name)
	if _, err := b.changes.propose(ctx, metadata.DeleteModule{Name: name, Version: version}); err != nil {
		return err
	}
	hashes := make([]string, len(versions))
	for i, m := range versions {
		hashes[i] = m.SHA256
	}
	err := b.modules.RemoveUnnamed(hashes, func(hash string) bool { return b.meta.Image().HasHash(hash) })
	b.forget(hashes...)
	if b.meta.Image().Module(name, 0) == nil {
		b.engine.ForgetLogs(name)
	}
	debug.FreeOSMemory() // as in PutModule
	return storageError(err)
}

// moduleFileError is storageError for a module's file. Unlike a failed log, the file can be repaired without a restart.
func moduleFileError(err error) error {
	if coded := storageError(err); !errcode.Is(coded, errcode.StorageFailed) {
		return coded
	}
	return errcode.New(errcode.ModuleUnavailable, "%w", err)
}

// forget gives back the machine code of modules that have no name any more, or got none.
func (b *Broker) forget(hashes ...string) {
	for _, hash := range hashes {
		if !b.meta.Image().HasHash(hash) {
			b.engine.Forget(hash)
		}
	}
}
