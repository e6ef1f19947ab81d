// Package schemas handles Confluent's Schema Registry API, and the request that decodes values with registered schemas.
package schemas

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/registry"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// Registry handles the requests of this package.
type Registry struct{ Broker broker.Schemas }

const mediaRegistry = "application/vnd.schemaregistry.v1+json"

// View selects the response body of a route.
type View func(*registry.Request, *registry.Answer) any

// Handler returns the handler of one operation of the registry.
func (h Registry) Handler(op registry.Op, view View) wire.Handler {
	return func(c *wire.Call) error { return h.serve(c, op, view) }
}

func (h Registry) serve(c *wire.Call, op registry.Op, view View) error {
	r, err := request(c, op)
	if err != nil {
		return err
	}
	answer, err := h.Broker.Serve(c.Ctx, r)
	if err != nil {
		return err
	}
	if op == registry.ListSubjects || op == registry.ListSchemas || op == registry.ListVersions {
		answer.Versions = page(c.HTTP.QueryArgs(), answer.Versions)
	}
	body := view(r, answer)
	if text, raw := body.([]byte); raw {
		c.Response.Raw(fasthttp.StatusOK, mediaRegistry, text)
		return nil
	}
	err = c.Response.JSON(fasthttp.StatusOK, body)
	c.HTTP.Response.Header.SetContentType(mediaRegistry)
	return err
}

func page(args *fasthttp.Args, versions []registry.Version) []registry.Version {
	versions = versions[min(args.GetUintOrZero("offset"), len(versions)):]
	if limit := args.GetUintOrZero("limit"); limit > 0 && limit < len(versions) {
		return versions[:limit]
	}
	return versions
}

// usedParameters are those that select schemas or change what a request does.
var usedParameters = []string{
	"subjectPrefix", "offset", "limit", "format", "deleted", "latestOnly", "permanent", "normalize", "force", "defaultToGlobal",
}

// request reads the path, the query and the body. Unknown parameters are ignored, as clients send many.
func request(c *wire.Call, op registry.Op) (*registry.Request, error) {
	args := c.HTTP.QueryArgs()
	for _, name := range usedParameters {
		if slices.ContainsFunc(args.PeekMulti(name), func(v []byte) bool { return !bytes.Equal(v, args.Peek(name)) }) {
			return nil, wire.RepeatedParameter([]byte(name))
		}
	}
	flag := func(name string) bool { return strings.EqualFold(string(args.Peek(name)), "true") }
	r := &registry.Request{
		Op: op, Deleted: flag("deleted"), LatestOnly: flag("latestOnly"), Permanent: flag("permanent"),
		Normalize: flag("normalize"), Force: flag("force"), Inherit: flag("defaultToGlobal"),
		Serialized: string(args.Peek("format")) == "serialized",
	}
	if op == registry.ListSubjects || op == registry.ListSchemas {
		r.Subject = strings.TrimPrefix(string(args.Peek("subjectPrefix")), ":*:") // which means all contexts
	}
	if strings.Contains(c.Route.Pattern, "{subject}") {
		r.Subject = c.Param(0)
	}
	if op == registry.GetID {
		r.ID, _ = strconv.Atoi(c.Param(0)) // no schema has id 0
	}
	if strings.Contains(c.Route.Pattern, "{version}") {
		number, err := strconv.ParseInt(strings.Replace(c.Param(1), "latest", "-1", 1), 10, 32)
		if r.Version = int(number); err != nil || number < 1 && number != registry.Latest {
			return nil, registry.Refuse(registry.InvalidVersion,
				`Invalid version %q; use a positive number or "latest".`, wire.Clip([]byte(c.Param(1))))
		}
	}
	if c.Route.Method == fasthttp.MethodPost || c.Route.Method == fasthttp.MethodPut {
		return r, readInto(c, r)
	}
	return r, nil
}

func readInto(c *wire.Call, r *registry.Request) error {
	t := strings.ToLower(string(wire.MediaType(c.HTTP.Request.Header.ContentType())))
	if t != "" && t != "application/octet-stream" && !strings.HasSuffix(t, "json") {
		return errcode.New(errcode.UnsupportedMediaType, "Content-Type is %.128q; send %s", t, mediaRegistry)
	}
	b, err := c.Body.Read(c.Ctx, min(3*schema.MaxTextBytes, c.Limits.MaxBodyBytes))
	if err != nil {
		return err
	}
	defer b.Close()
	if err := c.Body.Memory.Add(wire.DecodedPerByte * len(b.Bytes())); err != nil {
		return err
	}
	var body struct {
		schema.Definition
		ID, Version                int
		Compatibility, Mode, Alias string
		RuleSet, DefaultRuleSet    map[string][]any
		OverrideRuleSet            map[string][]any
	}
	if err := json.Unmarshal(b.Bytes(), &body); err != nil {
		return errcode.New(errcode.InvalidJSON, "the body is invalid: %w; send the schema as a JSON string", err)
	}
	for _, set := range []map[string][]any{body.RuleSet, body.DefaultRuleSet, body.OverrideRuleSet} {
		for _, rules := range set {
			if len(rules) > 0 { // a client would rely on them, for example to encrypt fields
				return registry.Refuse(registry.NotPermitted, "Rule sets are not supported; use a pipeline.")
			}
		}
	}
	if body.Alias != "" {
		return registry.Refuse(registry.NotPermitted, "Aliases are not supported; use the subject's name.")
	}
	if r.Definition, r.Setting = body.Definition, body.Compatibility; r.Op == registry.SetMode {
		r.Setting = body.Mode
	}
	if r.Op == registry.Register {
		r.ID, r.Version = body.ID, body.Version
	}
	return nil
}

// Classify converts an error, which may be a refusal of the registry, for problem details, metrics and logs.
func Classify(err error) *errcode.Error {
	var refusal *registry.Refusal
	if !errors.As(err, &refusal) {
		return errcode.From(err)
	}
	if refusal.Status() == fasthttp.StatusNotFound {
		return errcode.New(errcode.NotFound, "%w", err)
	}
	return errcode.New(errcode.InvalidRequest, "%w", err)
}

// WriteError replaces the status and the body of an error response with Confluent's format. e is Classify(err).
func WriteError(ctx *fasthttp.RequestCtx, err error, e *errcode.Error) {
	var refusal *registry.Refusal
	if !errors.As(err, &refusal) {
		refusal = &registry.Refusal{Code: e.HTTPStatus(), Message: e.Error()}
		if slices.Contains([]int{fasthttp.StatusUnauthorized, fasthttp.StatusForbidden}, refusal.Code) || refusal.Code >= 500 {
			refusal.Code = refusal.Code*100 + 1
		}
	}
	body, _ := json.Marshal(refusal) // plain data
	ctx.SetStatusCode(refusal.Status())
	ctx.Response.Header.SetContentType(mediaRegistry)
	ctx.Response.SetBodyRaw(body)
}
