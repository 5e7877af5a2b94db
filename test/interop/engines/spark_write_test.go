//go:build external

package engines

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"nyala/test/internal/rig"
)

const sparkTable = `tables:
  - name: events
    primary_key: [id]
    columns:
      - {name: id, type: int64}
      - {name: flag, type: bool, nullable: true}
      - {name: tiny, type: int8, nullable: true}
      - {name: small, type: int16, nullable: true}
      - {name: medium, type: int32, nullable: true}
      - {name: ratio, type: float32, nullable: true}
      - {name: score, type: float64, nullable: true}
      - {name: amount, type: "decimal(38,10)", nullable: true}
      - {name: name, type: string, nullable: true}
      - {name: raw, type: binary, nullable: true}
      - {name: guid, type: uuid, nullable: true}
      - {name: day, type: date, nullable: true}
      - {name: moment, type: timestamp, nullable: true}
      - {name: doc, type: json, nullable: true}
      - {name: tags, type: list<string>, nullable: true}
      - {name: props, type: "map<string,list<float64>>", nullable: true}
      - {name: items, type: list<struct>, nullable: true, fields: [{name: sku, type: string}, {name: due, type: date}]}
`

// sparkRow is the first row of spark_write.py.
const sparkRow = `{"id":-9223372036854775807,"flag":true,"tiny":-128,"small":32767,"medium":7,"ratio":0.1,"score":-0,` +
	`"amount":1234567890123456789012345678.1234567890,"name":"é😀","raw":"AP8=","guid":"00000000-0000-0000-0000-00000000000a",` +
	`"day":"1500-03-01","moment":"1500-03-01T01:02:03.456789Z","doc":{"z":1.50,"a":[12345678901234567890]},` +
	`"tags":["a",null],"props":{"7":["NaN"]},"items":[{"sku":"x","due":"2026-01-02"}]}`

// TestSparkWritesADataFrame types the manual's commands beside a clone. Running them again is like
// a retry of every task.
func TestSparkWritesADataFrame(t *testing.T) {
	c := startCluster(t, sparkTable, "unused")
	commands := strings.ReplaceAll(sparkCommands(t), "127.0.0.1:7481", strings.Join(c.Addresses(), ","))
	clone, dir := filepath.Join(c.Dir, "reader", "nyala"), filepath.Join(c.Dir, "reader", "job")
	rig.Check(t, os.CopyFS(filepath.Join(clone, "clients", "java"), os.DirFS("../../../clients/java")))
	rig.Check(t, os.Mkdir(dir, 0o700))
	generator, err := filepath.Abs("spark_write.py")
	rig.Check(t, err)
	env := append(python(t, "requirements-spark.txt").Env, "TZ=Asia/Tokyo", "GENERATOR="+generator, "SPARK_LOCAL_DIRS="+dir,
		"SPARK_SUBMIT_OPTS=-XX:TieredStopAtLevel=1 -Dspark.ui.enabled=false")
	shell := func(script string) {
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", "export SPARK_HOME=$(python -m pyspark.find_spark_home)\n"+script)
		cmd.Dir, cmd.Env = dir, env
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
	}
	shell(`rm -rf ../nyala/clients/java/target; mvn --batch-mode --quiet --file ../nyala/clients/java package -Dmaven.test.skip`)
	shell(`python "$GENERATOR"`)
	for range 2 {
		shell(commands)
		for want, args := range map[string][]string{
			sparkRow: {"scan", "events", "--where", "id < 0", "--format", "ndjson"},
			"30000":  {"scan", "events", "--where", "doc is null and items is null", "--count"},
		} {
			if got, err := c.nyala(args...); err != nil || got != want {
				t.Fatalf("%q: got %s (%v), want %s", args, got, err, want)
			}
		}
	}
}

// sparkCommands returns the manual's commands, after checking that it quotes the example.
func sparkCommands(t *testing.T) string {
	page, err := os.ReadFile("../../../docs/query/java.md")
	rig.Check(t, err)
	example, err := os.ReadFile("../../../clients/java/examples/SparkToNyala.java")
	rig.Check(t, err)
	blocks := regexp.MustCompile("(?s)## Write from Spark.*?```java\n(.*?)```.*?```sh\n(.*?)```").FindStringSubmatch(string(page))
	if blocks == nil || !strings.Contains(string(example), blocks[1]) {
		t.Fatal("docs/query/java.md does not quote SparkToNyala.java")
	}
	return blocks[2]
}
