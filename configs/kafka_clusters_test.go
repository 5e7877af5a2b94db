package configs

import (
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
)

const (
	oneNodeAndTable = "cluster: {name: c, nodes: [{id: n1, peer: 'h:1', http: 'h:2', data: d}]}\n" +
		"tables: [{name: t, columns: [{name: id, type: int64}], primary_key: [id]}]\n"
	eastKafka = "kafka: {brokers: ['east:9092'], schema_registry: {url: 'http://east'}}\n"
	westKafka = "kafka_clusters: {west: {brokers: ['west:9092']}}\n"
)

// readers returns the connectors a and b with further settings. Both read topic t.
func readers(a, b string) string {
	return "connectors: [{name: a, topics: [t], table: t, " + a + "}, {name: b, topics: [t], table: t, " + b + "}]\n"
}

func TestKafkaClustersAreChecked(t *testing.T) {
	const west, group = "kafka: west", "consumer_group: g"
	for name, c := range map[string]struct{ text, want string }{
		"both":                     {eastKafka + westKafka + readers("", west), ""},
		"no default":               {westKafka + readers(west, west), ""},
		"the default is needed":    {westKafka + readers(west, ""), "add kafka: west to the connector"},
		"a misspelled name":        {eastKafka + westKafka + readers("", "kafka: wset"), `did you mean "west"`},
		"no clusters":              {eastKafka + readers("", west), "add it there, or remove this key"},
		"brokers in a connector":   {eastKafka + readers("", "kafka: {brokers: [b]}"), "the name of a cluster in kafka_clusters"},
		"a list":                   {"kafka_clusters: [west]", "a mapping by name"},
		"no name":                  {"kafka_clusters: {brokers: ['west:9092']}", "want the name of a cluster"},
		"an invalid name":          {"kafka_clusters: {a.b: {brokers: ['west:9092']}}", "a name of letters"},
		"no brokers":               {"kafka_clusters: {west: {tls: {}}}", "kafka_clusters.west: brokers is missing"},
		"an incomplete login":      {"kafka_clusters: {west: {brokers: ['w:1'], sasl: {}}}", "kafka_clusters.west: sasl: mechanism"},
		"another's registry":       {eastKafka + westKafka + readers("", west+", format: avro"), "{url: ...} to kafka_clusters.west"},
		"a group in each cluster":  {eastKafka + westKafka + readers(group, west+", "+group), ""},
		"a group in one cluster":   {westKafka + readers(west+", "+group, west+", "+group), "already the group of connector a"},
		"a cluster with two names": {"kafka: {brokers: ['west:9092']}\n" + westKafka + readers(group, west+", "+group), "already the"},
	} {
		_, err := Parse("f.yaml", []byte(oneNodeAndTable+c.text), nil, nil)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

func TestKafkaClustersArePrintedWithoutSecrets(t *testing.T) {
	const login = "kafka_clusters:\n  west:\n    brokers: ['west:9092']\n    sasl: {mechanism: PLAIN, username: u, password: hunter22}\n"
	text := oneNodeAndTable + eastKafka + login + readers("", "kafka: west")
	c, err := Parse("f.yaml", []byte(text), nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	var printed strings.Builder
	if err := c.Print(&printed); err != nil || strings.Contains(printed.String(), "hunter22") {
		t.Fatalf("got %v and\n%s", err, &printed)
	}
	again, err := Parse("f.yaml", []byte(strings.Replace(printed.String(), "***", "hunter22", 1)), nil, nil)
	if err != nil || !reflect.DeepEqual(again.KafkaClusters, c.KafkaClusters) || again.Connectors[1].Kafka != "west" {
		t.Errorf("got %v from\n%s", err, &printed)
	}
	sent, omitted, err := NewSubmission("f.yaml", []byte(text), nil)
	if err != nil || strings.Contains(sent.Text, "hunter22") || !slices.Contains(omitted, "kafka_clusters") {
		t.Errorf("got %v, and a submission without %q:\n%s", err, omitted, sent.Text)
	}
	for _, key := range []string{"pasword", "token", "password_file"} {
		_, err := Parse("f.yaml", []byte(strings.Replace(text, "password", key, 1)), nil, nil)
		if err == nil || strings.Contains(err.Error(), "hunter22") {
			t.Errorf("%s: got %v, want an error without the password", key, err)
		}
	}
}

func TestKafkaClusterRereadsItsOwnFiles(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	load := func(clusters string) *Config {
		write("f.yaml", oneNodeAndTable+eastKafka+"kafka_clusters: {"+clusters+"}")
		c, err := Load(filepath.Join(dir, "f.yaml"))
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	const west = "west: {brokers: ['west:9092'], sasl: {mechanism: PLAIN, username: u, password_file: west.secret}}"
	write("west.secret", "first")
	running := load(west)
	write("west.secret", "second")
	if s, err := running.KafkaNamed("west").CurrentSASL(); err != nil || s.Password.Reveal() != "second" {
		t.Errorf("got %v, %v, want the new password", s, err)
	}
	for clusters, want := range map[string][]string{
		west + ", north: {brokers: ['north:9092']}": nil,
		strings.Replace(west, "9092", "9093", 1):    {"kafka_clusters.west"},
		"":                                          {"kafka_clusters.west"},
	} {
		if got := running.NeedRestart(load(clusters)); !slices.Equal(got, want) {
			t.Errorf("%s: got a restart for %q, want %q", clusters, got, want)
		}
	}
	write("west.secret", "")
	if _, err := running.KafkaNamed("west").CurrentSASL(); err == nil || !strings.Contains(err.Error(), "kafka_clusters.west: sasl") {
		t.Errorf("got %v, want an error that names the cluster", err)
	}
}
