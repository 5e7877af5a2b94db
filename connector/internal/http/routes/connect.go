package routes

// The routes of Kafka Connect's REST interface.

import (
	"net/http"
	"strings"

	"nyala/connector/catalog"
	"nyala/connector/internal/access"
	"nyala/connector/internal/http/connect"
)

// connectTable is the part of the route table below /connect. Each path may also end in a slash.
func (s *Routes) connectTable() (table []entry) {
	const one = "/connectors/{connector}"
	c, changes := s.Connect, func(next route) route { return atMost(appliesMax, "changes of connectors", next) }
	for _, e := range []entry{
		{users, access.Monitor, "GET ", c.ServeRoot},
		{users, access.Monitor, "GET /connectors", c.ServeList},
		{users, access.Admin, "POST /connectors", changes(c.ServeCreate)},
		{users, access.Monitor, "GET " + one, c.On(c.ServeInfo)},
		{users, access.Admin, "DELETE " + one, changes(c.On(c.ServeDelete))},
		{users, access.Monitor, "GET " + one + "/config", c.On(c.ServeConfig)},
		{users, access.Admin, "PUT " + one + "/config", changes(c.ServeChange)},
		{users, access.Admin, "PATCH " + one + "/config", changes(c.ServeChange)},
		{users, access.Monitor, "GET " + one + "/status", c.On(c.ServeStatus)},
		{users, access.Monitor, "GET " + one + "/tasks", c.On(c.ServeTasks)},
		{users, access.Monitor, "GET " + one + "/tasks/{task}/status", c.On(c.ServeTaskStatus)},
		{users, access.Admin, "POST " + one + "/tasks/{task}/restart", c.On(c.ServeRestartTask)},
		{users, access.Admin, "POST " + one + "/restart", c.On(c.ServeRestart)},
		{users, access.Admin, "PUT " + one + "/pause", c.ServeDesired(catalog.Paused)},
		{users, access.Admin, "PUT " + one + "/resume", c.ServeDesired(catalog.Running)},
		{users, access.Admin, "PUT " + one + "/stop", c.ServeDesired(catalog.Stopped)},
		{users, access.Monitor, "GET " + one + "/topics", c.On(c.ServeTopics)},
		{users, access.Admin, "PUT " + one + "/topics/reset", connect.ServeResetTopics},
		{users, access.Monitor, "GET " + one + "/offsets", c.On(c.ServeOffsets)},
		{users, access.Admin, "PATCH " + one + "/offsets", c.On(c.ServeAlterOffsets)},
		{users, access.Admin, "DELETE " + one + "/offsets", c.On(c.ServeResetOffsets)},
		{users, access.Monitor, "GET /connector-plugins", c.ServePlugins},
		{users, access.Monitor, "GET /connector-plugins/{plugin}/config", connect.ServeKeys},
		{users, access.Admin, "PUT /connector-plugins/{plugin}/config/validate", changes(c.ServeValidate)},
	} {
		e.pattern = strings.Replace(e.pattern, " ", " "+connect.Path, 1)
		table = append(table, e, entry{e.at, e.need, e.pattern + "/{$}", e.serve})
	}
	return table
}

func isConnect(r *http.Request) bool { return strings.HasPrefix(r.URL.Path+"/", connect.Path+"/") }
