package modules

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/env"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/textfile"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/wasm/python/bundle"
	"github.com/wasmill/wasmill/wasm/script"
)

// isScript reports whether a file is uploaded as JavaScript rather than WebAssembly.
func isScript(file string) bool { return filepath.Ext(file) == ".js" }

// isModuleFile tells a file from the name of a module, which has no dot.
func isModuleFile(arg string) bool { return script.OfFile(arg) != nil || filepath.Ext(arg) == ".wasm" }

func withoutExtension(file string) string {
	if !isModuleFile(file) {
		return file
	}
	return strings.TrimSuffix(file, filepath.Ext(file))
}

// nameOfFile is what a file's module is called that gets no other name.
func nameOfFile(file string) string { return withoutExtension(filepath.Base(file)) }

// readModule returns what to upload for a file. Python becomes a module here, because it needs the files beside it. The hint is
// for a file that cannot be read.
func readModule(ctx context.Context, file, hint string) ([]byte, error) {
	code, err := textfile.Read(file) // a binary module has no byte order mark
	if err != nil {
		return nil, exit.UsageError(err, hint)
	}
	if script.OfFile(file) == script.Python {
		return bundle.Module(ctx, file, code)
	}
	return code, nil
}

// withModule runs f on the module that an argument names: NAME[@VERSION] in the broker at --server, or a file. The file is
// uploaded to a broker that is there for this command alone, so that nothing needs to run and nothing is left.
func (a commands) withModule(cmd *cobra.Command, arg string, f func(c *client.Client, name string, version int) error) (err error) {
	if !isModuleFile(arg) {
		name, version, err := cmdline.ModuleRef(cmd, arg)
		if err != nil {
			return err
		}
		return a.WithClient(func(c *client.Client) error { return f(c, name, version) })
	}
	code, err := readModule(cmd.Context(), arg, "Specify a file, or a module without .wasm, .js or .py.")
	if err != nil {
		return err
	}
	var log bytes.Buffer // of no interest once the broker runs
	broker, err := env.StartBroker(cmd.Context(), "", &log)
	if err != nil {
		_, _ = a.Err.Write(log.Bytes())
		return err
	}
	defer func() { err = errors.Join(err, broker.Stop()) }()
	a.UseTemporary(broker)
	return a.WithClient(func(c *client.Client) error {
		m, err := upload(cmd.Context(), c, nameOfFile(arg), code, isScript(arg))
		if err != nil {
			return err
		}
		return f(c, m.Name, m.Version)
	})
}

func upload(ctx context.Context, c *client.Client, name string, code []byte, source bool) (*client.Module, error) {
	if source {
		return c.PutScript(ctx, name, code)
	}
	return c.PutModule(ctx, name, code)
}

// push uploads a module and says which version it is, and whether it was there already.
func (a commands) push(ctx context.Context, c *client.Client, name string, code []byte, source bool) error {
	before, _ := c.Module(ctx, name, 0) // what is wrong, the upload says better
	m, err := upload(ctx, c, name, code, source)
	if err != nil {
		return err
	}
	old := before != nil && before.Version == m.Version
	err = a.Output(m, func(w io.Writer) error {
		unchanged := ""
		if old {
			unchanged = ", unchanged"
		}
		_, err := fmt.Fprintf(w, "module %s@%d%s: %s, %s, reads %s, sha256 %s\n",
			m.Name, m.Version, unchanged, display.Size(m.Size), m.ABI, fieldNames(m.Fields), m.SHA256)
		return err
	})
	if err == nil && !old {
		a.Say("No topic uses this version yet: wasmill pipeline set TOPIC --stage %s@%d", m.Name, m.Version)
	}
	return err
}
