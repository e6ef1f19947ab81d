package admin

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/disk"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// maxDrafts limits the drafts whose machine code stays in the compile cache. Every stage of one pipeline fits.
const maxDrafts = api.MaxStages

// recentDrafts lists the hashes of the drafts that ran most recently, oldest first.
type recentDrafts struct {
	mu     sync.Mutex
	hashes []string
}

// touch marks a draft as the most recent, and returns the hashes that no longer fit.
func (r *recentDrafts) touch(hash string) (evicted []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.hashes = append(slices.DeleteFunc(r.hashes, func(h string) bool { return h == hash }), hash)
	if len(r.hashes) > maxDrafts {
		evicted, r.hashes = []string{r.hashes[0]}, r.hashes[1:]
	}
	return evicted
}

// dryRunDraft runs req.Draft as if it were the newest version of a module. It has the limits of an upload.
func (svc *Modules) dryRunDraft(ctx context.Context, name string, req DryRunRequest, checks DryRunChecks) (*DryRunResult, error) {
	if err := metadata.CheckName(errcode.InvalidModule, "module", name); err != nil {
		return nil, err
	}
	release, err := svc.Uploads.Hold(len(req.Draft))
	if err != nil {
		return nil, err
	}
	defer release()
	if err := transform.CheckUpload(name, req.Draft, svc.TrustedKeys); err != nil {
		return nil, err
	}
	if err := svc.Changes.Space.Need(disk.ChangeRoom + int64(len(req.Draft))); err != nil { // for the machine code
		return nil, err
	}
	// A script with a syntax error also leaves machine code, because it fails only when it starts.
	defer func() { svc.forget(svc.drafts.touch(fmt.Sprintf("%x", sha256.Sum256(req.Draft)))...) }()
	compiled, err := svc.Engine.Compile(ctx, req.Draft)
	if err != nil {
		return nil, transform.ModuleError(name, err)
	}
	defer compiled.Release()
	loader, err := svc.Loader.WithDraft(name, compiled, len(req.Draft))
	if err != nil {
		return nil, err
	}
	result, err := svc.dryRun(ctx, loader, api.Stage{Module: name}, req, checks)
	if err != nil {
		return nil, err
	}
	result.Module = name + "@draft"
	return result, nil
}
