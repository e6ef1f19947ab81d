package config

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/textfile"
	"github.com/wasmill/wasmill/core/broker"
)

const (
	// envSecretKey is not a setting, because a flag's value is visible to other users of the machine.
	envSecretKey    = envPrefix + "SECRET_KEY"
	maxKeyFileBytes = 64 << 10
)

// validateSecretKeyFile accepts a missing file, because a recovery has the broker's settings but needs no key.
func (c Config) validateSecretKeyFile(fault func(name, format string, args ...any)) {
	target, _ := filepath.EvalSymlinks(c.SecretKeyFile) // "" for a pipe
	switch {
	case c.SecretKeyFile == "":
	case isDirectory(c.SecretKeyFile):
		fault("secret-key-file", "must name a file, not a directory")
	case target != "" && (isInside(c.SecretKeyFile, c.Data) || isInside(target, c.Data)):
		fault("secret-key-file", "the file is inside the data directory, so every copy of the data would include the key; move it")
	}
}

// ReadSecretKeys returns the keys from SecretKeyFile or the environment, or nil if neither is set. Errors quote neither
// a key nor the file's name, which may be a key by mistake.
func (c Config) ReadSecretKeys() (*broker.SecretKeys, error) {
	from := envSecretKey
	text, given := os.LookupEnv(from)
	if c.SecretKeyFile != "" {
		if text != "" {
			return nil, fmt.Errorf("both %s and secret-key-file are set; remove one", envSecretKey)
		}
		var err error
		from = "secret-key-file"
		if text, err = c.readKeyFile(); err != nil {
			return nil, fmt.Errorf("%s: %w", from, err)
		}
	} else if !given {
		return nil, nil
	}
	keys, err := broker.ParseSecretKeys(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w; create a key with 'wasmill secret generate-key'", from, err)
	}
	return keys, nil
}

func (c Config) readKeyFile() (string, error) {
	var text []byte
	f, err := os.Open(c.SecretKeyFile)
	if err == nil {
		text, err = io.ReadAll(io.LimitReader(textfile.NewReader(f), maxKeyFileBytes+1))
		err = errors.Join(err, f.Close())
	}
	if failure, ok := errors.AsType[*fs.PathError](err); ok {
		return "", fmt.Errorf("the file cannot be read: %w", failure.Err)
	}
	if len(text) > maxKeyFileBytes {
		return "", fmt.Errorf("the file is larger than %s", Bytes(maxKeyFileBytes))
	}
	return string(text), err
}

// isInside reports whether a directory is an ancestor of a file's entry, under any of the directory's names.
func isInside(file, directory string) bool {
	want, err := os.Stat(directory)
	if err != nil {
		return false
	}
	parent, _ := filepath.Split(file)
	var below fs.FileInfo
	for path := parent + "."; ; path += string(filepath.Separator) + ".." { // the system resolves "..", and thus links
		info, err := os.Stat(path)
		if err != nil || below != nil && os.SameFile(info, below) {
			return false
		}
		if os.SameFile(info, want) {
			return true
		}
		below = info
	}
}
