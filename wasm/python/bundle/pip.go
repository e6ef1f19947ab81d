package bundle

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
)

const onlyPure = "a transform can use only packages that are written entirely in Python"

// version is that of the interpreter in the module.
const version = "3.11.2"

// runPip makes pip evaluate markers such as python_version < "3.12" for the module's interpreter. Its option
// --python-version selects only the wheels.
const runPip = `import platform, runpy
platform.python_version = lambda: "` + version + `"
platform.python_version_tuple = lambda: tuple(platform.python_version().split("."))
runpy.run_module("pip", run_name="__main__", alter_sys=True)`

// noWheel matches pip's report of a package without a usable release. The group is the requirement.
var noWheel = regexp.MustCompile(`No matching distribution found for (\S+)|no matching distributions available for your environment:\s+(\S+)`)

// install has pip unpack the requirements of a directory, and passes them to use. It accepts only wheels for any platform.
func install(ctx context.Context, dir string, use func(packages fs.FS) error) error {
	program, err := findPython()
	if err != nil {
		return err
	}
	target, err := os.MkdirTemp("", "wasmill-packages-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(target) }() // a temporary directory
	// -I keeps a pip.py in dir from running.
	cmd := exec.CommandContext(ctx, program, "-I", "-c", runPip, "install", "--quiet", "--disable-pip-version-check", "--no-input",
		"--no-compile", "--only-binary=:all:", "--platform=any", "--implementation=py", "--python-version="+version,
		"--target", target, "--requirement", Requirements)
	cmd.Dir = dir
	said, err := cmd.CombinedOutput()
	if name := noWheel.FindSubmatch(said); err != nil && name != nil {
		return fmt.Errorf("%s: %s%s is a native extension, or pip finds no wheel of it for Python %s; %s\n%s",
			Requirements, name[1], name[2], version, onlyPure, strings.TrimSpace(string(said)))
	} else if err != nil {
		return fmt.Errorf("%s: pip: %w\n%s", Requirements, err, strings.TrimSpace(string(said)))
	}
	return use(os.DirFS(target))
}

func findPython() (string, error) {
	names := []string{"python3", "python"}
	if other := os.Getenv("PYTHON"); other != "" {
		names = []string{other}
	}
	for _, name := range names {
		if program, err := exec.LookPath(name); err == nil {
			return program, nil
		}
	}
	return "", errors.New(Requirements + " needs pip: install Python, or name its program in PYTHON")
}

// describesInstallation reports whether an installed file depends on the machine. The same packages must give the same module.
func describesInstallation(file string) bool {
	dir, name := path.Split(file)
	return dir == "bin/" || dir == "Scripts/" || strings.HasSuffix(dir, ".dist-info/") &&
		slices.Contains([]string{"RECORD", "INSTALLER", "REQUESTED", "direct_url.json"}, name)
}
