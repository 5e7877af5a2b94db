package configs

import (
	"fmt"
	"strings"
	"testing"
)

func parseByTopic(connector string) (*Config, error) {
	text := "cluster: {name: c, nodes: [{id: n1, peer: 'h:1', http: 'h:2', data: d}]}\nkafka: {brokers: ['k:9092']}\ntables:\n"
	for _, name := range []string{"shop_orders", "shop_order_lines", "_1st", "shop_own"} {
		text += "  - {name: " + name + ", columns: [{name: id, type: int64}], primary_key: [id]}\n"
	}
	text += "connectors:\n  - {name: all, " + connector + "}\n  - {name: own, topics: [shop.other], table: shop_own}\n"
	return Parse("f.yaml", []byte(text), nil, nil)
}

func TestTableByTopic(t *testing.T) {
	for connector, want := range map[string]string{
		`table: "{topic}", topics: [shop.orders, 1st]`: "all.shop_orders nyala-all.shop_orders [shop.orders]; all._1st " +
			"nyala-all._1st [1st]; own",
		`table: "{topic}", consumer_group: g, topics_regex: 'shop\..*'`: `all.shop_orders g.shop_orders []^shop\.orders$; all.shop_order_lines g.shop_order_lines []^shop\.order[._]lines$; own`,
		`table: "{topic}", topics_regex: '.*st'`:                        `[]^(_1st|1st|\.1st)$; own`,
		`table: "{topic}", topics_regex: '.*(p_order_l|p\.order\.l).*'`: `[]^(shop_order_lines|shop\.order\.lines)$; own`,
		`table: "{topic}", topics: [shop.new]`:                          "there is no table shop_new for topic shop.new",
		`table: "{topic}", topics_regex: 'pg.*'`:                        "no table is named after a matching topic",
		`table: "{topic}", topics_regex: '^shop\.'`:                     `to match a part, write topics_regex: '.*(?:^shop\.).*'`,
		`table: "{topic}", topics_regex: '('`:                           "a regular expression",
		`table: "{topic}", topics: [1st], add: {at: offset}`:            `no column "at"`,
		`table: {topic}, topics: [1st]`:                                 `put it in quotes: "{topic}"`,
		`table: "raw_{topic}", topics: [1st]`:                           `"{topic}" is the only placeholder`,
	} {
		c, err := parseByTopic(connector)
		got := fmt.Sprintln(err)
		for i := 0; err == nil && i < len(c.Connectors); i++ {
			k := c.Connectors[i]
			got += fmt.Sprintf("%s %s %v%s; ", k.Name, k.ConsumerGroup, k.Topics, k.TopicsRegex)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s\nwant %s", connector, got, want)
		}
	}
}

func TestTopicWithoutTable(t *testing.T) {
	c, err := parseByTopic(`table: "{topic}", topics_regex: 'shop\..*'`)
	if err != nil || c.Unread(c.Connectors[1]) != nil {
		t.Fatalf("got %v, or a second connector that watches", err)
	}
	for topic, want := range map[string]string{
		"shop.orders": "", "shop.order_lines": "", "shop.other": "", "else": "",
		"shop.new": "there is no table shop_new for it", "shop.own": "another connector writes to its table shop_own",
	} {
		if got, _, _ := strings.Cut(c.Unread(c.Connectors[0])(topic), ":"); got != want {
			t.Errorf("%s: got %q, want %q", topic, got, want)
		}
	}
}

func TestCreateTablesKeys(t *testing.T) {
	const creates = `table: "{topic}", topics_regex: 'pg.*', create_tables: true`
	for connector, want := range map[string]string{
		creates: "create_tables: true\n    max_tables: 500\n",
		`table: "{topic}", topics_regex: 'shop.*', create_tables: true, time_zone: UTC`: "time_zone: UTC",
		creates + `, format: csv`:                                     "does not accept create_tables",
		creates + `, max_tables: 0`:                                   "a number of tables",
		`table: "{topic}", topics: [1st], create_tables: true`:        "create_tables: has no effect without topics_regex",
		`table: shop_orders, topics_regex: s, create_tables: true`:    "create_tables: has no effect without topics_regex",
		`table: "{topic}", topics_regex: 'shop.*', max_tables: 3`:     "max_tables: has no effect without create_tables",
		`table: "{topic}", topics_regex: 'shop.*', skip_tables: [ab]`: "skip_tables: has no effect without create_tables",
	} {
		c, err := parseByTopic(connector)
		got := fmt.Sprint(err)
		if err == nil {
			got = c.StoredDefinition()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s\nwant %s", connector, got, want)
		}
	}
}

const creating = `cluster: {name: c, nodes: [{id: n1, peer: 'h:1', http: 'h:2', data: d}]}
kafka: {brokers: ['k:9092']}
tables: [{name: renamed, created_from: pg.a, columns: [{name: id, type: int64}], primary_key: [id]}]
connectors: [{name: all, topics_regex: 'pg.*', table: "{topic}", start_from: latest, create_tables: true, max_tables: 3,
  skip_tables: [pg_b]}]
`

func TestCreatedTableReadsOnlyItsTopicFromTheStart(t *testing.T) {
	c, faults := testEnv{}.parse(t, "f.yaml", creating)
	if faults != nil {
		t.Fatal(faults)
	}
	if k := c.Connectors[0]; fmt.Sprint(k.Name, k.Topics, k.StartFrom) != "all.pg_a[pg.a] earliest" {
		t.Errorf("got %+v", k)
	}
	checkPrintsAgain(t, testEnv{}, "f.yaml", c)
}
