package routes

// What each route at the http address takes and returns.

import (
	"time"

	"nyala/connector/api"
	"nyala/connector/arrowio"
	"nyala/connector/export"
	"nyala/connector/internal/http/connect"
	"nyala/connector/internal/http/openapi"
)

type (
	list    = []openapi.Parameter
	content = openapi.Content
	object  = map[string]any
)

func optional(name string, kind any, description string) openapi.Parameter {
	return openapi.Parameter{Name: name, Type: kind, Description: description}
}

func orEmpty(name string, kind any, description string) openapi.Parameter {
	return openapi.Parameter{Name: name, Type: kind, Description: description, MayBeEmpty: true}
}

func required(name string, kind any, description string) openapi.Parameter {
	return openapi.Parameter{Name: name, Type: kind, Description: description, Required: true}
}

const (
	ndjson        = "application/x-ndjson"
	count    uint = 0
	duration      = openapi.Duration("")
	oneSink       = connect.Path + "/connectors/{connector}"
)

var (
	html, text, empty = content{"text/html": nil}, content{"text/plain": nil}, struct{}{}

	at    = orEmpty("at", "", "Read as of this time: RFC 3339, microseconds since 1970, or such as `5m ago`. The default is now.")
	after = orEmpty("after", "", "Wait until this Nyala-Timestamp, or the record at topic:partition:offset, is readable. "+
		"The topic is a name or an id.")
	timeout = orEmpty("timeout", duration, "How long `after` waits before the request fails with 504. The default is 10s.")
	tagged  = optional("schema", "", "The `tag` of the schema that the client has. If that is outdated, the error is `schema_changed`.")
	dryRun  = optional("dry_run", false, "Change nothing.")
	lost    = optional("lost", "", "The lost nodes, separated by commas. A plan's default is the unreachable nodes.")

	readAt     = required(api.TimestampHeader, int64(0), "The read's timestamp, in microseconds since 1970.")
	readSchema = required(api.SchemaHeader, count, "The version of the table's schema that the read has used.")
)

