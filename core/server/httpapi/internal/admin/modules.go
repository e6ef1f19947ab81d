package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordjson"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/records"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
	"github.com/wasmill/wasmill/wasm/script"
)

// ModuleBroker is the part of a broker that stores and runs modules.
type ModuleBroker interface {
	PutModule(ctx context.Context, name string, wasm []byte) (m *api.Module, created bool, err error)
	Modules(ctx context.Context) ([]api.Module, error)
	Module(ctx context.Context, name string, version int) (*api.Module, error)
	ModuleVersions(ctx context.Context, name string) ([]api.Module, error)
	ModuleBytes(ctx context.Context, name string, version int) ([]byte, error)
	DeleteModule(ctx context.Context, name string, version int) error
	ModuleLogs(ctx context.Context, name string, after int64, wait time.Duration) ([]api.ModuleLogLine, error)
	DryRun(ctx context.Context, name string, version int, req broker.DryRunRequest) (*broker.DryRunResult, error)
}

// Modules handles the requests for modules and built-in plugins.
type Modules struct {
	Broker ModuleBroker
	Now    func() time.Time // the timestamp of records that have none in a dry run
}

// Put uploads a module, or a script that becomes one. Uploading the bytes of the newest version again changes nothing.
func (h Modules) Put(c *wire.Call) error {
	name := c.Param(0)
	t := wire.MediaType(c.HTTP.Request.Header.ContentType())
	language := script.OfMediaType(string(t))
	if len(t) > 0 && language == nil && !wire.IsMedia(t, wire.MediaWasm) && !wire.IsMedia(t, wire.MediaOctets) {
		return errcode.New(errcode.UnsupportedMediaType, "Content-Type is %q; a module is %s, %s or %s", wire.Clip(t), wire.MediaWasm,
			script.JavaScript.MediaType, script.Python.MediaType)
	}
	b, err := c.Body.Read(c.Ctx, c.Limits.MaxModuleBytes)
	if err != nil {
		return err
	}
	defer b.Close()
	wasm := b.Bytes()
	if language != nil {
		if wasm, err = language.Module(name+language.Extension, wasm); err != nil {
			return errcode.New(errcode.InvalidModule, "module %q: %w", name, err)
		}
	}
	m, created, err := h.Broker.PutModule(c.Ctx, name, wasm)
	if err != nil {
		return err
	}
	return c.Response.JSON(wire.PutStatus(created), m)
}

func (h Modules) List(c *wire.Call) error {
	modules, err := h.Broker.Modules(c.Ctx)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, api.ModuleList{Modules: wire.OrEmpty(modules)})
}

// moduleForms is what Get can answer in.
var moduleForms = []string{wire.MediaJSON, wire.MediaWasm}

// Get describes a module, or gives its bytes to those who ask for application/wasm.
func (h Modules) Get(c *wire.Call) error {
	name := c.Param(0)
	version, err := versionParameter(c.HTTP.QueryArgs())
	if err != nil {
		return err
	}
	form, err := c.Negotiate(moduleForms)
	if err != nil {
		return err
	}
	if form == wire.MediaWasm {
		wasm, err := h.Broker.ModuleBytes(c.Ctx, name, version)
		if err != nil {
			return err
		}
		if err := c.Response.Hold(len(wasm)); err != nil {
			return err
		}
		c.Response.Raw(fasthttp.StatusOK, wire.MediaWasm, wasm)
		return nil
	}
	m, err := h.Broker.Module(c.Ctx, name, version)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, m)
}

func (h Modules) Versions(c *wire.Call) error {
	versions, err := h.Broker.ModuleVersions(c.Ctx, c.Param(0))
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, api.ModuleVersions{Versions: wire.OrEmpty(versions)})
}

var logParameters = []string{"after", "wait"}

