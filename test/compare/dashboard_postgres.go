package main

// The client of PostgreSQL's protocol, for the gateway and for QuestDB.

import (
	"context"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"nyala/test/internal/rig"
)

// postgresClient is a connection that stays open.
type postgresClient struct{ conn *pgconn.PgConn }

// connect waits for a server that is starting.
func (c *postgresClient) connect(ctx context.Context, w rig.Wait, url string) error {
	return w.Until(ctx, func(ctx context.Context) (err error) {
		c.conn, err = pgconn.Connect(ctx, url)
		return err
	})
}

// query uses the simple protocol, so a statement is one round trip.
func (c *postgresClient) query(ctx context.Context, sql string) (string, error) {
	var lines strings.Builder
	results := c.conn.Exec(ctx, sql)
	for results.NextResult() {
		rows := results.ResultReader()
		for rows.NextRow() {
			for i, cell := range rows.Values() {
				if i > 0 {
					lines.WriteByte('\t')
				}
				lines.Write(cell)
			}
			lines.WriteByte('\n')
		}
		_, _ = rows.Close() // results.Close returns its error
	}
	return lines.String(), results.Close()
}

func (c *postgresClient) disconnect() {
	if c.conn != nil {
		_ = c.conn.Close(context.Background()) // the server is about to stop
	}
}
