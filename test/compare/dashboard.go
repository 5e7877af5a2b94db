package main

// The order of the dashboard's measurements.

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"nyala/test/foreign"
)

// dashboard has what the parts dashboard and dashboard-ingest share.
type dashboard struct {
	options
	data    *dataFolder
	python  string // has chDB, and DuckDB beside it
	gateway gatewaySetup
}

// withDashboard installs DuckDB and ClickHouse, and opens the folder of loaded systems.
func withDashboard(ctx context.Context, o options, use func(context.Context, *dashboard) error) (err error) {
	ctx, cancel := context.WithTimeout(ctx, runLimit)
	defer cancel()

	fmt.Fprintln(os.Stderr, "installing DuckDB and the peers; the first run downloads them")
	python, err := foreign.Python("test/interop/engines/requirements.txt")
	if err != nil {
		return fmt.Errorf("installing DuckDB and ClickHouse needs python3 with venv: %w", err)
	}

	data, err := openDataFolder(o.data, eventTable{name: dashboardTable, rows: o.dashboardRows})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, data.close()) }()

	gateway, err := installGateway(ctx, o.binaries[0], python, data.scratch)
	if err != nil {
		return err
	}
	return use(ctx, &dashboard{options: o, data: data, python: python, gateway: gateway})
}

// compareQueries prints the tables of each scenario.
func compareQueries(ctx context.Context, d *dashboard) error {
	systems, err := d.contenders(ctx)
	if err != nil {
		return err
	}
	if err := d.data.load(ctx, systems); err != nil {
		return err
	}

	for _, name := range d.scenarios {
		p := plan{Scenario: name, Rows: d.dashboardRows, Runs: d.runs, Refreshes: d.refreshes}
		if err := d.compareScenario(ctx, systems, p); err != nil {
			return err
		}
	}
	return nil
}

// contenders returns the chosen systems, with Nyala first.
func (d *dashboard) contenders(ctx context.Context) (systems []contender, _ error) {
	for _, nodes := range d.nodes {
		systems = append(systems, d.gateway.contender(nodes))
	}
	if slices.Contains(d.peers, "clickhouse") {
		systems = append(systems, clickHouseContender(d.python))
	}
	if slices.Contains(d.peers, "questdb") {
		q, err := installQuestDB(ctx)
		if err != nil {
			return nil, err
		}
		systems = append(systems, q.contender(d.data.scratch))
	}
	return systems, nil
}

// compareScenario runs one system at a time, because even an idle one takes CPU time from the others.
func (d *dashboard) compareScenario(ctx context.Context, systems []contender, p plan) error {
	var clusters, peers []measured
	for _, c := range systems {
		m, err := d.measurement(ctx, c, p)
		if err != nil {
			return fmt.Errorf("%s, %s: %w", p.Scenario, c.name, err)
		}

		done := measured{c, m}
		if c.isPeer {
			peers = append(peers, done)
		} else {
			clusters = append(clusters, done)
		}
		if err := done.checkAgainst(clusters[0]); err != nil {
			return err
		}
	}
	return reportDashboard(os.Stdout, clusters, peers)
}

// measurement measures a system, unless it is a peer whose saved measurement may be reused.
func (d *dashboard) measurement(ctx context.Context, c contender, p plan) (m measurement, err error) {
	if c.isPeer && d.reusePeers {
		m, ok, err := d.data.saved(c, p)
		if ok || err != nil {
			return m, err
		}
	}

	began := time.Now()
	fmt.Fprintf(os.Stderr, "%s: %s\n", p.Scenario, c.name)
	if err := d.data.withCopy(ctx, c, func(dir string) (err error) {
		m, err = c.measure(ctx, p, dir)
		return err
	}); err != nil {
		return m, err
	}
	fmt.Fprintf(os.Stderr, "  %.0f s\n", time.Since(began).Seconds())

	if c.isPeer {
		err = d.data.save(c, m)
	}
	return m, err
}
