package configs

import (
	"fmt"
	"strings"
	"testing"
)

const withHDFS = smallest + `
node:
  destinations:
    - {to: webhdfs://nn:9870/lake, hdfs: {user: etl}}
    - to: swebhdfs://lake/secure
      hdfs: {namenodes: [a:9871, '[::1]:9871'], ca_file: /ca, principal: n@R, keytab_file: /keytab, kerberos_config_file: /krb5.conf}
backups: [{to: swebhdfs://lake/secure/backups}]
`

func TestDestinationsInHDFSAreNormalizedOrRejected(t *testing.T) {
	for text, want := range map[string]string{
		" WebHDFS://nn:9870//a b/./c=d+e/ ": "webhdfs://nn:9870/a b/c=d+e",
		"swebhdfs://Lake/":                  "swebhdfs://Lake",
		"webhdfs://[::1]:9870/größe":        "webhdfs://[::1]:9870/größe",
	} {
		if got, err := ParseDestination(text); got != want || err != nil {
			t.Errorf("%s: got %q, %v", text, got, err)
		}
	}
	for text, want := range map[string]string{
		"hdfs://nn:8020/lake":                    "write webhdfs://HOST:PORT/PATH with the NameNode's HTTP port",
		"webhdfs:///lake/events":                 "a NameNode's HTTP address",
		"webhdfs://nn:http/lake":                 "a NameNode's HTTP address",
		"webhdfs://:9870/lake":                   "a NameNode's HTTP address",
		"webhdfs://me:hunter2@nn:9870/lake":      "without a user",
		"webhdfs://nn:9870/x?delegation=hunter2": "or parameters",
		"webhdfs://a:9870,b:9870/lake":           "list them in namenodes",
		"webhdfs://nn:9870/lake/../etc":          `without ".."`,
		"webhdfs://nn:9870/10:00":                `":", which HDFS does not allow`,
		"webhdfs://nn:9870/webhdfs/v1/lake":      "omit /webhdfs/v1",
	} {
		_, err := ParseDestination(text)
		if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestSettingsOfHDFSStayInTheNodesFile(t *testing.T) {
	c, faults := testEnv{}.parse(t, "nyala.yaml", withHDFS)
	if faults != nil {
		t.Fatal(faults)
	}
	checkPrintsAgain(t, testEnv{}, "nyala.yaml", c)
	if stored := c.StoredDefinition(); strings.Contains(stored, "keytab") {
		t.Errorf("the cluster stores %s", stored)
	}
	for location, want := range map[string]HDFS{
		"webhdfs://nn:9870/lake/events": {User: "etl"},
		"webhdfs://nn:9870/lakes":       {},
		"webhdfs://lake/secure":         {},
		"swebhdfs://lake/secure/backups": {
			NameNodes: "a:9871,[::1]:9871", CAFile: "/ca", Principal: "n@R", KeytabFile: "/keytab", KerberosConfigFile: "/krb5.conf",
		},
	} {
		if got := c.HDFSAt(location); got != want {
			t.Errorf("%s has the settings %+v", location, got)
		}
	}

	for _, e := range [][3]string{
		{"user: etl", "ca_file: /ca", "has no effect with webhdfs://"},
		{"ca_file: /ca", "user: etl", "has no effect with Kerberos"},
		{"keytab_file: /keytab, ", "", "keytab_file is missing"},
		{"a:9871", "a", "the port is missing"},
		{"a:9871", "':9871'", "the host is missing"},
		{"webhdfs://nn:9870/lake", "s3://lake", "is not in HDFS"},
		{"hdfs: {user: etl}", "region: r", "got HDFS, but endpoint"},
		{"backups}", "backups, hdfs: {user: etl}}", "node.destinations"},
		{"backups: [", coldTable("date", ", cold: {after: 7d, to: webhdfs://nn:9870/lake}") + "backups: [", "no cold ranges"},
	} {
		_, err := Parse("nyala.yaml", []byte(strings.Replace(withHDFS, e[0], e[1], 1)), nil, nil)
		if got := fmt.Sprint(err); !strings.Contains(got, e[2]) {
			t.Errorf("%s: got %s, want %s", e[1], got, e[2])
		}
	}
}

func FuzzDestinationInHDFSIsNormalizedOnce(f *testing.F) {
	for _, rest := range []string{"nn:9870/a b/./c", "[::1]:1//x/", "lake/a/../b", "nn/a /"} {
		f.Add(rest)
	}
	f.Fuzz(func(t *testing.T, rest string) {
		to, err := ParseDestination("webhdfs://" + rest)
		if err != nil {
			return
		}
		if again, err := ParseDestination(to); again != to || err != nil || !IsHDFS(to) || leavesDirectory(to) {
			t.Errorf("%q becomes %q, and then %q, %v", rest, to, again, err)
		}
	})
}
