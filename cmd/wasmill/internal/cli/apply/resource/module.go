package resource

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/manifest"
	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/transform"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/wasm/interpreter"
	"github.com/wasmill/wasmill/wasm/python"
	"github.com/wasmill/wasmill/wasm/python/bundle"
	"github.com/wasmill/wasmill/wasm/script"
)

// Module is a module with the versions that stages use. Version numbers differ between clusters, so versions are
// matched by their hashes.
type Module struct {
	Name string `json:"name,omitempty" doc:"Default: the name of the plugin or file."`
	Code
	History []Code `json:"history,omitempty" doc:"Earlier versions that stages use as NAME@1, NAME@2 and so on."`

	stored []*Code // all versions of a live module, oldest first
}

// Code is one version of a module.
type Code struct {
	Builtin  string `json:"builtin,omitempty" doc:"The name of a built-in plugin."`
	Script   string `json:"script,omitempty" manifest:"literal" doc:"The source of a script."`
	Language string `json:"language,omitempty" doc:"The language of script: javascript, the default, or python."`
	File     string `json:"file,omitempty" doc:"A .js, .py or .wasm file, relative to this manifest."`

	sha256  string
	plugin  string // the built-in plugin, of any release, that the code is
	number  int    // of a live version
	implied bool   // a built-in plugin that a stage names without a declaration
	read    func(context.Context) ([]byte, error)
}

func hashOf(wasm []byte) string { return fmt.Sprintf("%x", sha256.Sum256(wasm)) }

func isBuiltin(name string) bool { return slices.Contains(builtin.Names(), name) }

// builtin returns the stand-in for a built-in plugin.
func (s *Setup) builtin(name string) *Module {
	if s.builtins == nil {
		s.builtins = map[string]*Module{}
	}
	if s.builtins[name] == nil {
		wasm, err := builtin.Module(name)
		read := func(context.Context) ([]byte, error) { return wasm, err }
		s.builtins[name] = &Module{Name: name, Code: Code{Builtin: name, plugin: name, sha256: hashOf(wasm), implied: true, read: read}}
	}
	return s.builtins[name]
}

// outdated reports whether the cluster replaces a live module by its own build of that plugin once a stage names it.
func (m *Module) outdated() bool {
	var hashes []string
	for _, v := range m.stored {
		hashes = append(hashes, v.sha256)
	}
	return m.plugin == m.Name && builtin.Outdated(m.Name, hashes)
}

// SameModule reports whether two loaded entries declare the same module. Several manifests may do so.
func SameModule(a, b Resource) bool {
	first, ok := a.(*Module)
	return ok && slices.EqualFunc(first.versions(), b.(*Module).versions(), func(a, b *Code) bool { return a.sha256 == b.sha256 })
}

func listModules(ctx context.Context, c *Cluster) ([]Resource, error) {
	modules, err := c.Modules(ctx)
	if err != nil {
		return nil, err
	}
	return describeAll(ctx, modules, func(ctx context.Context, newest api.Module) (Resource, error) {
		versions, err := c.ModuleVersions(ctx, newest.Name)
		m := &Module{Name: newest.Name}
		for _, v := range versions {
			m.Code = Code{sha256: v.SHA256, plugin: v.Builtin, number: v.Version, read: func(ctx context.Context) ([]byte, error) {
				return c.ModuleBytes(ctx, v.Name, v.Version)
			}}
			m.stored = append(m.stored, new(m.Code))
		}
		return m, err
	})
}

