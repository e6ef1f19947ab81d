package main

import (
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"debug/buildinfo"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
)

const repository = "../../.."

var host = platform{runtime.GOOS, runtime.GOARCH}

func read(t *testing.T, path ...string) []byte {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return content
}

func run(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", name, args, err, out)
	}
	return string(out)
}

// TestArchive unpacks this machine's archive and compares its notices with the contents of its binary.
func TestArchive(t *testing.T) {
	if testing.Short() || runtime.GOOS == "windows" {
		t.Skip("builds the broker twice, and needs tar")
	}
	t.Chdir(repository)
	first, second := t.TempDir(), t.TempDir()
	for _, out := range []string{first, second} {
		if err := writeRelease("v1.2.3", out, []string{host.os + "/" + host.arch}); err != nil {
			t.Fatal(err)
		}
		t.Setenv("GOFLAGS", "-tags=other") // must not reach the second binary
		t.Setenv("TZ", "Asia/Tokyo")
	}
	name := "wasmill-v1.2.3-" + host.os + "-" + host.arch
	archive := read(t, first, name+".tar.gz")
	sums := string(read(t, first, "SHA256SUMS"))
	if sums != string(read(t, second, "SHA256SUMS")) {
		t.Error("two builds differ")
	}
	want := fmt.Sprintf("%x  %s.tar.gz\n", sha256.Sum256(archive), name)
	if host.os == "linux" {
		const image = "wasmill-v1.2.3-image.tar"
		want += fmt.Sprintf("%x  %s\n", sha256.Sum256(read(t, first, image)), image)
	}
	if sums != want {
		t.Errorf("SHA256SUMS is %q, want %q", sums, want)
	}

	run(t, "tar", "-C", first, "-xzf", filepath.Join(first, name+".tar.gz"))
	dir := filepath.Join(first, name)
	if version := run(t, filepath.Join(dir, "wasmill"), "--version"); !strings.Contains(version, "v1.2.3") {
		t.Errorf("the binary's version is %q", version)
	}
	for _, file := range []string{"LICENSE", "docs/deploy/wasmill.service", "docs/wasmill.service"} {
		if !bytes.Equal(read(t, dir, file), read(t, file)) {
			t.Errorf("%s differs from the repository's", file)
		}
	}
	if root, _ := os.Getwd(); bytes.Contains(read(t, dir, "wasmill"), []byte(root+"/core/")) {
		t.Error("the binary contains the path of the checkout")
	}
	checkNotices(t, dir)
}

func checkNotices(t *testing.T, dir string) {
	t.Helper()
	info, err := buildinfo.ReadFile(filepath.Join(dir, "wasmill"))
	if err != nil {
		t.Fatal(err)
	}
	want := map[string][]string{
		"go":                   {info.GoVersion, "The Go Authors", "Mozilla Public License", "--- NOTICE"},
		"console":              {"## react-dom", "Meta Platforms", "## @codemirror/view", "## uplot"},
		"plugins":              {"Rust standard library, rustc", "\ndlmalloc-", "The Rust Project Developers"},
		"wasm-javascript-core": {"Fabrice Bellard", "wasi-libc", "Denis Pushkarev", "LLVM Exceptions", "Unicode"},
		"wasm-python-core":     {"Python Software Foundation", "Stefan Krah", "Thai Open Source", "Mark Adler", "wasi-libc"},
	}
	for _, module := range info.Deps {
		want["go"] = append(want["go"], "\n"+module.Path+" "+module.Version+"\n")
	}
	// Panic messages in the embedded plugins name the source files of their crates.
	paths := regexp.MustCompile(`crates/([\w-]+)-(\d+\.\d+\.\d+)/src/`).FindAllSubmatch(read(t, dir, "wasmill"), -1)
	for _, m := range paths {
		want["plugins"] = append(want["plugins"], fmt.Sprintf("\n%s %s\n", m[1], m[2]))
	}
	if len(info.Deps) == 0 || len(paths) == 0 {
		t.Errorf("found %d Go modules and %d crate paths in the binary", len(info.Deps), len(paths))
	}
	for file, texts := range want {
		notices := string(read(t, dir, "licenses", file+".txt"))
		for _, text := range texts {
			if !strings.Contains(notices, text) {
				t.Errorf("licenses/%s.txt lacks %q", file, text)
			}
		}
	}
}

// TestEveryDependencyHasNotice builds nothing, so a new dependency is checked by the short tests.
func TestEveryDependencyHasNotice(t *testing.T) {
	t.Chdir(repository)
	if _, err := host.notices(program); err != nil {
		t.Error(err)
	}
}

func TestMissingNoticeFails(t *testing.T) {
	lock := fmt.Sprintf("sha256 %x m.wasm\nsha256 %x LICENSES\n",
		sha256.Sum256([]byte("module")), sha256.Sum256([]byte("guest terms")))
	complete := map[string]string{
		"go.mod": "module a\ngo 1.26\nrequire example.com/b v1.0.0\nreplace example.com/b => ./b\n",
		"a.go": "package main\nimport (_ \"embed\"; _ \"example.com/b/c\")\n" +
			"//go:embed guest/m.wasm\nvar m string\nfunc main() {}\n",
		"b/go.mod": "module example.com/b\n", "b/LICENSE": "module terms",
		"b/c/c.go": "package c\n", "b/c/LICENSE": "package terms",
		"guest/m.wasm": "module", "guest/LICENSES": "guest terms", "guest/guest.lock": lock,
	}
	for _, c := range []struct{ name, file, content, want string }{
		{"complete", "unrelated", "", ""},
		{"module without a license", "b/LICENSE", "", "example.com/b v1.0.0 has no license file"},
		{"rebuilt module", "guest/m.wasm", "other", "no lock lists both"},
		{"edited notices", "guest/LICENSES", "other", "no lock lists both"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			for name, content := range complete {
				write(t, name, content)
			}
			write(t, c.file, c.content)
			entries, err := host.notices(".")
			if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
				t.Fatalf("got error %v, want %q", err, c.want)
			}
			var all []byte
			for _, e := range entries {
				all = append(all, e.content...)
			}
			for _, text := range []string{"module terms", "package terms", "guest terms"} {
				if err == nil && !bytes.Contains(all, []byte(text)) {
					t.Errorf("the notices lack %q", text)
				}
			}
		})
	}
}

func write(t *testing.T, name, content string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o750); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestZip(t *testing.T) {
	archive, err := writeZip("top", []entry{{name: "docs/a.md", content: []byte("text")}})
	if err != nil {
		t.Fatal(err)
	}
	r, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	if err != nil {
		t.Fatal(err)
	}
	text, err := fs.ReadFile(r, "top/docs/a.md")
	if err != nil || string(text) != "text" || !r.File[0].Modified.Equal(modified) {
		t.Errorf("got %q of %v, %v", text, r.File[0].Modified, err)
	}
}

func TestBadArguments(t *testing.T) {
	for want, args := range map[string][]string{
		"invalid version":  {"../v1", "linux/amd64"},
		"no platform":      {"v1"},
		"invalid platform": {"v1", "linux"},
	} {
		if err := writeRelease(args[0], t.TempDir(), args[1:]); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got error %v, want %q", args, err, want)
		}
	}
}
