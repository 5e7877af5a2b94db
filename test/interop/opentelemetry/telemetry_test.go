//go:build external

package opentelemetry

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"nyala/test/foreign"
	"nyala/test/internal/rig"
	"nyala/test/kafka"
)

var topics = []string{"logs_proto", "logs_json", "traces_proto", "traces_json", "metrics_proto", "metrics_json"}

type cluster struct {
	*rig.Cluster
	t *testing.T
}

type row = map[string]any

// awaitRows returns a table's rows as soon as there are at least so many.
func (c cluster) awaitRows(table string, least int, args ...string) (rows []row) {
	c.t.Helper()
	c.Await(c.t, "rows", func() error {
		out, err := c.Any().Run(c.t.Context(), append([]string{"scan", table, "--format", "ndjson"}, args...)...)
		if err != nil {
			return err
		} else if n := bytes.Count(out, []byte("\n")); n < least {
			return fmt.Errorf("%s has %d rows, want %d", table, n, least)
		}
		for line := range bytes.Lines(out) {
			var r row
			rig.Must(0, json.Unmarshal(line, &r))
			rows = append(rows, r)
		}
		return nil
	})
	return rows
}

func TestEachItemOfTheSDKIsStoredOnce(t *testing.T) {
	ctx, python := t.Context(), rig.Must(foreign.Python("requirements.txt"))
	broker := rig.Kafka(t, kafka.Options{})
	for _, topic := range topics {
		rig.Must(0, kafka.CreateTopic(ctx, broker.Addr(), topic, 2))
	}
	c := cluster{rig.StartCluster(t, rig.Options{Nodes: 3, Memory: "1GiB", Kafka: broker.Addr()}), t}
	c.AwaitHealthy(t)

	producer := exec.CommandContext(ctx, python, "produce.py", broker.Addr())
	producer.Stderr = os.Stderr
	input, output := rig.Must(producer.StdinPipe()), rig.Must(producer.StdoutPipe())
	rig.Must(0, producer.Start())
	rig.Must(fmt.Fscanln(output, new(string)))
	for _, topic := range topics {
		apply := c.Nodes[0].CLI().Command(ctx, "apply", "-", "--add", "--yes")
		apply.Stdin = bytes.NewReader(rig.Must(c.Nodes[0].Run(ctx, "config", "infer", "--topic", topic, "--brokers", broker.Addr())))
		if out, err := apply.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", topic, err, out)
		}
	}

	// Each kill follows new rows in every table, so it hits a cluster that is writing.
	stored := map[string]int{}
	for _, victims := range [][]*rig.Node{c.Nodes[:1], c.Nodes[1:2], c.Nodes} {
		for _, topic := range topics {
			stored[topic] = len(c.awaitRows(topic, stored[topic]+200, "--columns", "kafka_index"))
		}
		c.Kill(t, victims...)
		c.Start(t, victims...)
	}
	input.Close()
	var items int
	rig.Must(fmt.Fscanln(output, &items))
	rig.Must(0, producer.Wait())
	t.Logf("%d items in each of %d topics", items, len(topics))

	tables := map[string][]row{}
	for _, topic := range topics {
		tables[topic] = byItem(t, topic, c.awaitRows(topic, items), items)
		c.Await(t, "nyala verify", func() error { _, err := c.Any().Run(ctx, "verify", topic); return err })
	}
	if letters := c.awaitRows("nyala.dead_letters", 0); len(letters) > 0 {
		t.Errorf("got dead letters, such as %v", letters[0])
	}
	for item := range items {
		for signal, want := range wanted(item, tables["traces_proto"][item]) {
			got := tables[signal+"_proto"][item]
			if other := tables[signal+"_json"][item]; !reflect.DeepEqual(got, other) {
				t.Fatalf("%s: Protobuf has the row\n%v\nand JSON has\n%v", signal, got, other)
			}
			for column, part := range want {
				if text := string(rig.Must(json.Marshal(got[column]))); !strings.Contains(text, part) {
					t.Fatalf("%s: item %d: %s is %s, want %s", signal, item, column, text, part)
				}
			}
		}
	}
}

// byItem sorts rows by their attribute item, and removes the columns that depend on Kafka.
func byItem(t *testing.T, table string, rows []row, items int) []row {
	number := func(r row) int { return rig.Must(strconv.Atoi(r["attributes"].(row)["item"].(string))) }
	slices.SortFunc(rows, func(a, b row) int { return number(a) - number(b) })
	for i, r := range rows {
		if number(r) != i || len(rows) != items {
			t.Fatalf("%s has %d rows for %d items, and row %d has item %d", table, len(rows), items, i, number(r))
		}
		for _, column := range []string{"event_time", "kafka_partition", "kafka_offset"} {
			delete(r, column)
		}
	}
	return rows
}

// wanted returns, by signal and column, a part of the JSON that produce.py causes for an item.
func wanted(item int, span row) map[string]map[string]string {
	traceID := fmt.Sprintf("%32s", span["trace_id"])
	all := map[string]map[string]string{
		"logs": {"body": fmt.Sprintf(`"line %d"`, item), "severity_number": "13", "trace_id": traceID},
		"traces": {"name": "pay", "kind": "SERVER", "events": fmt.Sprintf(`{"item":"%d"}`, item),
			"links": fmt.Sprintf(`"trace_id":"%032x"`, item+1)},
		"metrics": {"type": []string{`"gauge"`, `"sum"`, `"histogram"`, `"exponential_histogram"`}[item%4], "exemplars": traceID,
			[]string{"value", "value_int", "sum", "max"}[item%4]: fmt.Sprint(item + 1)},
	}
	for _, want := range all {
		want["attributes"] = fmt.Sprintf(`{"item":"%d","note":"é \"%[1]d\"","paid":"true","ratio":"%[1]d.5","sizes":"[%[1]d,2]"}`, item)
		want["service_name"], want["resource_attributes"] = fmt.Sprint("shop-", item/20%3), `"telemetry.sdk.language":"python"`
		want["scope_name"], want["scope_version"], want["rescued"], want["unknown_fields"] = "cart", "1.2", "null", "null"
	}
	return all
}
