package main

// The queries of the dashboard, in each system's SQL.

import (
	"cmp"
	"strings"
	"time"
)

// panel is a query of the dashboard. Its ORDER BY leaves no ties, so that the results can be
// compared. fill replaces the words in braces.
type panel struct {
	name       string
	sql        string
	clickHouse string // "" means the same text as sql
	questDB    string // "" means the same text as sql

	needsDuckDB   bool // a node cannot answer it
	isApproximate bool // in QuestDB, which has no exact aggregate for it
}

// dialect returns a system's text of a panel.
type dialect func(panel) string

func nyalaSQL(p panel) string      { return p.sql }
func clickHouseSQL(p panel) string { return cmp.Or(p.clickHouse, p.sql) }
func questDBSQL(p panel) string    { return cmp.Or(p.questDB, p.sql) }

const rowColumns = "ts, id, user_id, name, url, value"

var panels = []panel{
	{name: "count by name", sql: "select name, count(*) from {table} group by 1 order by 1"},
	{name: "sum by hour",
		sql:     "select date_trunc('hour', ts), sum(value) from {table} group by 1 order by 1",
		questDB: "select ts, sum(value) from {table} sample by 1h"},
	{name: "count by day and name",
		sql:     "select cast(ts as date), name, count(*) from {table} group by 1, 2 order by 1, 2",
		questDB: "select ts, name, count() from {table} sample by 1d order by ts, name"},
	{name: "last day by 5 minutes",
		sql:        "select floor(extract(epoch from ts) / 300) * 300, count(*) from {table} where ts >= '{day}' group by 1 order by 1",
		clickHouse: "select toUnixTimestamp(toStartOfFiveMinutes(ts)), count() from {table} where ts >= '{day}' group by 1 order by 1",
		questDB:    "select cast(ts as long) / 1000000, n from (select ts, count() n from {table} where ts >= '{day}' sample by 5m)"},
	{name: "last hour by second",
		sql:     "select date_trunc('second', ts), sum(value) from {table} where ts >= '{hour}' group by 1 order by 1",
		questDB: "select ts, sum(value) from {table} where ts >= '{hour}' sample by 1s"},
	{name: "filtered average", sql: "select avg(value) from {table} where name = 'page_3' and user_id < 500000"},
	{name: "one user", sql: "select count(*) from {table} where user_id = 4711"},
	{name: "distinct users by name", needsDuckDB: true,
		sql:     "select name, count(distinct user_id) from {table} group by 1 order by 1",
		questDB: "select name, count_distinct(user_id) from {table} order by name"},
	{name: "top 10 URLs", sql: "select url, count(*) from {table} where name = 'page_3' group by 1 order by 2 desc, 1 limit 10"},
	{name: "newest 20 rows", sql: "select " + rowColumns + " from {table} order by ts desc limit 20"},
	{name: "latest of each device",
		sql:        "select device, max(ts), arg_max(value, ts) from {table} group by 1 order by 1",
		clickHouse: "select device, max(ts), argMax(value, ts) from {table} group by 1 order by 1",
		questDB:    "select cast(device as int) d, ts, value from {table} latest on ts partition by device order by d"},
	{name: "last 20 of one device",
		sql:     "select " + rowColumns + " from {table} where device = 42 order by ts desc limit 20",
		questDB: "select " + rowColumns + " from {table} where device = '42' order by ts desc limit 20"},
	{name: "row by key", sql: "select " + rowColumns + " from {table} where ts = '{ts}' and id = '{id}'"},
	{name: "count(*)", sql: "select count(*) from {table}"},
	{name: "max(ts)", sql: "select max(ts) from {table}"},
	{name: "p95 by hour", needsDuckDB: true, isApproximate: true,
		sql:        "select date_trunc('hour', ts), quantile_cont(value, 0.95) from {table} group by 1 order by 1",
		clickHouse: "select date_trunc('hour', ts), quantileExactInclusive(0.95)(value) from {table} group by 1 order by 1",
		questDB:    "select ts, approx_percentile(value, 0.95, 2) from {table} sample by 1h"},
}

// fill completes the text of a panel, with windows that end at now.
func (t eventTable) fill(sql string, now time.Time) string {
	sought := t.row(t.rows / 2)
	return strings.NewReplacer(
		"{table}", t.name,
		"{day}", now.Add(-24*time.Hour).Format(time.DateTime),
		"{hour}", now.Add(-time.Hour).Format(time.DateTime),
		"{ts}", time.UnixMicro(sought.TS).UTC().Format("2006-01-02 15:04:05.000000"),
		"{id}", sought.ID,
	).Replace(sql)
}
