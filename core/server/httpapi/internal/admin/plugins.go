package admin

import (
	"encoding/json"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record/recordjson"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/wasm/script"
)

// ListPlugins lists the built-in plugins. They are part of every binary, so any authenticated caller may read them.
func (Modules) ListPlugins(c *wire.Call) error {
	var list api.PluginList
	for _, p := range builtin.All() {
		list.Plugins = append(list.Plugins, api.Plugin{
			Name: p.Name, Summary: p.Summary, Example: json.RawMessage(p.Example), Stateful: p.Stateful(),
		})
	}
	return c.Response.JSON(fasthttp.StatusOK, list)
}

// GetPlugin returns the WebAssembly of a built-in plugin, which a client can upload as a module.
func (Modules) GetPlugin(c *wire.Call) error {
	wasm, err := builtin.Module(c.Param(0))
	if err != nil {
		return errcode.New(errcode.NotFound, "%w", err)
	}
	if err := c.Response.Hold(len(wasm)); err != nil {
		return err
	}
	c.Response.Raw(fasthttp.StatusOK, wire.MediaWasm, wasm)
	return nil
}

// draftOf returns the module that the body of a dry run supplies, or nil if the dry run uses a stored version.
func draftOf(name string, version int, d *recordjson.DryRun, maxBytes int) (wasm []byte, err error) {
	language := script.Named(d.Language)
	switch {
	case language == nil || d.Language != "" && d.Script == nil:
		return nil, errcode.New(errcode.InvalidRequest, "language is javascript or python, and needs a script")
	case d.Script == nil && d.Plugin == nil:
		return nil, nil
	case version != 0 || d.Script != nil && d.Plugin != nil:
		return nil, errcode.New(errcode.InvalidRequest, "specify only one of version, script and plugin")
	case d.Plugin != nil:
		wasm, err = builtin.Module(*d.Plugin)
	case len(*d.Script) > maxBytes:
		return nil, errcode.New(errcode.InvalidModule, "the script has %d bytes, the limit is %d", len(*d.Script), maxBytes)
	default:
		wasm, err = language.Module(name+language.Extension, []byte(*d.Script))
	}
	if err != nil {
		return nil, errcode.New(errcode.InvalidModule, "module %q: %w", name, err)
	}
	return wasm, nil
}