// operations describes the rows of the route table, by pattern. Query is also what withParameters accepts.
var operations = map[string]openapi.Operation{
	"GET /health": {ID: "getHealth", Summary: "Liveness probe: 200 as soon as the process listens", Out: text},
	"GET /ready": {ID: "getReady", Summary: "Readiness probe: 503 until the node participates in the cluster", Out: text,
		Details: "It is also 503 without a quorum of the catalog. Later tables and failing connectors do not affect it."},
	"GET /openapi.json": {ID: "getOpenAPI", Summary: "The OpenAPI document of this API", Out: object{}},
	"GET /metrics":      {ID: "getMetrics", Summary: "Metrics for Prometheus", Out: text, Lenient: true},
	"GET /{$}": {ID: "getConsole", Summary: "The console", Out: html, Status: []int{200, 303, 403}, Lenient: true,
		Details: "The token needs `monitor`, or the right to read a table. Without JavaScript, the page is a summary."},
	"GET /console/{file...}": {ID: "getConsoleFile", Summary: "A script or style of the console", Status: []int{200, 304},
		Out: content{"text/javascript": nil, "text/css": nil, "image/svg+xml": nil, "text/plain": nil}},
	"GET /login": {ID: "getLogin", Summary: "The login form for browsers", Out: html, Status: []int{200, 303}},
	"POST /login": {ID: "logIn", Summary: "Check a token, and set the cookie", Out: html, Status: []int{303, 401},
		In: content{"application/x-www-form-urlencoded": struct {
			Token string `json:"token"`
		}{}}},
	"POST /logout":      {ID: "logOut", Summary: "Delete the cookie", Status: []int{303}},
	"GET /debug/config": {ID: "getConfig", Summary: "This node's configuration as YAML, without secrets", Out: text},
	"GET /debug/pprof/{$}": {ID: "listProfiles", Summary: "The names of this node's profiles", Out: []string{},
		Query: list{optional("debug", count, "Has no effect on the list.")}},
	"GET /debug/pprof/{name}": {ID: "getProfile", Summary: "A profile for go tool pprof", Query: list{
		optional("seconds", count, "Only for `profile`: how long to record the CPU. The default is 30, and the maximum 300."),
		optional("debug", count, "1 or 2 for text."), optional("gc", count, "1 collects garbage first."),
	}, Out: content{"application/octet-stream": nil, "text/plain": nil},
		Details: "A node records one CPU profile at a time. There is no `cmdline` or `trace`."},

	"GET /api/v1/status":   {ID: "getStatus", Summary: "The health of the cluster, with reasons", Out: api.Status{}, Lenient: true},
	"GET /api/v1/overview": {ID: "getOverview", Summary: "The status without tablets, and the client's rights", Out: api.Overview{}},
	"GET /api/v1/session":  {ID: "getSession", Summary: "The client's name, and the tables that it may read", Out: api.Session{}},
	"GET /api/v1/events":   {ID: "getEvents", Summary: "Recent events, newest first", Out: api.Events{}},
	"GET /api/v1/history": {ID: "getHistory", Summary: "The samples of the last hour", Out: api.History{},
		Query: list{orEmpty("since", count, "Only later samples, in seconds since 1970.")}},
	"GET /api/v1/offsets": {ID: "listOffsets", Summary: "The progress of each Kafka partition", Out: []api.Offset{}, Lenient: true},

	"GET /api/v1/nodes": {ID: "listNodes", Summary: "The nodes and their load", Out: []api.Node{}, Lenient: true},
	"POST /api/v1/nodes/{node}/add": {ID: "addNode", Summary: "Add a node, or move one that is down", Out: api.Node{},
		Query: list{
			required("peer", "", "Its address for other nodes, as host:port."),
			required("http", "", "Its address for clients, as host:port."),
			optional("rack", "", "Its rack or zone."),
		},
		Details: "It fails with `node_exists` if the id or the peer address is in use. The node joins when it is started."},
	"POST /api/v1/nodes/{node}/drain": {ID: "drainNode", Summary: "Take a node out of service", Out: api.Node{},
		Details: "It fails with `too_few_nodes` if the other nodes could not continue without it."},
	"POST /api/v1/nodes/{node}/undrain": {ID: "undrainNode", Summary: "Return a node to service", Out: api.Node{}},
	"DELETE /api/v1/nodes/{node}": {ID: "removeNode", Summary: "Permanently remove a drained node", Out: api.RemovedNode{},
		Details: "It fails with `node_in_use` until other nodes have taken over its replicas."},
	"POST /api/v1/nodes/{node}/replace": {ID: "replaceNode", Summary: "Move everything on a node to another", Out: api.Node{},
		Query: list{required("by", "", "The other node.")}},

	"GET /api/v1/tables":         {ID: "listTables", Summary: "The client's tables", Out: []api.Table{}, Lenient: true},
	"GET /api/v1/tables/{table}": {ID: "getTable", Summary: "A table's schema", Out: api.TableDetail{}, Lenient: true},
	"DELETE /api/v1/tables/{table}": {ID: "dropTable", Summary: "Drop a table and its connectors", Out: api.DroppedTable{},
		Details: "They are also removed from the definition."},
	"DELETE /api/v1/tables/{table}/rebuild": {ID: "cancelRebuild", Summary: "Cancel a table's rebuild", Out: empty},
	"GET /api/v1/tables/{table}/rows": {ID: "scanRows", Summary: "Read rows, their number, or groups", Query: list{
		orEmpty("columns", []string{}, "Column names or paths, separated by commas. The default is all columns."),
		optional("where", []string{}, "A filter, such as `tenant = 7`. Rows must match all filters."),
		at, orEmpty("since", "", "Only the rows that were written after this time."),
		optional("limit", count, "The maximum number of rows. 0 means all."),
		orEmpty("order", openapi.Enum{"key", "key_desc"}, "Sort by primary key."),
		optional("cursor", "", "`start` for the first page of `limit` rows in `order`, then the last response's Nyala-Cursor."),
		orEmpty("tablet", count, "Only the rows of this tablet."), optional("count", false, "Return only the number of rows, as text."),
		orEmpty("group_by", []string{}, "Return groups, such as `bucket(event_time,1m),country`."),
		orEmpty("aggregate", []string{}, "The values of each group, such as `count,sum(x)`."),
		orEmpty("time_zone", "", "The zone of the buckets in `group_by`. The default is UTC."),
		{Name: "format", Type: openapi.Enum{"ndjson", "json", "csv", "csv-safe", "csv-raw", "parquet", "arrow"},
			Unlisted: []string{"jsonl", "jsonlines", "batches"}, MayBeEmpty: true, Description: "The default is ndjson."},
		after, timeout,
	}, Out: content{ndjson: []object{}, "application/json": []object{}, "text/csv": nil, "text/plain": nil, arrowio.ContentType: nil,
		"application/vnd.apache.parquet": nil,
	}, Headers: list{readAt, readSchema, optional(api.CursorHeader, "", "The `cursor` of the next page, unless this is the last.")}},
	"POST /api/v1/tables/{table}/get": {ID: "getRows", Summary: "Read up to 10,000 rows by primary key",
		Query: list{at, after, timeout, tagged}, In: api.GetRequest{}, Out: api.GetResponse{}, Headers: list{readAt, readSchema}},
	"POST /api/v1/tables/{table}/scan": {ID: "scanMessages", Summary: "Read rows in messages, with a proof of completeness",
		In: api.ScanRequest{}, Out: content{ndjson: []api.ScanMessage{}, "application/octet-stream": nil},
		Details: "The body has the parameters of a scan, as in `{\"where\": [\"id > 7\"], \"limit\": 10}`. " +
			"The response is complete only if its last line has `end`."},
	"GET /api/v1/tables/{table}/schema": {ID: "getSchema", Summary: "A table's current columns, and their tag", Out: api.TableSchema{}},
	"POST /api/v1/tables/{table}/rows": {ID: "writeRows", Summary: "Write rows", Query: list{
		orEmpty("op", openapi.Enum{"upsert", "insert", "update", "delete", "merge"}, "The default is upsert."),
		optional("source", "", "A name for the writer. With `sequence`, it makes the request idempotent."),
		optional("sequence", count, "Higher for each new request of the source."), dryRun,
		optional("contiguous", false, "Reject a gap: `sequence` may be at most the last one plus its number of rows, and at first 0."),
		orEmpty("timestamp_unit", openapi.Enum{"s", "ms", "us", "ns"}, "Of timestamps that are numbers. The default is ms."),
		orEmpty("time_zone", "", "Of timestamps without a zone."), optional("ignore_unknown", false, "Skip fields without a column."),
		orEmpty("null", "", "The text that means null in CSV."), tagged,
		optional("if", "", "A condition on the stored row, for a request with one row. If it does not hold, the status is 412."),
		optional("returning", false, "Respond with the rows that result from a merge or an update."),
		optional("nonce", "", "Any text. A retry must have the same, so equal rows of two writers with one source are not a retry."),
		optional("keep_nulls", false, "In JSON, null stays null in a nullable column, instead of taking its default."),
	}, In: content{"application/json": []object{}, ndjson: nil, "text/csv": nil, arrowio.ContentType: nil}, Out: api.Written{},
		Headers: list{optional(api.TimestampHeader, int64(0), "Reads at or after this timestamp see the rows."),
			optional(api.RepeatedHeader, false, "Whether an earlier request has written them.")}},
	"GET /api/v1/tables/{table}/sources/{source...}": {ID: "getSource", Summary: "The recent writes of a source", Out: api.WriteSource{},
		Lenient: true},
	"DELETE /api/v1/tables/{table}/sources/{source...}": {ID: "deleteSource", Summary: "Delete a source, but not its rows",
		Out: api.WriteSource{}},
	"POST /api/v1/tables/{table}/delete": {ID: "deleteRows", Summary: "Delete or purge the rows that match a filter",
		In: api.DeleteRequest{}, Out: content{ndjson: []api.Deletion{}},
		Details: "The table may be nyala.dead_letters. There is one line per second, and the last has `done` or `error`. " +
			"Only `complete` means success."},
	"GET /api/v1/tables/{table}/snapshot": {ID: "getSnapshot", Summary: "What an export needs of a table", Out: export.Snapshot{},
		Query: list{at}},
	"GET /api/v1/tables/{table}/verify": {ID: "verifyTable", Summary: "Compare a table with its topics", Headers: list{readAt},
		Query: list{optional("limit", count, "The maximum number of differences."), optional("values", false, "Include their values."),
			orEmpty("since", "", "Compare only the records and rows since this time, or of this last period, such as 1h."),
			optional("strict", false, "Also count and list the differences that direct writes may explain.")},
		Out:     content{ndjson: []api.VerifyEvent{}},
		Details: "There is one line per step and per difference, and the last is the result."},
	"POST /api/v1/tables/{table}/release-archive": {ID: "releaseArchive", Summary: "Stop relying on an archive", Out: empty,
		Query: list{required("location", "", "The archive.")}},

	"GET /api/v1/tablets": {ID: "listTablets", Summary: "The state and size of the tablets", Out: []api.TabletSummary{},
		Query: list{optional("table", "", "Only those of this table.")}},
	"GET /api/v1/tablets/{tablet}": {ID: "getTablet", Summary: "A tablet and its replicas", Out: api.Tablet{}, Lenient: true},
	"POST /api/v1/tablets/{tablet}/flush": {ID: "flushTablet", Summary: "Flush a tablet's rows to a file", Out: api.TabletWork{},
		Details: "It responds when that is done."},
	"POST /api/v1/tablets/{tablet}/compact": {ID: "compactTablet", Summary: "Compact a tablet's small files", Out: api.TabletWork{},
		Details: "It removes deleted rows, and responds when that is done, or with `no_room`."},

	"GET /api/v1/connectors": {ID: "listConnectors", Summary: "The connectors and their lag", Out: []api.Connector{}, Lenient: true},
	"DELETE /api/v1/connectors/{connector}": {ID: "removeConnector", Summary: "Remove a connector, and keep its checkpoints",
		Query: list{dryRun}, Out: api.Plan{}},
	"POST /api/v1/connectors/{connector}/restart": {ID: "restartConnector", Summary: "Restart a connector", Status: []int{202},
		Details: "It responds before the nodes restart it, which retries its stopped partitions."},
	"GET /api/v1/connectors/{connector}/offsets": {ID: "getCheckpoints", Summary: "A connector's checkpoints", Out: api.Checkpoints{}},
	"POST /api/v1/connectors/{connector}/pause": {ID: "pauseConnector", Summary: "Start to pause a connector", Out: api.Checkpoints{},
		Details: "It does not wait: the connector's offsets show when the pause is complete."},
	"POST /api/v1/connectors/{connector}/resume": {ID: "resumeConnector", Summary: "Resume a connector", Out: api.Checkpoints{}},
	"POST /api/v1/connectors/{connector}/acknowledge": {ID: "acknowledgeSourceChanges", Out: api.Acknowledged{},
		Summary: "Take the changes of a connector's source table out of the status"},
	"POST /api/v1/connectors/{connector}/seek": {ID: "seekConnector", Summary: "Move the checkpoints of a paused connector",
		In: api.SeekRequest{}, Out: api.SeekPlan{},
		Details: "An example of the body is `{\"to\": \"-24h\", \"dry_run\": true}`. " +
			"With `\"to\": \"mirror\"`, `map` may give the name of each topic's copy."},
	"GET /api/v1/trace": {ID: "traceRecord", Summary: "What became of a Kafka record", Out: []api.Trace{},
		Query: list{required("record", "", "topic:partition:offset")}},
	"POST /api/v1/dead-letters/replay": {ID: "replayDeadLetters", Summary: "Reprocess dead letters", Query: list{
		optional("connector", "", "Only those of this connector."), optional("topic", "", "Only those of this topic."),
		optional("partition", count, "Only those of this partition."), optional("from", count, "The first offset."),
		optional("to", count, "The offset after the last."), optional("limit", count, "The maximum number of them."), dryRun,
		optional("keep_deleted", false, "Leave out those that could bring a deleted row back."),
	}, Out: content{ndjson: []api.Replay{}},
		Details: "There is one line per step, and the last has `done` or `error`."},

	"GET /api/v1/definition": {ID: "getDefinition", Summary: "The definition as YAML", Out: api.Definition{},
		Query: list{optional("revision", count, "The default is the newest.")}},
	"POST /api/v1/definition": {ID: "applyDefinition", Summary: "Apply a definition", In: api.ApplyRequest{}, Out: api.Plan{},
		Details: "An example of the body is `{\"text\": \"tables: ...\", \"add\": true, \"if_revision\": 7}`. " +
			"It responds once the revision is stored, which is before it is active."},
	"GET /api/v1/definition/revisions": {ID: "listRevisions", Summary: "The history of the definition", Out: []api.Revision{}},
	"GET /api/v1/definition/progress": {ID: "getProgress", Summary: "Whether the definition is active", Out: api.RevisionProgress{},
		Details: "It also says what the newest revision waits for, and has the progress or error of a rebuild."},

	"POST /api/v1/exports": {ID: "runExports", Summary: "Run the configured exports now", Out: []api.Export{},
		Query:   list{optional("table", "", "Only those of this table.")},
		Details: "It responds when they are done."},
	"GET /api/v1/jobs": {ID: "listJobs", Summary: "The jobs of all nodes", Out: []api.Job{}},
	"POST /api/v1/jobs/cancel": {ID: "cancelJob", Summary: "Cancel a job", Out: empty,
		Query: list{required("job", "", "The job's id.")}},
	"POST /api/v1/backups": {ID: "createBackup", Summary: "Take a backup", Out: content{ndjson: []api.BackupEvent{}},
		Query: list{optional("to", "", "A directory, or s3://BUCKET/PREFIX. The default is that of the only scheduled backup.")}},
	"POST /api/v1/restore": {ID: "beginRestore", Summary: "Verify a backup, and begin to restore it", In: api.RestoreRequest{},
		Out: content{ndjson: []api.BackupEvent{}}},
	"GET /api/v1/restore":    {ID: "getRestore", Summary: "The running restore", Out: api.RestoreProgress{}, Lenient: true},
	"DELETE /api/v1/restore": {ID: "cancelRestore", Summary: "Cancel the running restore", Out: empty, Lenient: true},
	"GET /api/v1/recovery":   {ID: "planRecovery", Summary: "What a recovery would lose", Query: list{lost}, Out: api.Recovery{}},
	recoverRoute:             {ID: "recover", Summary: "Recover from permanent quorum loss", Query: list{lost}, Out: api.Recovery{}},
	"GET /api/v1/clock": {ID: "getClock", Summary: "The cluster's time", Out: api.Clock{},
		Query:   list{orEmpty("at", "", "Also return the timestamp of this time, such as `5m ago`.")},
		Details: "It also lists the ranges that confirming this time would drop."},
	"POST /api/v1/clock/confirm": {ID: "confirmClock", Summary: "Confirm the cluster's time", Out: api.Clock{},
		Query: list{required("time", time.Time{}, "The true time, which must be within an hour of the cluster's.")}},
	"DELETE /api/v1/tokens/{name}": {ID: "revokeToken", Summary: "Revoke a token on all nodes", Out: api.TokenChange{},
		Query: list{optional("sha256", "", "The hash of a secret that this node's file lacks.")}},
	"POST /api/v1/tokens/{name}/rotate": {ID: "rotateToken", Summary: "Replace a token's secret", Out: api.TokenChange{},
		Query: list{required("sha256", "", "The new secret's hash."),
			optional("overlap", duration, "How long the old secret still works, such as 1h. By default, it ends at once.")}},

	"GET /connect": {ID: "connectGetServer", Summary: "The versions of Nyala and of Kafka Connect's API", Out: object{}},
	"GET /connect/connectors": {ID: "connectList", Summary: "The connectors' names, or an object with their details",
		Query: list{orEmpty("expand", []string{}, "status or info.")}, Out: new(any)},
	"POST /connect/connectors": {ID: "connectCreate", Summary: "Create a connector", In: connect.Creation{}, Out: connect.Info{},
		Status: []int{201}},
	"GET " + oneSink:             {ID: "connectGet", Summary: "A connector's configuration and tasks", Out: connect.Info{}},
	"DELETE " + oneSink:          {ID: "connectDelete", Summary: "Remove a connector", Status: []int{204}},
	"GET " + oneSink + "/config": {ID: "connectGetConfig", Summary: "A connector's configuration", Out: map[string]string{}},
	"PUT " + oneSink + "/config": {ID: "connectPutConfig", Summary: "Create or replace a connector", In: object{}, Out: connect.Info{},
		Status: []int{200, 201}},
	"PATCH " + oneSink + "/config":              {ID: "connectPatchConfig", Summary: "Change some keys", In: object{}, Out: connect.Info{}},
	"GET " + oneSink + "/status":                {ID: "connectGetStatus", Summary: "A connector's state", Out: connect.Status{}},
	"GET " + oneSink + "/tasks":                 {ID: "connectListTasks", Summary: "A connector's tasks, one per node", Out: []object{}},
	"GET " + oneSink + "/tasks/{task}/status":   {ID: "connectGetTask", Summary: "A task's state", Out: connect.State{}},
	"POST " + oneSink + "/tasks/{task}/restart": {ID: "connectRestartTask", Summary: "Restart all tasks", Status: []int{204}},
	"POST " + oneSink + "/restart": {ID: "connectRestart", Summary: "Restart a connector", Out: connect.Status{}, Status: []int{202, 204},
		Query: list{optional("includeTasks", false, "Return the status."), optional("onlyFailed", false, "Only if a task has failed.")}},
	"PUT " + oneSink + "/pause":        {ID: "connectPause", Summary: "Pause a connector", Status: []int{202}},
	"PUT " + oneSink + "/resume":       {ID: "connectResume", Summary: "Resume a connector", Status: []int{202}},
	"PUT " + oneSink + "/stop":         {ID: "connectStop", Summary: "Stop a connector", Status: []int{204}},
	"GET " + oneSink + "/topics":       {ID: "connectGetTopics", Summary: "A connector's topics", Out: map[string]map[string][]string{}},
	"PUT " + oneSink + "/topics/reset": {ID: "connectResetTopics", Summary: "Has no effect: no past topics are kept", Status: []int{202}},
	"GET " + oneSink + "/offsets":      {ID: "connectGetOffsets", Summary: "The next offset to read in each partition", Out: object{}},
	"PATCH " + oneSink + "/offsets":    {ID: "connectAlterOffsets", Summary: "Move a stopped connector", In: object{}, Out: object{}},
	"DELETE " + oneSink + "/offsets":   {ID: "connectResetOffsets", Summary: "Move a stopped connector to start_from", Out: object{}},

	"GET /connect/connector-plugins":                 {ID: "connectListPlugins", Summary: "The one plugin", Out: []object{}},
	"GET /connect/connector-plugins/{plugin}/config": {ID: "connectListKeys", Summary: "The plugin's keys", Out: []object{}},
	"PUT /connect/connector-plugins/{plugin}/config/validate": {ID: "connectValidate", Summary: "The errors of a configuration, by key",
		In: object{}, Out: object{}},
}
