package request

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/metadata"
)

// Caller identifies the client that sent a request.
type Caller struct {
	Address   string // of the connection's other end
	Agent     string // the name that its program gives itself; may be empty
	RequestID string // may be empty for produce and fetch requests, which are not audited
}

// callerKey is where a context keeps the Caller.
type callerKey struct{}

// CalledBy says in a context who calls.
func CalledBy(ctx context.Context, c Caller) context.Context {
	return context.WithValue(ctx, callerKey{}, c)
}

// CallerOf returns the caller that CalledBy attached to ctx.
func CallerOf(ctx context.Context) (Caller, bool) {
	c, ok := ctx.Value(callerKey{}).(Caller)
	return c, ok
}

// LogChange writes down what was changed and who did it. The configuration of stages is not told: it may hold secrets.
func LogChange(ctx context.Context, logger *slog.Logger, c metadata.Command, r metadata.Result) {
	if !r.Changed {
		return
	}
	message, what := DescribeChange(c, r)
	if message == "" {
		return
	}
	LogCall(ctx, logger, message, what...)
}

// LogCall writes down what was done for the caller that the context has.
func LogCall(ctx context.Context, logger *slog.Logger, message string, what ...any) {
	if by, ok := CallerOf(ctx); ok {
		what = append(what, "by", by.Address, "agent", by.Agent, "request_id", by.RequestID)
	}
	logger.Info(message, what...)
}

// DescribeChange returns nothing for what the broker does on its own accord.
func DescribeChange(c metadata.Command, r metadata.Result) (message string, what []any) {
	switch c := c.(type) {
	case metadata.CreateTopic:
		return "topic created", []any{"topic", c.Name, "partitions", r.Topic.Partitions, "config", r.Topic.Config}
	case metadata.AlterTopic:
		return "topic changed", []any{"topic", c.Name, "partitions", r.Topic.Partitions, "config", r.Topic.Config}
	case metadata.DeleteTopic:
		return "topic deleted", []any{"topic", c.Name}
	case metadata.AddModule:
		return "module added", []any{"module", versionName(c.Name, r.Module.Version), "sha256", c.SHA256, "bytes", c.Size}
	case metadata.DeleteModule:
		if c.Version == 0 {
			return "module deleted with all versions", []any{"module", c.Name}
		}
		return "module deleted", []any{"module", versionName(c.Name, c.Version)}
	case metadata.SetPipeline:
		return "pipeline set", []any{"topic", c.Topic, "version", r.Pipeline.Version, "stages", stageNames(r.Pipeline.Stages)}
	case metadata.DeletePipeline:
		return "pipeline deleted", []any{"topic", c.Topic}
	case metadata.PutView:
		return "view set", []any{"view", c.Name, "topic", c.Topic, "version", r.View.Version, "stages", stageNames(r.View.Stages)}
	case metadata.DeleteView:
		return "view deleted", []any{"view", c.Name}
	case metadata.PutDerivation:
		return "derivation set", []any{
			"derivation", c.Name, "topic", c.Topic, "output", c.Output, "version", r.Derivation.Version, "stages", stageNames(r.Derivation.Stages),
		}
	case metadata.AlterDerivation:
		return "derivation changed", []any{"derivation", c.Name, "paused", r.Derivation.Paused, "start_from", r.Derivation.StartFrom, "begins_anew", c.StartFrom != ""}
	case metadata.DeleteDerivation:
		return "derivation deleted", []any{"derivation", c.Name}
	}
	return "", nil
}

func versionName(module string, version int) string { return fmt.Sprintf("%s@%d", module, version) }

func stageNames(stages []metadata.Stage) []string {
	return shape.Convert(stages, func(s metadata.Stage) string { return versionName(s.Module, s.Version) })
}
