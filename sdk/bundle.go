package sdk

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	esbuild "github.com/evanw/esbuild/pkg/api"
)

// isScript reports whether the module is JavaScript or TypeScript source.
func (p *Project) isScript() bool {
	return slices.Contains([]string{".js", ".mjs", ".ts", ".mts"}, filepath.Ext(p.Module))
}

// Output returns the path of the file to upload. Call it after RunBuild, which decides whether a script needs a bundle.
func (p *Project) Output() string {
	if p.bundled {
		return p.Path(p.bundleFile())
	}
	return p.Path(p.Module)
}

func (p *Project) bundleFile() string { return filepath.Join("dist", filepath.Base(p.Name)+".js") }

// bundle compiles the script and its imports into one file with a source map. A .js file without imports is uploaded
// unchanged.
func (p *Project) bundle(out io.Writer) error {
	p.bundled = false
	dir, err := filepath.Abs(p.dir)
	if err != nil {
		return err
	}
	if _, err := os.Stat(p.Path(p.Module)); err != nil {
		return err
	}
	result := esbuild.Build(esbuild.BuildOptions{
		AbsWorkingDir:  dir,
		EntryPoints:    []string{filepath.Join(dir, p.Module)},
		Outfile:        p.bundleFile(),
		Sourcemap:      esbuild.SourceMapInline,
		SourcesContent: esbuild.SourcesContentExclude,
		Bundle:         true,
		Metafile:       true,
		Format:         esbuild.FormatESModule,
		Target:         esbuild.ES2025,
		Supported:      map[string]bool{"from-base64": true}, // imported bytes are then decoded by native code
		Platform:       esbuild.PlatformBrowser,              // selects the builds of packages that need no Node.js modules
		Define:         map[string]string{"global": "globalThis", "process.env.NODE_ENV": `"production"`},
	})
	if len(result.Errors) > 0 {
		if p.isStandalone(dir) {
			return nil
		}
		return p.bundleError(result.Errors)
	}
	if _, err := io.WriteString(out, formatMessages(result.Warnings, esbuild.WarningMessage)); err != nil {
		return err
	}
	var meta struct{ Inputs map[string]any }
	if err := json.Unmarshal([]byte(result.Metafile), &meta); err != nil {
		return fmt.Errorf("bundle %s: %w", p.Module, err)
	}
	if p.bundled = len(meta.Inputs) > 1 || filepath.Ext(p.Module) != ".js"; !p.bundled {
		return nil
	}
	if _, isSource := meta.Inputs["dist/"+filepath.Base(p.Output())]; isSource {
		return fmt.Errorf("the bundle would overwrite its source %s; move that file", p.Output())
	}
	return write(p.Output(), result.OutputFiles[0].Contents)
}

// isStandalone reports whether the module is JavaScript without import statements. Such a file runs as it is, even if
// it has a guarded require() of a Node.js module, as the output of other bundlers often does.
func (p *Project) isStandalone(dir string) bool {
	result := esbuild.Build(esbuild.BuildOptions{
		EntryPoints: []string{filepath.Join(dir, p.Module)},
		Format:      esbuild.FormatESModule,
		Metafile:    true,
	})
	return filepath.Ext(p.Module) == ".js" && len(result.Errors) == 0 &&
		!strings.Contains(result.Metafile, `"import-statement"`)
}

// bundleError replaces esbuild's advice on imports, which names options that projects cannot set.
func (p *Project) bundleError(messages []esbuild.Message) error {
	_, err := os.Stat(p.Path("node_modules"))
	advice := "Check the path, or install the package with npm."
	if errors.Is(err, fs.ErrNotExist) {
		advice = "Check the path, or install the project's packages with npm: it has no node_modules directory."
	}
	for i, m := range messages {
		if !strings.HasPrefix(m.Text, "Could not resolve") {
			continue
		}
		messages[i].Notes = []esbuild.Note{{Text: advice}}
		if len(m.Notes) > 0 && strings.Contains(m.Notes[0].Text, "built into node") {
			messages[i].Notes[0].Text = "Transforms have no Node.js modules. Use a package that works in browsers."
		}
	}
	return fmt.Errorf("bundle %s:\n%s", p.Module, strings.TrimSpace(formatMessages(messages, esbuild.ErrorMessage)))
}

func formatMessages(messages []esbuild.Message, kind esbuild.MessageKind) string {
	return strings.Join(esbuild.FormatMessages(messages, esbuild.FormatMessagesOptions{Kind: kind}), "")
}
