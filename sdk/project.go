package sdk

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

// ProjectFile says in the directory of a transform how that is built and tested.
const ProjectFile = "plugin.json"

// Project is the content of a ProjectFile.
type Project struct {
	Name   string            `json:"name"`            // of the module in the broker
	Module string            `json:"module"`          // the file that Build leaves, or the entry point of a script
	Build  [][]string        `json:"build,omitempty"` // commands, one after another
	Env    map[string]string `json:"env,omitempty"`   // for Build
	Test   [][]string        `json:"test,omitempty"`  // commands that run the language's own tests

	dir     string
	bundled bool // the last build wrote a bundle
}

// ErrNoTool means that a program is not installed that a project needs. The error says what to install.
var ErrNoTool = errors.New("not installed")

// OpenProject reads the ProjectFile of a directory.
func OpenProject(dir string) (*Project, error) {
	file := filepath.Join(dir, ProjectFile)
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	p := &Project{dir: dir}
	if err := json.Unmarshal(text, p); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	if p.Name == "" || p.Module == "" {
		return nil, fmt.Errorf(`%s: it needs a "name" and a "module"`, file)
	}
	return p, nil
}

// Path is that of a file of the project.
func (p *Project) Path(file string) string { return filepath.Join(p.dir, file) }

// RunBuild builds the module. What the tools say goes to out. They know themselves what has changed since the last time.
// A script is then bundled with its imports. Output names the result.
func (p *Project) RunBuild(ctx context.Context, out io.Writer) error {
	if err := p.run(ctx, out, p.Build, p.Env); err != nil || !p.isScript() {
		return err
	}
	return p.bundle(out)
}

// RunTests runs the tests of the project's language, if it has any.
func (p *Project) RunTests(ctx context.Context, out io.Writer) error {
	return p.run(ctx, out, p.Test, nil)
}

func (p *Project) run(ctx context.Context, out io.Writer, commands [][]string, env map[string]string) error {
	for _, words := range commands {
		if len(words) == 0 {
			return fmt.Errorf("%s: there is an empty command", p.Path(ProjectFile))
		}
		program := words[0]
		if !strings.Contains(program, "/") { // else it is one that the project has built
			var err error
			if program, err = findTool(program); err != nil {
				return err
			}
		}
		cmd := exec.CommandContext(ctx, program, words[1:]...)
		cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.Env = p.dir, out, out, os.Environ()
		for name, value := range env {
			cmd.Env = append(cmd.Env, name+"="+value)
		}
		if err := cmd.Run(); err != nil {
			return fmt.Errorf("%s: %w", words[0], err)
		}
	}
	return nil
}

// tools are the programs of new projects: the variable that names another one, and what to do when there is none.
var tools = map[string]struct{ variable, install string }{
	"go":    {"GO", "get Go from https://go.dev/dl"},
	"clang": {"CLANG", "install clang and lld, for example with: apt install clang-22 lld-22"},
	"cargo": {"CARGO", "get Rust 1.100 from https://rustup.rs, then: rustup target add wasm32-wasip1"},
	"npm":   {"NPM", "get Node.js from https://nodejs.org"},
	"node":  {"NODE", "get Node.js from https://nodejs.org"},
}

// clangVersion is the version that new projects need.
const clangVersion = 22

// clangNames lists the names of clang, best first. Distributions add the version to the name, and their plain clang may
// be too old for C23.
func clangNames() (names []string) {
	for version := 30; version >= 14; version-- {
		names = append(names, "clang-"+strconv.Itoa(version))
		if version == clangVersion {
			names = append(names, "clang")
		}
	}
	return names
}

// findTool returns the path of a program.
func findTool(name string) (string, error) {
	tool := tools[name]
	names := []string{name}
	if other := os.Getenv(tool.variable); tool.variable != "" && other != "" {
		name, names = other, []string{other}
	} else if name == "clang" {
		names = clangNames()
	}
	for _, n := range names {
		if program, err := exec.LookPath(n); err == nil {
			return program, nil
		}
	}
	if tool.install == "" {
		return "", fmt.Errorf("%s is %w", name, ErrNoTool)
	}
	return "", fmt.Errorf("%s is %w: %s; or name another one in %s", name, ErrNoTool, tool.install, tool.variable)
}