// Logs gives what a module said after a line, and waits for more if it is asked to.
func (h Modules) Logs(c *wire.Call) error {
	args := c.HTTP.QueryArgs()
	if err := wire.CheckParameters(args, logParameters); err != nil {
		return err
	}
	var after int
	var wait time.Duration
	var err error
	if v := args.Peek("after"); v != nil {
		if after, err = wire.ParseAmount([]byte("after"), v, 0); err != nil {
			return err
		}
	}
	if v := args.Peek("wait"); v != nil {
		if wait, err = wire.ParseWait(v); err != nil {
			return err
		}
	}
	lines, err := h.Broker.ModuleLogs(c.Ctx, c.Param(0), int64(after), min(wait, c.Limits.MaxWait))
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, api.ModuleLogs{Lines: wire.OrEmpty(lines)})
}

func (h Modules) Delete(c *wire.Call) error {
	version, err := versionParameter(c.HTTP.QueryArgs())
	if err != nil {
		return err
	}
	if err := h.Broker.DeleteModule(c.Ctx, c.Param(0), version); err != nil {
		return err
	}
	return c.Response.NoContent()
}

var moduleParameters = []string{"version"}

// versionParameter is the query's version, 0 without one.
func versionParameter(args *fasthttp.Args) (int, error) {
	if err := wire.CheckParameters(args, moduleParameters); err != nil {
		return 0, err
	}
	return parseVersion(args)
}

// parseVersion returns 0 without the parameter.
func parseVersion(args *fasthttp.Args) (int, error) {
	v := args.Peek("version")
	if v == nil {
		return 0, nil
	}
	n, err := strconv.ParseUint(string(v), 10, 31)
	if err != nil || n == 0 {
		return 0, errcode.New(errcode.InvalidRequest, "version is %q; it must be a positive integer", wire.Clip(v))
	}
	return int(n), nil
}

// DryRun runs a module on the body's records and changes nothing.
func (h Modules) DryRun(c *wire.Call) error {
	name := c.Param(0)
	version, err := versionParameter(c.HTTP.QueryArgs())
	if err != nil {
		return err
	}
	if err := c.Body.WantJSON(); err != nil {
		return err
	}
	b, err := c.Body.Read(c.Ctx, c.Limits.MaxBodyBytes)
	if err != nil {
		return err
	}
	defer b.Close()
	if err := c.Body.Memory.Add(records.RecordCopies * len(b.Bytes())); err != nil {
		return err
	}
	in := records.NewInput(&c.Body.Memory, c.Limits.MaxRecords, broker.AnyPartition, h.Now())
	defer in.Recycle()
	d, err := in.Reader.ReadDryRun(b.Bytes())
	if err != nil {
		return err
	}
	req := dryRunRequest(&d, in.Records)
	if req.Draft, err = draftOf(name, version, &d, c.Limits.MaxModuleBytes); err != nil {
		return err
	}
	err = cmp.Or(decodeMember("limits", d.Limits, &req.Limits), decodeMember("inputs", d.Inputs, &req.Inputs),
		decodeMember("stages", d.Stages, &req.Stages))
	if err != nil {
		return err
	}
	res, err := h.Broker.DryRun(c.Ctx, name, version, req)
	if err != nil {
		return err
	}
	out := c.Response.Buffer(0)
	out.B = appendDryRun(out.B, res, d.Text)
	if err := c.Response.Hold(len(out.B)); err != nil {
		return err
	}
	c.Response.Buffered(fasthttp.StatusOK, wire.MediaJSON)
	return nil
}

// decodeMember decodes the value of a member. text is nil if the member is absent.
func decodeMember(name string, text []byte, into any) error {
	if text == nil {
		return nil
	}
	if err := recordjson.Decode(text, into); err != nil {
		return errcode.New(errcode.InvalidJSON, "in the value of %s: %s", name, errcode.From(err).Detail)
	}
	return nil
}

// dryRunRequest is what a body asks for, as the broker is asked.
func dryRunRequest(d *recordjson.DryRun, input []broker.InputRecord) broker.DryRunRequest {
	req := broker.DryRunRequest{
		Topic: d.Topic, Partition: d.Partition, Place: d.Place, Config: d.Config, OnError: api.OnError(d.OnError),
		DeadLetterTopic: d.DeadLetterTopic, Output: d.Output, Decode: d.Decode, Position: d.Position,
		Encode: d.Encode, SchemaID: d.SchemaID, Tables: d.Tables, Records: make([]record.Record, len(input)),
		RecordTopics: d.RecordTopics, RecordPartitions: make([]int32, len(input)), BenchMS: d.BenchMS, Reads: d.Reads,
	}
	for i := range input {
		if req.RecordPartitions[i] = input[i].Partition; input[i].Partition == broker.AnyPartition {
			req.RecordPartitions[i] = d.Partition
		}
		req.Records[i] = input[i].Record
		req.Records[i].OffsetDelta = int32(i)
	}
	return req
}

