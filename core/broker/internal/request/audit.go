package request

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"

	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
)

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
	logger.Info(message, withCaller(ctx, what)...)
}

// LogRefusal audits a failed authentication or a denial.
func LogRefusal(ctx context.Context, logger *slog.Logger, message string, what ...any) {
	logger.Warn(message, withCaller(ctx, what)...)
}

// withCaller appends the fields of an audit line. Text from clients is safe only as a field value, which slog quotes.
func withCaller(ctx context.Context, what []any) []any {
	if by, ok := CallerOf(ctx); ok {
		what = append(what, "by", by.Address, "agent", by.Agent, "request_id", by.RequestID,
			"principal", cmp.Or(auth.PrincipalOf(ctx), auth.Anonymous))
	}
	return append(what, "audit", true)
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
		attributes := []any{"topic", c.Topic, "version", r.Pipeline.Version, "stages", stageNames(r.Pipeline.Stages)}
		if c.AllWrites != nil {
			attributes = append(attributes, "all_writes", *c.AllWrites)
		}
		return "pipeline set", attributes
	case metadata.DeletePipeline:
		return "pipeline deleted", []any{"topic", c.Topic}
	case metadata.PutView:
		return "view set", []any{"view", c.Name, "topic", c.Topic, "version", r.View.Version, "stages", stageNames(r.View.Stages)}
	case metadata.SkipInView:
		return "view record skipped", []any{"view", c.Name, "partition", c.Skip.Partition, "offset", c.Skip.Offset}
	case metadata.DeleteView:
		return "view deleted", []any{"view", c.Name}
	case metadata.PutDerivation:
		return "derivation set", []any{
			"derivation", c.Name, "topic", c.Topic, "output", c.Output, "version", r.Derivation.Version, "stages", stageNames(r.Derivation.Stages),
		}
	case metadata.AlterDerivation:
		if s := c.Skip; s != nil {
			return "derivation record skipped", []any{
				"derivation", c.Name, "topic", r.Derivation.Topic, "partition", s.Partition, "offset", s.Offset, "dead_letter_topic", s.DeadLetterTopic,
			}
		}
		return "derivation changed", []any{"derivation", c.Name, "paused", r.Derivation.Paused, "start_from", r.Derivation.StartFrom, "begins_anew", c.StartFrom != ""}
	case metadata.BeginRebuild:
		return "rebuild begun", []any{"derivation", c.Put.Name, "version", r.Derivation.Latest().Version, "stages", stageNames(r.Derivation.Latest().Stages)}
	case metadata.CancelRebuild:
		return "rebuild canceled", []any{"derivation", c.Name}
	case metadata.DeleteDerivation:
		return "derivation deleted", []any{"derivation", c.Name}
	case metadata.BeginDeployment:
		return "deployment begun", []any{"deployment", r.Deployment.ID}
	case metadata.EndDeployment:
		return "deployment ended", []any{"deployment", c.ID, "expired", c.Expired != nil}
	case metadata.PromoteTopics:
		return "linked topics promoted", []any{"link_id", c.Link, "topic_ids", c.Topics}
	case metadata.BeginFailback:
		return "failback begun", []any{"link_id", c.Link.ID, "topic_id", c.Topic}
	case metadata.AdvanceFailback:
		return "failback step completed", []any{"link_id", c.Link, "topic_id", c.Topic, "step", string(c.From)}
	}
	if r.Connector != nil {
		return describeConnectorChange(c, r.Connector)
	}
	if message, what = describeBrokerChange(c); message != "" {
		return message, what
	}
	return describeAccessChange(c, r)
}

func describeBrokerChange(c metadata.Command) (message string, what []any) {
	switch c := c.(type) {
	case metadata.DrainBroker:
		return "broker changed", []any{"broker", c.ID, "draining", c.Draining}
	case metadata.DrainAndShrink:
		return "broker changed", []any{"broker", c.ID, "draining", true, "fewer_replicas", c.Topics}
	case metadata.SetMaintenance:
		return "broker changed", []any{"broker", c.ID, "maintenance", c.Enabled}
	case metadata.RemoveBroker:
		return "broker removed", []any{"broker", c.ID}
	}
	return "", nil
}

// describeConnectorChange includes the definition, which says where records go and contains no credentials.
func describeConnectorChange(c metadata.Command, changed *metadata.Connector) (message string, what []any) {
	what = []any{changed.Kind, changed.Name}
	switch c := c.(type) {
	case metadata.PutConnector:
		return changed.Kind + " set", append(what, "version", changed.Version, "spec", string(changed.Spec))
	case metadata.AlterConnector:
		if c.Skip != nil {
			what = append(what, "skipped_partition", c.Skip.Partition, "skipped_offset", c.Skip.Offset)
		}
		return changed.Kind + " changed", append(what, "paused", changed.Paused)
	case metadata.DeleteConnector:
		return changed.Kind + " deleted", what
	}
	return "", nil
}

// describeAccessChange omits credentials, hashes and the values of secrets.
func describeAccessChange(c metadata.Command, r metadata.Result) (message string, what []any) {
	switch c := c.(type) {
	case metadata.PutUser:
		return "user set", []any{"user", c.Name, "created", r.Created}
	case metadata.DeleteUser:
		return "user deleted", []any{"user", c.Name}
	case metadata.AddToken:
		return "token created", []any{"token_id", c.ID, "owner", c.Principal, "lifetime_ms", c.LifetimeMS}
	case metadata.SeedAdminToken:
		return "admin token replaced", []any{"token_id", c.ID}
	case metadata.RevokeToken:
		return "token revoked", []any{"token_id", c.ID, "owner", r.Token.Principal}
	case metadata.AddACLs:
		return "ACLs added", []any{"acls", c.ACLs}
	case metadata.DeleteACLs:
		return "ACLs deleted", []any{"acls", r.DeletedACLs()}
	case metadata.SetQuota:
		return "quota set", []any{"quota", c.Quota}
	case metadata.DeleteQuota:
		return "quota deleted", []any{"owner", c.Principal}
	case metadata.PutSecret:
		if c.SameValue {
			return "secret encrypted", []any{"secret", c.Name, "key_id", c.KeyID}
		}
		return "secret set", []any{"secret", c.Name, "created", r.Created}
	case metadata.DeleteSecret:
		return "secret deleted", []any{"secret", c.Name}
	}
	return "", nil
}

func versionName(module string, version int) string { return fmt.Sprintf("%s@%d", module, version) }

func stageNames(stages []metadata.Stage) []string {
	return shape.Convert(stages, func(s metadata.Stage) string { return versionName(s.Module, s.Version) })
}