// Key implements Resource.
func (m *Module) Key() string {
	return cmp.Or(m.Name, m.Builtin, strings.TrimSuffix(m.File[strings.LastIndexAny(m.File, `/\`)+1:], filepath.Ext(m.File)))
}

// Needs implements Resource.
func (m *Module) Needs() []Need { return nil }

// versions returns the versions of the entry, oldest first.
func (m *Module) versions() (all []*Code) {
	for i := range m.History {
		all = append(all, &m.History[i])
	}
	return append(all, &m.Code)
}

// version returns the version that a stage names, or nil. A declared module counts its own versions from 1.
func (m *Module) version(number int) *Code {
	if number == 0 {
		return &m.Code
	}
	if at := slices.IndexFunc(m.stored, func(v *Code) bool { return v.number == number }); at >= 0 {
		return m.stored[at]
	}
	if all := m.versions(); m.stored == nil && number > 0 && number <= len(all) {
		return all[number-1]
	}
	return nil
}

// Load implements Resource.
func (m *Module) Load(r *Report) {
	if m.Name = m.Key(); m.Name == "" {
		r.Problem("", `the key "name" is missing`)
		return
	}
	r.checkName("name", KindModule, m.Name)
	all := m.versions()
	for i, v := range all {
		wasm := v.load(r, historyPath(i, len(all)), m.Name)
		v.sha256, v.read = hashOf(wasm), func(context.Context) ([]byte, error) { return wasm, nil }
		v.plugin = transform.BuiltinOf(wasm)
	}
}

// load builds the same bytes as 'module push'.
func (v *Code) load(r *Report, path, name string) (wasm []byte) {
	if !r.exactlyOne(path, "builtin, script and file", v.Builtin != "", v.Script != "", v.File != "") {
		return nil
	}
	key, source, language := "script", []byte(v.Script), script.Named(v.Language)
	if language == nil || v.Language != "" && v.Script == "" {
		r.Problem(path+"language", `language is "javascript" or "python", and needs the key "script"`)
		return nil
	}
	if v.File != "" {
		data, ok := r.readFile(path, v.File)
		if language = script.OfFile(v.File); !ok || language == nil {
			return data
		}
		key, source = "file", manifest.NormalizeText(data)
	}
	var err error
	switch {
	case v.Builtin != "":
		key = "builtin"
		wasm, err = builtin.Module(v.Builtin)
	case v.File != "" && language == script.Python:
		wasm, err = bundle.Module(context.Background(), r.Entry.Path(v.File), source)
	default:
		wasm, err = language.Module(name+language.Extension, source)
	}
	if err != nil {
		r.Problem(path+key, "%v", err)
	}
	return wasm
}

// Plan implements Resource.
func (m *Module) Plan(_ context.Context, p *Planning) error {
	p.require("alter", "module", m.Name)
	live, exists := p.Live.(*Module)
	if !exists {
		return nil
	}
	for i, v := range m.History {
		if !slices.ContainsFunc(live.stored, func(stored *Code) bool { return stored.sha256 == v.sha256 }) {
			p.compareJSON(fmt.Sprintf("history.%d", i), unset{}, v.String())
		}
	}
	p.compare("code", live.Code.String(), m.Code.String())
	return nil
}

// String identifies the content.
func (v *Code) String() string { return fmt.Sprintf("sha256:%.16s", v.sha256) }

// Put implements Resource.
func (m *Module) Put(ctx context.Context, c *Cluster, _ Resource) error {
	for i := range m.History {
		if _, err := m.History[i].ensure(ctx, c, m.Name); err != nil {
			return &PathError{fmt.Sprintf("history/%d", i), err}
		}
	}
	_, err := m.upload(ctx, c, m.Name)
	return err
}

// ensure returns the number that the version has in a cluster, and uploads it if it has none. It returns 0 for a
// built-in plugin that the cluster installs itself, which needs no permission to upload.
func (v *Code) ensure(ctx context.Context, c *Cluster, name string) (number int, err error) {
	if v.implied && !c.Temporary {
		return 0, nil
	}
	versions, err := c.ModuleVersions(ctx, name)
	if err != nil && !client.IsCode(err, client.CodeUnknownModule) {
		return 0, err
	}
	for _, stored := range slices.Backward(versions) {
		if stored.SHA256 == v.sha256 {
			return stored.Version, nil
		}
	}
	return v.upload(ctx, c, name)
}

func (v *Code) upload(ctx context.Context, c *Cluster, name string) (number int, err error) {
	wasm, err := v.read(ctx)
	if err != nil {
		return 0, err
	}
	stored, err := c.PutModule(ctx, name, wasm)
	if err != nil {
		return 0, err
	}
	return stored.Version, nil
}

// Delete implements Resource.
func (m *Module) Delete(ctx context.Context, c *Cluster) error { return c.DeleteModule(ctx, m.Name, 0) }

// Export implements Exporter. It keeps the newest version and those that stages use.
func (m *Module) Export(ctx context.Context, e *Exporting) (bool, error) {
	used, err := usedCode(ctx, e.Cluster)
	if err != nil {
		return false, err
	}
	for _, v := range m.stored {
		listed := slices.ContainsFunc(m.versions(), func(other *Code) bool { return other.sha256 == v.sha256 })
		if used[v] && !listed {
			m.History = append(m.History, *v)
		}
	}
	all := m.versions()
	for i, v := range all {
		wasm, err := v.read(ctx)
		if forbidden(err) {
			e.Omissions = append(e.Omissions, "module "+m.Name)
			return false, nil
		} else if err != nil {
			return false, err
		}
		if v.Builtin = builtinName(wasm); v.Builtin != "" {
			continue
		}
		v.File = exportCode(e, m.Name, versionName(m.Name, i, len(all)), wasm)
	}
	return true, nil
}

// exportCode adds a module's file, and returns its path. That is the script if Code.load builds exactly this module from it.
func exportCode(e *Exporting, name, version string, wasm []byte) string {
	source, isScript := interpreter.Script(wasm)
	rebuilds := func(language *script.Language, file string) bool {
		built, err := language.Module(file, manifest.NormalizeText(source))
		return err == nil && bytes.Equal(built, wasm)
	}
	// The name of a Python file is a part of its module, so each gets a directory.
	if file, ok := python.File(wasm); ok && plainPythonFile.MatchString(file) && rebuilds(script.Python, file) {
		return e.AddFile("modules/"+version+"/", strings.TrimSuffix(file, ".py"), ".py", source)
	}
	if isScript && rebuilds(script.JavaScript, name+".js") {
		return e.AddFile("modules/", version, ".js", source)
	}
	return e.AddFile("modules/", version, ".wasm", wasm)
}

// plainPythonFile matches the names that AddFile keeps.
var plainPythonFile = regexp.MustCompile(`^[\w-]{1,100}\.py$`)

// builtinName returns the name of the built-in plugin that has these bytes, or "".
func builtinName(wasm []byte) string {
	for _, name := range builtin.Names() {
		if module, err := builtin.Module(name); err == nil && bytes.Equal(module, wasm) {
			return name
		}
	}
	return ""
}
