package httpapi

import (
	_ "embed"
	"slices"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema/registry"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/admin"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/consumers"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/records"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/schemas"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/security"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/webhook"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// openAPI describes every call; a test holds it against the routes and against real answers.
//
//go:embed openapi.json
var openAPI []byte

const (
	get, post, put, patch, del = "GET", "POST", "PUT", "PATCH", "DELETE"

	topicPath     = "/v1/topics/{topic}"
	partitionPath = topicPath + "/partitions/{partition}"
)

// routes is every call that the server answers. openapi.json lists the same ones.
func routes(o Options, b *broker.Broker) []*wire.Route {
	renderer := records.NewRenderer(record.NewBudget(o.Admission.Unpack))
	return currentOnRequest(b, slices.Concat(
		recordRoutes(o, b, b, renderer), transactionRoutes(b), deadLetterRoutes(b), groupRoutes(b, renderer), queueRoutes(b),
		topicRoutes(b), moduleRoutes(o, b), transformRoutes(b), stateRoutes(b), clusterRoutes(o, b), backupRoutes(b),
		securityRoutes(b), schemaRoutes(b), rollbackRoutes(b), tableRoutes(b), connectorRoutes(b),
		webhookRoutes(o, b), lifecycleRoutes(b), discardRoutes(b), deploymentRoutes(b), problemRoutes(b),
	))
}

// headerMetadata has the value "current" in a request that must not be answered from outdated metadata.
const headerMetadata = "Wasmill-Metadata"

// currentOnRequest makes the routes that describe resources obey headerMetadata.
func currentOnRequest(b *broker.Broker, routes []*wire.Route) []*wire.Route {
	for _, rt := range routes {
		if rt.Method != get || rt.Waits || rt.Always {
			continue
		}
		handle := rt.Handle
		rt.Handle = func(c *wire.Call) (err error) {
			switch value := c.HTTP.Request.Header.Peek(headerMetadata); string(value) {
			case "":
			case "current":
				err = broker.Deployments{Broker: b}.CatchUp(c.Ctx)
			default:
				err = errcode.New(errcode.InvalidRequest, `the header %s is %.64q; set it to "current", or omit it`, headerMetadata, value)
			}
			if err != nil {
				return err
			}
			return handle(c)
		}
	}
	return routes
}

// uncached forbids caches to store the responses of routes.
func uncached(routes []*wire.Route) []*wire.Route {
	for _, rt := range routes {
		handle := rt.Handle
		rt.Handle = func(c *wire.Call) error {
			c.HTTP.Response.Header.Set(fasthttp.HeaderCacheControl, "no-store")
			return handle(c)
		}
	}
	return routes
}

// dataPath is the part of the broker that tests wrap.
type dataPath interface {
	records.Writer
	records.Source
}

func recordRoutes(o Options, b *broker.Broker, data dataPath, renderer records.Renderer) []*wire.Route {
	producer := records.Producer{Broker: b, Writer: data, Now: o.Now}
	reader := &records.Reader{Broker: data, Renderer: renderer, Logger: o.Logger}
	return []*wire.Route{
		{Method: post, Pattern: topicPath + "/records", Handle: producer.Produce, Produces: true, Query: true},
		{Method: get, Pattern: topicPath + "/records", Handle: reader.Topic, Waits: true, Query: true},
		{Method: get, Pattern: partitionPath + "/records", Handle: reader.Partition, Waits: true, Query: true},
		{Method: del, Pattern: partitionPath + "/records", Handle: records.Deleter{Broker: b}.Delete, Query: true},
		{Method: post, Pattern: "/v1/fetch", Handle: reader.Many, Waits: true},
		{Method: post, Pattern: "/v1/producers", Handle: producer.AllocateID},
	}
}

func transactionRoutes(b *broker.Broker) []*wire.Route {
	const id = "/v1/transactions/{id}"
	h := records.Transactions{Broker: b}
	return []*wire.Route{
		{Method: post, Pattern: id + "/init", Handle: h.Init},
		{Method: post, Pattern: id + "/commit", Handle: h.Commit},
		{Method: post, Pattern: id + "/abort", Handle: h.Abort},
		{Method: get, Pattern: "/v1/transactions", Handle: h.List},
		{Method: get, Pattern: id, Handle: h.Get},
	}
}

func deadLetterRoutes(b *broker.Broker) []*wire.Route {
	const letters = partitionPath + "/dead-letters"
	h := records.DeadLetters{Broker: b}
	return []*wire.Route{
		{Method: get, Pattern: letters, Handle: h.List, Waits: true, Query: true},
		{Method: post, Pattern: letters + "/replay", Handle: h.Replay, Produces: true},
	}
}

func groupRoutes(b *broker.Broker, renderer records.Renderer) []*wire.Route {
	const group = "/v1/groups/{group}"
	h := consumers.Groups{Broker: b, Renderer: renderer}
	return []*wire.Route{
		{Method: post, Pattern: group + "/join", Handle: h.Join},
		{Method: post, Pattern: group + "/fetch", Handle: h.Fetch, Waits: true},
		{Method: post, Pattern: group + "/commit", Handle: h.Commit},
		{Method: post, Pattern: group + "/leave", Handle: h.Leave},
		{Method: post, Pattern: group + "/reset", Handle: h.Reset},
		{Method: get, Pattern: "/v1/groups", Handle: h.List},
		{Method: get, Pattern: group, Handle: h.Get},
		{Method: del, Pattern: group, Handle: h.Delete},
	}
}

func queueRoutes(b *broker.Broker) []*wire.Route {
	const one = "/v1/queues/{queue}"
	h := consumers.Queues{Broker: b}
	return []*wire.Route{
		{Method: post, Pattern: one + "/receive", Handle: h.Receive, Waits: true},
		{Method: post, Pattern: one + "/ack", Handle: h.Settle(queuestate.Ack)},
		{Method: post, Pattern: one + "/nack", Handle: h.Settle(queuestate.Nack)},
		{Method: post, Pattern: one + "/release", Handle: h.Settle(queuestate.Undo)},
		{Method: post, Pattern: one + "/reject", Handle: h.Settle(queuestate.Reject)},
		{Method: post, Pattern: one + "/extend", Handle: h.Settle(queuestate.Extend)},
		{Method: get, Pattern: "/v1/queues", Handle: h.List},
		{Method: put, Pattern: one, Handle: h.Put},
		{Method: get, Pattern: one, Handle: h.Get},
		{Method: del, Pattern: one, Handle: h.Delete},
	}
}

func topicRoutes(b *broker.Broker) []*wire.Route {
	h := admin.Topics{Broker: b}
	return []*wire.Route{
		{Method: post, Pattern: "/v1/topics", Handle: h.Create},
		{Method: get, Pattern: "/v1/topics", Handle: h.List},
		{Method: get, Pattern: topicPath, Handle: h.Get},
		{Method: patch, Pattern: topicPath, Handle: h.Alter},
		{Method: del, Pattern: topicPath, Handle: h.Delete},
	}
}

func moduleRoutes(o Options, b *broker.Broker) []*wire.Route {
	const module = "/v1/modules/{module}"
	h := admin.Modules{Broker: b, Now: o.Now}
	return []*wire.Route{
		{Method: get, Pattern: "/v1/modules", Handle: h.List},
		{Method: put, Pattern: module, Handle: h.Put},
		{Method: get, Pattern: module, Handle: h.Get, Query: true},
		{Method: del, Pattern: module, Handle: h.Delete, Query: true},
		{Method: get, Pattern: module + "/versions", Handle: h.Versions},
		{Method: get, Pattern: module + "/logs", Handle: h.Logs, Waits: true, Query: true},
		{Method: post, Pattern: module + "/dry-run", Handle: h.DryRun, Query: true, RunsModule: true},
		{Method: get, Pattern: "/v1/plugins", Handle: h.ListPlugins},
		{Method: get, Pattern: "/v1/plugins/{plugin}", Handle: h.GetPlugin},
	}
}

func transformRoutes(b *broker.Broker) []*wire.Route {
	const pipeline, view, derivation = topicPath + "/pipeline", "/v1/views/{view}", "/v1/derivations/{derivation}"
	h := admin.Transforms{Broker: b}
	return []*wire.Route{
		{Method: put, Pattern: pipeline, Handle: h.PutPipeline, Query: true},
		{Method: get, Pattern: pipeline, Handle: h.GetPipeline},
		{Method: del, Pattern: pipeline, Handle: h.DeletePipeline, Query: true},
		{Method: post, Pattern: pipeline + "/rollback", Handle: h.RollbackPipeline, Query: true},
		{Method: post, Pattern: pipeline + "/promote", Handle: h.PromotePipeline, Query: true},
		{Method: get, Pattern: "/v1/views", Handle: h.ListViews},
		{Method: put, Pattern: view, Handle: h.PutView, Query: true},
		{Method: get, Pattern: view, Handle: h.GetView},
		{Method: del, Pattern: view, Handle: h.DeleteView},
		{Method: get, Pattern: "/v1/derivations", Handle: h.ListDerivations},
		{Method: put, Pattern: derivation, Handle: h.PutDerivation, Query: true},
		{Method: get, Pattern: derivation, Handle: h.GetDerivation},
		{Method: patch, Pattern: derivation, Handle: h.AlterDerivation},
		{Method: del, Pattern: derivation, Handle: h.DeleteDerivation},
		{Method: post, Pattern: derivation + "/rebuild", Handle: h.StartRebuild},
		{Method: del, Pattern: derivation + "/rebuild", Handle: h.CancelRebuild},
	}
}

func tableRoutes(b *broker.Broker) []*wire.Route {
	h := admin.Tables{Broker: b}
	return []*wire.Route{
		{Method: get, Pattern: "/v1/flow", Handle: admin.Flow{Broker: b}.Describe, Query: true},
		{Method: get, Pattern: "/v1/topics/{topic}/copies", Handle: admin.Flow{Broker: b}.Copies, Query: true},
		{Method: get, Pattern: "/v1/tables", Handle: h.List},
		{Method: get, Pattern: "/v1/tables/{topic}", Handle: h.Describe},
		{Method: get, Pattern: "/v1/tables/{topic}/row", Handle: records.Rows{Broker: b}.Get, Waits: true, Query: true},
	}
}

func connectorRoutes(b *broker.Broker) []*wire.Route {
	connectors := broker.Connectors{Broker: b}
	all := []*wire.Route{{Method: get, Pattern: "/v1/connectors", Handle: admin.Connectors{Broker: connectors}.List}}
	links := admin.Links{Broker: b}
	all = append(all, &wire.Route{Method: post, Pattern: "/v1/links/{link}/promote", Handle: links.Promote},
		&wire.Route{Method: post, Pattern: "/v1/links/{link}/save", Handle: links.Save})
	for _, kind := range []api.ConnectorKind{api.KindLink, api.KindSink, api.KindSource} {
		h, list := admin.Connectors{Broker: connectors, Kind: kind}, "/v1/"+string(kind)+"s"
		one := list + "/{" + string(kind) + "}"
		all = append(all, []*wire.Route{
			{Method: get, Pattern: list, Handle: h.List},
			{Method: put, Pattern: one, Handle: h.Put, Query: true},
			{Method: get, Pattern: one, Handle: h.Get},
			{Method: patch, Pattern: one, Handle: h.Alter},
			{Method: del, Pattern: one, Handle: h.Delete},
		}...)
	}
	return all
}

func webhookRoutes(o Options, b *broker.Broker) []*wire.Route {
	h := webhook.Receiver{Broker: b, Now: o.Now}
	return []*wire.Route{
		{Method: post, Pattern: api.WebhookPath + "{source}", Handle: h.Receive, Public: true, Signed: true, Query: true},
	}
}

func stateRoutes(b *broker.Broker) []*wire.Route {
	h, clock := admin.State{Broker: broker.StateOf(b)}, admin.StreamTime{Broker: broker.StateOf(b)}
	return []*wire.Route{
		{Method: get, Pattern: "/v1/derivations/{derivation}/state", Handle: h.Read, Query: true},
		{Method: post, Pattern: "/v1/stream-time/advance", Handle: clock.Advance, Query: true},
	}
}

func clusterRoutes(o Options, b *broker.Broker) []*wire.Route {
	const one = "/v1/brokers/{broker}"
	h := admin.Cluster{Broker: b}
	operations := admin.Operations{Broker: b, Security: enforcedSecurity(b), Exporter: o.Metrics, History: o.Activity, Document: openAPI}
	return []*wire.Route{
		{Method: get, Pattern: "/v1/cluster", Handle: h.Get},
		{Method: post, Pattern: "/v1/cluster/rebalance", Handle: h.Rebalance},
		{Method: post, Pattern: "/v1/cluster/repair", Handle: h.Repair},
		{Method: get, Pattern: "/v1/brokers", Handle: h.Brokers},
		{Method: post, Pattern: "/v1/brokers", Handle: h.AdmitBroker},
		{Method: patch, Pattern: one, Handle: h.AlterBroker},
		{Method: del, Pattern: one, Handle: h.RemoveBroker},
		{Method: get, Pattern: "/v1/activity", Handle: operations.Activity},
		{Method: get, Pattern: "/healthz", Handle: operations.Health, Always: true, Public: true},
		{Method: get, Pattern: "/readyz", Handle: operations.Ready, Always: true, Public: true},
		{Method: get, Pattern: "/metrics", Handle: operations.Metrics, Always: true},
		{Method: get, Pattern: "/openapi.json", Handle: operations.OpenAPI, Always: true, Public: true},
	}
}

func problemRoutes(b *broker.Broker) []*wire.Route {
	h := admin.Problems{Broker: b}
	return []*wire.Route{{Method: get, Pattern: "/v1/problems", Handle: h.List, Query: true}}
}

func backupRoutes(b *broker.Broker) []*wire.Route {
	h := admin.Backups{Broker: broker.NewBackups(b)}
	return uncached([]*wire.Route{
		{Method: post, Pattern: "/v1/backup/sessions", Handle: h.Begin},
		{Method: post, Pattern: "/v1/backup/sessions/{session}/renew", Handle: h.Renew},
		{Method: del, Pattern: "/v1/backup/sessions/{session}", Handle: h.End},
		{Method: post, Pattern: "/v1/backup/read", Handle: h.Read},
		{Method: get, Pattern: "/v1/backup/modules/{sha256}", Handle: h.Module},
		{Method: post, Pattern: "/v1/backup/completions", Handle: h.Complete},
		{Method: post, Pattern: "/v1/backup/restores", Handle: h.BeginRestore},
		{Method: post, Pattern: "/v1/backup/restores/{topic_id}/partitions/{partition}", Handle: h.Restore},
		{Method: post, Pattern: "/v1/backup/restores/{topic_id}/finish", Handle: h.FinishRestore},
	})
}

func discardRoutes(b *broker.Broker) []*wire.Route {
	h := admin.Discards{Broker: b}
	return []*wire.Route{
		{Method: post, Pattern: topicPath + "/pipeline/acknowledge", Handle: h.AcknowledgePipeline},
		{Method: post, Pattern: "/v1/views/{view}/acknowledge", Handle: h.AcknowledgeView},
		{Method: post, Pattern: "/v1/views/{view}/skips", Handle: h.SkipInView},
	}
}

func deploymentRoutes(b *broker.Broker) []*wire.Route {
	const one = "/v1/deployments/{deployment}"
	h := admin.Deployments{Broker: broker.Deployments{Broker: b}}
	return []*wire.Route{
		{Method: get, Pattern: "/v1/deployments/latest", Handle: h.State},
		{Method: post, Pattern: "/v1/deployments", Handle: h.Begin},
		{Method: post, Pattern: one + "/renew", Handle: h.Renew},
		{Method: post, Pattern: one + "/switch", Handle: h.Switch},
		{Method: post, Pattern: one + "/end", Handle: h.End},
	}
}

func lifecycleRoutes(b *broker.Broker) []*wire.Route {
	h := admin.Lifecycle{Broker: b}
	return []*wire.Route{
		{Method: post, Pattern: "/v1/cluster/finalize", Handle: h.Finalize},
		{Method: post, Pattern: "/v1/cluster/take-over", Handle: h.TakeOver, Query: true},
	}
}

func securityRoutes(b *broker.Broker) []*wire.Route {
	h := security.Handlers{Broker: b.Security()}
	return uncached([]*wire.Route{
		{Method: get, Pattern: "/v1/auth/whoami", Handle: h.WhoAmI},
		{Method: post, Pattern: "/v1/auth/check", Handle: h.Check},
		{Method: get, Pattern: "/v1/roles", Handle: h.ListRoles},
		{Method: get, Pattern: "/v1/users", Handle: h.ListUsers},
		{Method: put, Pattern: "/v1/users/{user}", Handle: h.PutUser},
		{Method: del, Pattern: "/v1/users/{user}", Handle: h.DeleteUser},
		{Method: get, Pattern: "/v1/tokens", Handle: h.ListTokens},
		{Method: post, Pattern: "/v1/tokens", Handle: h.CreateToken},
		{Method: del, Pattern: "/v1/tokens/{token}", Handle: h.RevokeToken},
		{Method: get, Pattern: "/v1/acls", Handle: h.ListACLs, Query: true},
		{Method: post, Pattern: "/v1/acls", Handle: h.AddACLs},
		{Method: post, Pattern: "/v1/acls/delete", Handle: h.DeleteACLs},
		{Method: get, Pattern: "/v1/quotas", Handle: h.ListQuotas},
		{Method: put, Pattern: "/v1/quotas/{principal}", Handle: h.PutQuota},
		{Method: del, Pattern: "/v1/quotas/{principal}", Handle: h.DeleteQuota},
		{Method: get, Pattern: "/v1/secrets", Handle: h.ListSecrets},
		{Method: put, Pattern: "/v1/secrets/{secret}", Handle: h.PutSecret},
		{Method: del, Pattern: "/v1/secrets/{secret}", Handle: h.DeleteSecret},
	})
}

func rollbackRoutes(b *broker.Broker) []*wire.Route {
	h := admin.Rollbacks{Broker: broker.NewTopicAdmin(b)}
	return []*wire.Route{{Method: get, Pattern: topicPath + "/pipeline/rollback", Handle: h.Target, Query: true}}
}

// schemaRoutes is Confluent's Schema Registry API, and the requests that decode and encode values.
func schemaRoutes(b *broker.Broker) []*wire.Route {
	const (
		subject = "/subjects/{subject}"
		version = subject + "/versions/{version}"
		id      = "/schemas/ids/{id}"
	)
	h := schemas.Registry{Broker: broker.NewSchemas(b)}
	all := []*wire.Route{
		{Method: post, Pattern: "/v1/decode", Handle: h.DecodeValues, Waits: true},
		{Method: post, Pattern: "/v1/encode", Handle: h.EncodeValue, Waits: true},
	}
	on := func(method, pattern string, op registry.Op, view schemas.View) {
		all = append(all, &wire.Route{
			Method: method, Pattern: pattern, Handle: h.Handler(op, view), Query: true, WriteError: schemas.WriteError,
		})
	}
	on(get, "/subjects", registry.ListSubjects, schemas.SubjectNames)
	on(post, subject, registry.Lookup, schemas.OneVersion)
	on(del, subject, registry.DeleteSubject, schemas.VersionNumbers)
	on(get, subject+"/versions", registry.ListVersions, schemas.VersionNumbers)
	on(post, subject+"/versions", registry.Register, schemas.OneVersion)
	on(get, version, registry.GetVersion, schemas.OneVersion)
	on(del, version, registry.DeleteVersion, schemas.VersionNumber)
	on(get, version+"/schema", registry.GetVersion, schemas.VersionText)
	on(get, version+"/referencedby", registry.ReferencedBy, schemas.SchemaIDs)
	on(get, "/schemas", registry.ListSchemas, schemas.AllVersions)
	on(get, "/schemas/types", registry.GetMode, schemas.SchemaTypes)
	on(get, id, registry.GetID, schemas.SchemaDefinition)
	on(get, id+"/schema", registry.GetID, schemas.SchemaText)
	on(get, id+"/subjects", registry.GetID, schemas.SubjectNames)
	on(get, id+"/versions", registry.GetID, schemas.SubjectVersions)
	on(post, "/compatibility"+subject+"/versions", registry.Test, schemas.Compatibility)
	on(post, "/compatibility"+version, registry.Test, schemas.Compatibility)
	for _, scope := range []string{"", "/{subject}"} {
		on(get, "/config"+scope, registry.GetLevel, schemas.SettingAs("compatibilityLevel"))
		on(put, "/config"+scope, registry.SetLevel, schemas.SettingAs("compatibility"))
		on(del, "/config"+scope, registry.DeleteLevel, schemas.SettingAs("compatibilityLevel"))
		on(get, "/mode"+scope, registry.GetMode, schemas.SettingAs("mode"))
		on(put, "/mode"+scope, registry.SetMode, schemas.SettingAs("mode"))
		on(del, "/mode"+scope, registry.DeleteMode, schemas.SettingAs("mode"))
	}
	return all
}
