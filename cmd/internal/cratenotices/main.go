// Command cratenotices prints the licenses of the crates and the Rust standard library that the Cargo workspace in
// the working directory links into WebAssembly modules. plugins/build.sh runs it with the RUSTFLAGS of the build,
// because target features select dependencies.
package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/cmd/internal/notice"
)

const target = "wasm32-unknown-unknown"

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "cratenotices:", err)
		os.Exit(1)
	}
}

func run() error {
	rust, err := findToolchain()
	if err != nil {
		return err
	}
	crates, err := linkedCrates()
	if err != nil {
		return err
	}
	var doc notice.Document
	for _, c := range crates {
		files, err := c.licenses(rust)
		if err != nil {
			return fmt.Errorf("crate %s %s: %w", c.Name, c.Version, err)
		}
		details := fmt.Sprintf("Source: https://crates.io/crates/%s/%s\nLicense: %s", c.Name, c.Version, c.License)
		if len(c.Authors) > 0 {
			details += "\nAuthors: " + strings.Join(c.Authors, ", ")
		}
		doc.Add(c.Name+" "+c.Version, details, files)
	}
	if err := rust.addStandardLibrary(&doc); err != nil {
		return err
	}
	_, err = fmt.Fprintf(os.Stdout, "Third-party code in the built-in plugins of Wasmill\n\n%s", doc.Bytes())
	return err
}

// crate is a package in the output of cargo metadata.
type crate struct {
	Name     string   `json:"name"`
	Version  string   `json:"version"`
	License  string   `json:"license"`
	Authors  []string `json:"authors"`
	Source   string   `json:"source"` // empty for crates of this repository
	Manifest string   `json:"manifest_path"`
}

// linkedCrates omits this repository's crates and those that run only during the build.
func linkedCrates() ([]crate, error) {
	cargo := cmp.Or(os.Getenv("CARGO"), "cargo")
	tree, err := output(cargo, "tree", "--frozen", "--workspace", "--target", target,
		"--edges", "normal,no-proc-macro", "--prefix", "none")
	if err != nil {
		return nil, err
	}
	listing, err := output(cargo, "metadata", "--frozen", "--format-version", "1")
	if err != nil {
		return nil, err
	}
	var metadata struct {
		Packages []crate `json:"packages"`
	}
	if err := json.Unmarshal([]byte(listing), &metadata); err != nil {
		return nil, fmt.Errorf("parse cargo metadata: %w", err)
	}
	linked := map[string]bool{}
	for line := range strings.Lines(tree) {
		if fields := strings.Fields(line); len(fields) >= 2 {
			linked[fields[0]+" "+fields[1]] = true
		}
	}
	return slices.DeleteFunc(metadata.Packages, func(c crate) bool {
		return c.Source == "" || !linked[c.Name+" v"+c.Version]
	}), nil
}

// licenses returns the crate's license files, or the standard text of the license that its manifest names.
func (c crate) licenses(rust toolchain) ([]notice.File, error) {
	files, err := notice.Files(filepath.Dir(c.Manifest), ".")
	if err != nil || notice.Licensed(files) {
		return files, err
	}
	standard, err := rust.licenses(c.License)
	if err != nil {
		return nil, fmt.Errorf("no license file and no standard text for %q; use another crate: %w", c.License, err)
	}
	note := notice.File{Name: "Note", Text: "The crate has no license file. Its authors hold the copyright."}
	return append(append(files, note), standard...), nil
}

func output(program string, args ...string) (string, error) {
	cmd := exec.Command(program, args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w", program, args[0], err)
	}
	return strings.TrimSpace(string(out)), nil
}
