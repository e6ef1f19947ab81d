package config

import (
	"errors"
	"os"
	"strings"
	"testing"
)

func TestReadSecretKeys(t *testing.T) {
	key := strings.Repeat("ab", 32)
	t.Chdir(t.TempDir())
	write := func(name, text string) error { return os.WriteFile(name, []byte(text), 0o600) }
	if err := errors.Join(
		os.MkdirAll("data/sub", 0o700), write("data.key", key+"\n"), write("data/sub/key", key), write("empty", ""), write("short", key[:32]),
		os.Symlink("data/sub/key", "inward"), os.Symlink("../data.key", "data/outward"), os.Symlink("data/sub", "alias"),
	); err != nil {
		t.Fatal(err)
	}
	check := func(file, want string) {
		t.Helper()
		c, invalid := load(t, "", "--data", "./data/", "--secret-key-file", file)
		keys, err := c.ReadSecretKeys()
		err = errors.Join(invalid, err)
		if want == "" && (err != nil || len(keys.IDs()) != 1) ||
			want != "" && (err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), key[:8])) {
			t.Errorf("file %q: %v, want %q", file, err, want)
		}
	}
	const inside = "inside the data directory"
	for file, want := range map[string]string{
		"data.key": "", "data/../data.key": "", "data/sub/key": inside, "inward": inside, "data/outward": inside, "alias/key": inside,
		"empty": "no key", "short": "key 1: it is not 32 bytes", key: "cannot be read", ".": "not a directory",
	} {
		check(file, want)
	}
	if _, err := load(t, "", "--secret-key-file", "missing"); err != nil {
		t.Errorf("a recovery would need the key: %v", err)
	}
	if keys, err := Default().ReadSecretKeys(); keys != nil || err != nil {
		t.Errorf("without a setting: %v, %v", keys.IDs(), err)
	}
	t.Setenv(envSecretKey, "")
	check("", "no key")
	t.Setenv(envSecretKey, key)
	check("", "")
	check("data.key", "remove one")
	if unused := Unused([]string{envSecretKey + "=" + key}); len(unused) > 0 {
		t.Errorf("%v is reported as unknown", unused)
	}
}
