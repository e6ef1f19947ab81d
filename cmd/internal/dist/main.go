// Command dist builds the release archives and their checksums. It runs in the repository's root:
//
//	go run ./cmd/internal/dist -o bin/dist linux/amd64 darwin/arm64
//
// The same sources, version and Go release produce identical archives on any machine.
package main

import (
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

const program = "./cmd/wasmill"

var (
	// documents are the files and directories that each archive copies from the repository.
	documents    = []string{"LICENSE", "README.md", "CHANGELOG.md", "SECURITY.md", "docs"}
	validVersion = regexp.MustCompile(`^\w[\w.+-]*$`)
)

func main() {
	version := flag.String("version", "", "version in the binary and the archive names (default: that of the sources)")
	out := flag.String("o", "bin/dist", "output directory")
	flag.Parse()
	if *version == "" {
		*version = checkoutVersion()
	}
	if err := writeRelease(*version, *out, flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "dist:", err)
		os.Exit(1)
	}
}

// writeRelease writes one archive per platform, then SHA256SUMS. A failed run leaves no SHA256SUMS.
func writeRelease(version, out string, platforms []string) error {
	if !validVersion.MatchString(version) {
		return fmt.Errorf("invalid version %q; use letters, digits, '.', '+' and '-'", version)
	}
	if len(platforms) == 0 {
		return errors.New("no platform given; name one, such as linux/amd64")
	}
	sumsFile := filepath.Join(out, "SHA256SUMS")
	if err := errors.Join(os.MkdirAll(out, 0o755), os.RemoveAll(sumsFile)); err != nil {
		return err
	}
	var sums []byte
	for _, name := range platforms {
		goos, goarch, _ := strings.Cut(name, "/")
		if goos == "" || goarch == "" {
			return fmt.Errorf("invalid platform %q; write it as OS/ARCH, such as linux/amd64", name)
		}
		file, archive, err := platform{goos, goarch}.archive(version)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		if err := os.WriteFile(filepath.Join(out, file), archive, 0o644); err != nil {
			return err
		}
		fmt.Fprintln(os.Stdout, filepath.Join(out, file))
		sums = fmt.Appendf(sums, "%x  %s\n", sha256.Sum256(archive), file)
	}
	return os.WriteFile(sumsFile, sums, 0o644)
}

type platform struct{ os, arch string }

// archive returns the file name and the content of the platform's archive.
func (p platform) archive(version string) (name string, content []byte, err error) {
	entries, err := p.notices(program)
	if err != nil {
		return "", nil, err
	}
	copied, err := readDocuments()
	if err != nil {
		return "", nil, err
	}
	binary, err := p.build(version)
	if err != nil {
		return "", nil, err
	}
	entries = append(append(entries, copied...), binary)
	dir := fmt.Sprintf("wasmill-%s-%s-%s", version, p.os, p.arch)
	if p.os == "windows" {
		content, err = writeZip(dir, entries)
		return dir + ".zip", content, err
	}
	content, err = writeTar(dir, entries)
	return dir + ".tar.gz", content, err
}

func (p platform) build(version string) (entry, error) {
	dir, err := os.MkdirTemp("", "wasmill-dist-")
	if err != nil {
		return entry{}, err
	}
	defer func() { _ = os.RemoveAll(dir) }() // a leftover does not affect the archive
	binary := entry{name: "wasmill", executable: true}
	if p.os == "windows" {
		binary.name += ".exe"
	}
	file := filepath.Join(dir, binary.name)
	_, err = p.goCommand("build", "-trimpath", "-gcflags=all=-dwarf=false", "-buildvcs=false",
		"-ldflags=-s -w -X main.version="+version, "-o", file, program)
	if err != nil {
		return entry{}, err
	}
	binary.content, err = os.ReadFile(file)
	return binary, err
}

// goCommand runs go for the platform. It overrides the user's settings that would change the binary.
func (p platform) goCommand(args ...string) ([]byte, error) {
	cmd := exec.Command("go", args...)
	cmd.Env = append(os.Environ(), "GOOS="+p.os, "GOARCH="+p.arch, "CGO_ENABLED=0", "GOFLAGS=-mod=readonly",
		"GOWORK=off", "GOAMD64=v1", "GOARM64=v8.0", "GOEXPERIMENT=", "GOFIPS140=off")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go %s: %w", args[0], err)
	}
	return out, nil
}

func readDocuments() ([]entry, error) {
	var entries []entry
	for _, root := range documents {
		err := filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() || strings.HasPrefix(d.Name(), ".") {
				return err
			}
			content, err := os.ReadFile(name)
			entries = append(entries, entry{name: filepath.ToSlash(name), content: content})
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return entries, nil
}
