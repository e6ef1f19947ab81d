package witness

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"maps"
	"path"
	"time"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

const maxFileBytes = 16 << 20

// state is the content of the file.
type state struct {
	Epoch uint64          `json:"epoch"`
	Peers map[string]peer `json:"peers"` // by broker id
	// Address is where this broker last listened for the others.
	Address string `json:"address,omitempty"`
}

// clone never returns a nil map.
func (s state) clone() state { return state{s.Epoch, maps.Collect(maps.All(s.Peers)), s.Address} }

func (s state) store(o Options) error {
	text, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return vfs.ReplaceFileSynced(o.FS, o.File, append(text, '\n'))
}

// load reads the file. After an override, or if the file is damaged, the epoch is the time in milliseconds: epochs rise far more
// slowly, so that is above all that others have seen.
func load(o Options) (state, error) {
	var s state
	text, err := read(o)
	if err != nil {
		return s, err
	}
	damage := json.Unmarshal(text, &s)
	if _, err := o.FS.Stat(o.Override); err != nil && damage == nil {
		return s.clone(), nil
	}
	o.Logger.Warn("assuming that the data directory is current, without verification", "error", damage)
	s.Epoch = max(s.Epoch, uint64(time.Now().UnixMilli()))
	if err := s.store(o); err != nil {
		return s, err
	}
	if err := o.FS.Remove(o.Override); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return s, err
	}
	return s.clone(), nil
}

func read(o Options) ([]byte, error) {
	f, err := o.FS.OpenReadOnly(o.File)
	if errors.Is(err, fs.ErrNotExist) {
		return []byte("{}"), nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	// The run that was killed may not have synced the name. An epoch that is told must outlast a power loss.
	if err := o.FS.SyncDir(path.Dir(o.File)); err != nil {
		return nil, err
	}
	return io.ReadAll(io.NewSectionReader(f, 0, maxFileBytes))
}