// appendDryRun appends the verdicts; the records in them look as they do in a fetch.
func appendDryRun(dst []byte, res *broker.DryRunResult, text bool) []byte {
	dst = append(dst, `{"module":`...)
	dst = recordjson.AppendString(dst, res.Module)
	dst = append(dst, `,"elapsed_ns":`...)
	dst = strconv.AppendInt(dst, int64(res.Elapsed), 10)
	dst = append(dst, `,"fuel":`...)
	dst = strconv.AppendInt(dst, res.Fuel, 10)
	dst = append(dst, `,"verdicts":[`...)
	for i := range res.Verdicts {
		dst = wire.Comma(dst, i)
		dst = appendVerdict(dst, &res.Verdicts[i], text)
	}
	dst = append(dst, ']')
	if len(res.Logs) > 0 {
		dst = appendMember(dst, "logs", res.Logs)
	}
	if res.LogsOmitted > 0 {
		dst = appendMember(dst, "logs_omitted", res.LogsOmitted)
	}
	if len(res.Metrics) > 0 {
		dst = appendMember(dst, "metrics", res.Metrics)
	}
	if len(res.MissingTopics) > 0 {
		dst = appendMember(dst, "missing_topics", res.MissingTopics)
	}
	if len(res.Warnings) > 0 {
		dst = appendMember(dst, "warnings", res.Warnings)
	}
	if res.Bench != nil {
		dst = appendMember(dst, "bench", res.Bench)
	}
	return append(dst, '}')
}

// appendMember appends a member to an object that has some. The value is of strings and numbers: nothing in it can fail.
func appendMember(dst []byte, name string, value any) []byte {
	text, _ := json.Marshal(value)
	dst = append(recordjson.AppendString(append(dst, ','), name), ':')
	return append(dst, text...)
}

func appendVerdict(dst []byte, v *broker.DryRunVerdict, text bool) []byte {
	appendContents := recordjson.AppendContents
	if text {
		appendContents = recordjson.AppendTextContents
	}
	dst = append(dst, `{"index":`...)
	dst = strconv.AppendInt(dst, int64(v.Index), 10)
	dst = append(dst, `,"verdict":`...)
	dst = recordjson.AppendString(dst, v.Verdict)
	if v.Failed {
		dst = append(dst, `,"failed":true`...)
	}
	if v.Held {
		dst = append(dst, `,"held":true`...)
	}
	if v.Fuel != 0 {
		dst = append(dst, `,"fuel":`...)
		dst = strconv.AppendInt(dst, v.Fuel, 10)
		dst = append(dst, `,"elapsed_ns":`...)
		dst = strconv.AppendInt(dst, int64(v.Elapsed), 10)
	}
	if v.Code != 0 {
		dst = append(dst, `,"code":`...)
		dst = strconv.AppendInt(dst, int64(v.Code), 10)
	}
	if v.Message != "" {
		dst = append(dst, `,"message":`...)
		dst = recordjson.AppendString(dst, v.Message)
	}
	if len(v.Outputs) > 0 {
		dst = append(dst, `,"outputs":[`...)
		for i := range v.Outputs {
			o := &v.Outputs[i]
			dst = wire.Comma(dst, i)
			dst = append(dst, `{"topic":`...)
			dst = recordjson.AppendString(dst, o.Topic)
			dst = append(dst, `,"partition":`...)
			dst = strconv.AppendInt(dst, int64(o.Partition), 10)
			dst = append(dst, ',')
			dst = appendContents(dst, &o.Record)
			dst = append(dst, '}')
		}
		dst = append(dst, ']')
	}
	return append(dst, '}')
}
