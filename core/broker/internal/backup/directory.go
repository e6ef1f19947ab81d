package backup

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/anchor"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// describeDirectory identifies a data directory by its lock file, which a broker creates once and never replaces. No
// tool for copying files preserves a file's birth time or inode.
func (svc *Service) describeDirectory() (d api.BackupDirectory) {
	if svc.FS != vfs.OS() {
		return d
	}
	d.Copied = svc.Original() != nil
	dir := svc.DataDir
	host, _ := os.Hostname() // display only
	if abs, err := filepath.Abs(dir); err == nil {
		dir = abs
	}
	d.Location = host + ":" + dir
	switch id, _ := anchor.Identify(filepath.Join(dir, "LOCK")); { // after an error, there is no fingerprint
	case id.BornAt != 0: // more stable than the inode, which overlay and network file systems may renumber
		d.Fingerprint, d.CreatedAt = fmt.Sprint("born:", id.BornAt), time.Unix(0, id.BornAt).UTC()
	case id.Inode != 0:
		d.Fingerprint = fmt.Sprint("inode:", id.Inode)
	}
	return d
}

// directories describes the data directories of brokers. Those of older releases have no fingerprint.
func (svc *Service) directories(ctx context.Context, brokers []raft.ServerID) (all []api.BackupDirectory, _ error) {
	ctx, cancel := context.WithTimeout(ctx, captureWait)
	defer cancel()
	for _, id := range slices.Sorted(slices.Values(brokers)) {
		var d api.BackupDirectory
		response, err := svc.call(ctx, id, message{Step: stepDirectory})
		if err == nil {
			err = json.Unmarshal(response, &d)
		}
		if err != nil && !errcode.Is(err, errcode.InvalidRequest) {
			return nil, fmt.Errorf("broker %s: %w", id, err)
		}
		d.Broker = string(id)
		all = append(all, d)
	}
	return all, nil
}
