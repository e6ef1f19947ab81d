package httpapi

import (
	"encoding/json"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/recordjson"
	"github.com/wasmill/wasmill/wasm/javascript"
)

// putModule uploads a module, or a script that becomes one. Uploading the bytes of the newest version again changes nothing.
func (c *call) putModule() error {
	name := c.param(0)
	t := mediaType(c.http.Request.Header.ContentType())
	script := isMedia(t, mediaScript)
	if len(t) > 0 && !script && !isMedia(t, mediaWasm) && !isMedia(t, mediaOctets) {
		return errcode.New(errcode.UnsupportedMediaType, "Content-Type is %q; a module is %s or %s", clip(t), mediaWasm, mediaScript)
	}
	b, err := c.readBody(c.s.opts.MaxModuleBytes)
	if err != nil {
		return err
	}
	defer b.close()
	wasm := b.bytes()
	if script {
		if wasm, err = javascript.Module(name+".js", wasm); err != nil {
			return errcode.New(errcode.InvalidModule, "module %q: %w", name, err)
		}
	}
	m, created, err := c.s.broker.PutModule(c.ctx, name, wasm)
	if err != nil {
		return err
	}
	return c.answerJSON(putStatus(created), m)
}

func (c *call) listModules() error {
	modules, err := c.s.broker.Modules(c.ctx)
	if err != nil {
		return err
	}
	return c.answerJSON(fasthttp.StatusOK, api.ModuleList{Modules: orEmpty(modules)})
}

// moduleForms is what getModule can answer in.
var moduleForms = []string{mediaJSON, mediaWasm}

// getModule describes a module, or gives its bytes to those who ask for application/wasm.
func (c *call) getModule() error {
	name := c.param(0)
	version, err := c.version()
	if err != nil {
		return err
	}
	form, err := c.negotiate(moduleForms)
	if err != nil {
		return err
	}
	if form == mediaWasm {
		wasm, err := c.s.broker.ModuleBytes(c.ctx, name, version)
		if err != nil {
			return err
		}
		if err := c.hold(len(wasm)); err != nil {
			return err
		}
		c.answerRaw(fasthttp.StatusOK, mediaWasm, wasm)
		return nil
	}
	m, err := c.s.broker.Module(c.ctx, name, version)
	if err != nil {
		return err
	}
	return c.answerJSON(fasthttp.StatusOK, m)
}

func (c *call) moduleVersions() error {
	versions, err := c.s.broker.ModuleVersions(c.ctx, c.param(0))
	if err != nil {
		return err
	}
	return c.answerJSON(fasthttp.StatusOK, api.ModuleVersions{Versions: orEmpty(versions)})
}

var logParameters = []string{"after", "wait"}

// moduleLogs gives what a module said after a line, and waits for more if it is asked to.
func (c *call) moduleLogs() error {
	args := c.http.QueryArgs()
	if err := checkParameters(args, logParameters); err != nil {
		return err
	}
	var after int
	var wait time.Duration
	var err error
	if v := args.Peek("after"); v != nil {
		if after, err = parseAmount([]byte("after"), v, 0); err != nil {
			return err
		}
	}
	if v := args.Peek("wait"); v != nil {
		if wait, err = parseWait(v); err != nil {
			return err
		}
	}
	lines, err := c.s.broker.ModuleLogs(c.ctx, c.param(0), int64(after), min(wait, c.s.opts.MaxWait))
	if err != nil {
		return err
	}
	return c.answerJSON(fasthttp.StatusOK, api.ModuleLogs{Lines: orEmpty(lines)})
}

func (c *call) deleteModule() error {
	version, err := c.version()
	if err != nil {
		return err
	}
	if err := c.s.broker.DeleteModule(c.ctx, c.param(0), version); err != nil {
		return err
	}
	return c.noContent()
}

var moduleParameters = []string{"version"}

// version is the query's version, 0 without one.
func (c *call) version() (int, error) {
	args := c.http.QueryArgs()
	if err := checkParameters(args, moduleParameters); err != nil {
		return 0, err
	}
	v := args.Peek("version")
	if v == nil {
		return 0, nil
	}
	n, err := strconv.ParseUint(string(v), 10, 31)
	if err != nil || n == 0 {
		return 0, errcode.New(errcode.InvalidRequest, "version is %q; it must be a positive integer", clip(v))
	}
	return int(n), nil
}

// dryRun runs a module on the body's records and changes nothing.
func (c *call) dryRun() error {
	name := c.param(0)
	version, err := c.version()
	if err != nil {
		return err
	}
	if err := c.wantJSON(); err != nil {
		return err
	}
	b, err := c.readBody(c.s.opts.MaxBodyBytes)
	if err != nil {
		return err
	}
	defer b.close()
	if err := c.parsed.Add(recordCopies * len(b.bytes())); err != nil {
		return err
	}
	in := c.newRecords(0)
	defer in.recycle()
	d, err := in.reader.ReadDryRun(b.bytes())
	if err != nil {
		return err
	}
	req := dryRunRequest(&d, in.records)
	if req.Draft, err = draftOf(name, version, &d, c.s.opts.MaxModuleBytes); err != nil {
		return err
	}
	if d.Limits != nil {
		if err = recordjson.Decode(d.Limits, &req.Limits); err != nil {
			return errcode.New(errcode.InvalidJSON, "in the value of limits: %s", errcode.From(err).Detail)
		}
	}
	res, err := c.s.broker.DryRun(c.ctx, name, version, req)
	if err != nil {
		return err
	}
	out := c.buffer(0)
	out.b = appendDryRun(out.b, res, d.Text)
	if err := c.hold(len(out.b)); err != nil {
		return err
	}
	c.answerOut(fasthttp.StatusOK, mediaJSON)
	return nil
}

// dryRunRequest is what a body asks for, as the broker is asked.
func dryRunRequest(d *recordjson.DryRun, records []broker.InputRecord) broker.DryRunRequest {
	req := broker.DryRunRequest{
		Topic: d.Topic, Partition: d.Partition, Place: d.Place, Config: d.Config, OnError: api.OnError(d.OnError),
		DeadLetterTopic: d.DeadLetterTopic, Output: d.Output, Decode: d.Decode,
		Records: make([]record.Record, len(records)),
	}
	for i := range records {
		req.Records[i] = records[i].Record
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
		dst = comma(dst, i)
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
			dst = comma(dst, i)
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
