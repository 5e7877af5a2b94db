package main

// QuestDB as a system of the dashboard.

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
)

const (
	// questDBTable has the device as a symbol, with which LATEST ON stops once it has seen each device.
	questDBTable = `create table %s (ts timestamp, id uuid, user_id long, name symbol, url varchar, value double, device symbol capacity 2048)
  timestamp(ts) partition by day wal dedup upsert keys(ts, id)`
	questDBLoad = `insert into %s select ts, cast(id as uuid), user_id, name, url, value, cast(device as symbol) from read_parquet('%s')`
)

// contender can load the files below imports. It has more warm-ups than the other systems, because
// the JVM compiles only code that has run often.
func (q questDB) contender(imports string) contender {
	return contender{name: "QuestDB", folder: "questdb", isPeer: true, sql: questDBSQL, approximates: true, warmUps: 20,
		start: func(ctx context.Context, dir string) (database, error) { return q.start(ctx, dir, imports) }}
}

func (q *runningQuestDB) load(ctx context.Context, table, file string) error {
	for _, statement := range []string{fmt.Sprintf(questDBTable, table), fmt.Sprintf(questDBLoad, table, file)} {
		if _, err := q.query(ctx, statement); err != nil {
			return err
		}
	}
	return q.awaitApplied(ctx, table)
}

// upsert uses the line protocol, whose times are nanoseconds.
func (q *runningQuestDB) upsert(ctx context.Context, table string, rows []event) error {
	var lines bytes.Buffer
	for _, e := range rows {
		fmt.Fprintf(&lines, "%s,name=%s,device=%d id=%q,user_id=%di,url=%q,value=%s %d\n",
			table, e.Name, e.Device, e.ID, e.UserID, e.URL, strconv.FormatFloat(e.Value, 'f', -1, 64), e.TS*1000)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+q.http+"/write", &lines)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	if response.StatusCode != http.StatusNoContent {
		reason, _ := io.ReadAll(response.Body) // the status is reported in any case
		return fmt.Errorf("POST /write: %s: %s", response.Status, reason)
	}
	return q.awaitApplied(ctx, table)
}

// awaitApplied waits until queries see the acknowledged rows, which are at first only in a log.
func (q *runningQuestDB) awaitApplied(ctx context.Context, table string) error {
	_, err := q.query(ctx, "select wait_wal_table('"+table+"')")
	return err
}

func (q *runningQuestDB) version(context.Context) (string, error) { return questDBVersion, nil }
