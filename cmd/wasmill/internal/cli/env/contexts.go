package env

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/textfile"
)

// SavedContext is a cluster and the credentials for it. File names are absolute.
type SavedContext struct {
	Servers    []string  `json:"servers"` // as NormalizeServers returns them
	Principal  string    `json:"principal,omitempty"`
	Token      string    `json:"token,omitempty"`
	LoginID    string    `json:"login_token_id,omitempty"` // set if login created the token, so that logout revokes it
	ExpiresAt  time.Time `json:"expires_at,omitzero"`
	CA         string    `json:"ca,omitempty"`
	ClientCert string    `json:"client_cert,omitempty"`
	ClientKey  string    `json:"client_key,omitempty"`
}

// Covers reports whether all of the servers belong to the context.
func (c SavedContext) Covers(servers []string) bool {
	return !slices.ContainsFunc(servers, func(s string) bool { return !slices.Contains(c.Servers, s) })
}

// NormalizeServers splits a list of addresses and gives each the scheme that the client would use.
func NormalizeServers(list string) []string {
	scheme := "http://"
	if strings.Contains(strings.ToLower(list), "https://") {
		scheme = "https://"
	}
	servers := strings.Split(list, ",")
	for i, s := range servers {
		if s = strings.TrimSpace(s); !strings.Contains(s, "://") {
			s = scheme + s
		}
		servers[i] = strings.TrimRight(s, "/")
	}
	return servers
}

// SavedContexts is the content of the context file.
type SavedContexts struct {
	Current  string                  `json:"current,omitempty"`
	Contexts map[string]SavedContext `json:"contexts"`
}

func (s *SavedContexts) Get(name string) (SavedContext, error) {
	c, ok := s.Contexts[name]
	if !ok {
		return c, exit.Hinted(exit.Missing("context", name), "See 'wasmill context list', or create a context with 'wasmill login'.")
	}
	return c, nil
}

// ContextFile is the path of the file that holds the contexts. It is empty if the user has no configuration directory.
type ContextFile string

// FindContextFile uses getenv instead of os.UserConfigDir, so that tests never reach the real user's directory.
func FindContextFile(getenv func(string) string) ContextFile {
	dir := getenv("XDG_CONFIG_HOME")
	switch {
	case filepath.IsAbs(dir):
	case runtime.GOOS == "windows":
		dir = getenv("AppData")
	default:
		dir = filepath.Join(getenv("HOME"), ".config")
	}
	if !filepath.IsAbs(dir) {
		return ""
	}
	return ContextFile(filepath.Join(dir, "wasmill", "contexts.json"))
}

func (f ContextFile) Load() (*SavedContexts, error) {
	saved := &SavedContexts{}
	text, err := textfile.Read(string(f))
	switch {
	case f == "", errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR):
	case err != nil:
		return saved, fmt.Errorf("read the contexts: %w", err)
	default:
		if err := json.Unmarshal(text, saved); err != nil {
			return saved, fmt.Errorf("%s is invalid: %w; correct or delete the file", f, err)
		}
	}
	if saved.Contexts == nil {
		saved.Contexts = map[string]SavedContext{}
	}
	return saved, nil
}

// Update changes the file atomically. The temporary file doubles as a lock, so that concurrent updates are not lost.
func (f ContextFile) Update(change func(*SavedContexts) error) error {
	next, err := f.lock()
	if err != nil {
		return fmt.Errorf("save the contexts: %w", err)
	}
	saved, err := f.Load()
	if err == nil {
		err = change(saved)
	}
	if err == nil {
		enc := json.NewEncoder(next)
		enc.SetIndent("", "  ")
		err = errors.Join(enc.Encode(saved), next.Sync())
	}
	if err = errors.Join(err, next.Close()); err == nil {
		err = os.Rename(next.Name(), string(f))
	}
	if err != nil {
		return errors.Join(err, os.Remove(next.Name()))
	}
	return nil
}

func (f ContextFile) lock() (*os.File, error) {
	if f == "" {
		return nil, errors.New("there is no configuration directory; set XDG_CONFIG_HOME or HOME")
	}
	if err := os.MkdirAll(filepath.Dir(string(f)), 0o700); err != nil {
		return nil, err
	}
	const patience, interval = 10 * time.Second, 10 * time.Millisecond
	for start := time.Now(); ; time.Sleep(interval) {
		next, err := os.OpenFile(string(f)+".lock", os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if !errors.Is(err, fs.ErrExist) {
			return next, err
		}
		if time.Since(start) > patience {
			return nil, fmt.Errorf("%w; delete it if no other wasmill command is running", err)
		}
	}
}
