package httpapi

import "slices"

// routes is every call that the server answers. openapi.json lists the same ones.
func routes() []*route {
	const (
		get, post, put, patch, del = "GET", "POST", "PUT", "PATCH", "DELETE"

		topic      = "/v1/topics/{topic}"
		module     = "/v1/modules/{module}"
		view       = "/v1/views/{view}"
		derivation = "/v1/derivations/{derivation}"
		broker     = "/v1/brokers/{broker}"
	)
	return slices.Concat(groupRoutes(), queueRoutes(), transactionRoutes(), securityRoutes(), registryRoutes(), backupRoutes(), deadLetterRoutes(), []*route{
		{method: post, pattern: topic + "/records", handle: (*call).produce, produces: true, query: true},
		{method: get, pattern: topic + "/records", handle: (*call).topicRecords, waits: true},
		{method: get, pattern: topic + "/partitions/{partition}/records", handle: (*call).fetchRecords, waits: true},
		{method: del, pattern: topic + "/partitions/{partition}/records", handle: (*call).deleteRecords, query: true},
		{method: post, pattern: "/v1/fetch", handle: (*call).fetchMany, waits: true},
		{method: post, pattern: "/v1/decode", handle: withOptional(decodeValues), waits: true},
		{method: post, pattern: "/v1/producers", handle: (*call).newProducer},

		{method: post, pattern: "/v1/topics", handle: (*call).createTopic},
		{method: get, pattern: "/v1/topics", handle: (*call).listTopics},
		{method: get, pattern: topic, handle: (*call).getTopic},
		{method: patch, pattern: topic, handle: (*call).alterTopic},
		{method: del, pattern: topic, handle: (*call).deleteTopic},

		{method: get, pattern: "/v1/modules", handle: (*call).listModules},
		{method: put, pattern: module, handle: (*call).putModule},
		{method: get, pattern: module, handle: (*call).getModule},
		{method: del, pattern: module, handle: (*call).deleteModule, query: true},
		{method: get, pattern: module + "/versions", handle: (*call).moduleVersions},
		{method: get, pattern: module + "/logs", handle: (*call).moduleLogs, waits: true},
		{method: post, pattern: module + "/dry-run", handle: (*call).dryRun, query: true, runsModule: true},
		{method: get, pattern: "/v1/plugins", handle: listPlugins},
		{method: get, pattern: "/v1/plugins/{plugin}", handle: getPlugin},

		{method: put, pattern: topic + "/pipeline", handle: (*call).putPipeline},
		{method: get, pattern: topic + "/pipeline", handle: (*call).getPipeline},
		{method: del, pattern: topic + "/pipeline", handle: (*call).deletePipeline},
		{method: post, pattern: topic + "/pipeline/rollback", handle: (*call).rollbackPipeline, query: true},
		{method: post, pattern: topic + "/pipeline/promote", handle: (*call).promotePipeline},
		{method: get, pattern: "/v1/views", handle: (*call).listViews},
		{method: put, pattern: view, handle: (*call).putView},
		{method: get, pattern: view, handle: (*call).getView},
		{method: del, pattern: view, handle: (*call).deleteView},
		{method: get, pattern: "/v1/derivations", handle: (*call).listDerivations},
		{method: put, pattern: derivation, handle: (*call).putDerivation},
		{method: get, pattern: derivation, handle: (*call).getDerivation},
		{method: patch, pattern: derivation, handle: (*call).alterDerivation},
		{method: del, pattern: derivation, handle: (*call).deleteDerivation},
		{method: get, pattern: derivation + "/state", handle: withOptional(readState), query: true},

		{method: get, pattern: "/v1/cluster", handle: (*call).cluster},
		{method: post, pattern: "/v1/cluster/rebalance", handle: (*call).rebalance},
		{method: post, pattern: "/v1/cluster/repair", handle: (*call).repair},
		{method: get, pattern: "/v1/brokers", handle: (*call).brokers},
		{method: post, pattern: "/v1/brokers", handle: (*call).admitBroker},
		{method: patch, pattern: broker, handle: (*call).alterBroker},
		{method: del, pattern: broker, handle: (*call).removeBroker},
		{method: get, pattern: "/healthz", handle: (*call).health, always: true, public: true},
		{method: get, pattern: "/readyz", handle: (*call).ready, always: true, public: true},
		{method: get, pattern: "/metrics", handle: (*call).metrics, always: true},
		{method: get, pattern: "/openapi.json", handle: (*call).openAPI, always: true, public: true},
	})
}

func groupRoutes() []*route {
	const group = "/v1/groups/{group}"
	return []*route{
		{method: "POST", pattern: group + "/join", handle: (*call).joinGroup},
		{method: "POST", pattern: group + "/fetch", handle: (*call).fetchGroup, waits: true},
		{method: "POST", pattern: group + "/commit", handle: (*call).commitGroup},
		{method: "POST", pattern: group + "/leave", handle: (*call).leaveGroup},
		{method: "POST", pattern: group + "/reset", handle: (*call).resetGroup},
		{method: "GET", pattern: "/v1/groups", handle: (*call).listGroups},
		{method: "GET", pattern: group, handle: (*call).getGroup},
		{method: "DELETE", pattern: group, handle: (*call).deleteGroup},
	}
}
