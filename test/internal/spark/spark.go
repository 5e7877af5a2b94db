package spark

// Downloads Spark, starts it, and exchanges statements and rows with it.

import (
	"crypto/sha256"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"nyala/test/internal/rig"
	"nyala/test/kafka"
	"nyala/tools/child"
)

var (
	//go:embed Shell.java
	shell []byte
	//go:embed spark-3.3.xml
	pom33 []byte
	//go:embed spark-3.5.xml
	pom35 []byte
)

// Settings are Spark's configuration properties.
type Settings map[string]string

// Version is a release of Spark with its libraries.
type Version struct {
	name     string
	pom      []byte
	settings Settings
}

var (
	// V33 is Spark 3.3.4 with Hive 2.3.9 and a metastore of its own. It reads hdfs://, webhdfs:// and
	// s3a://.
	V33 = Version{"spark-3.3", pom33, Settings{"spark.sql.catalogImplementation": "hive"}}
	// V35 is Spark 3.5.6 with Iceberg 1.10.1 and its client for S3.
	V35 = Version{"spark-3.5", pom35, nil}
)

// S3A returns the settings with which V33 reaches the S3 server at an address, without TLS.
func S3A(address, accessKey, secretKey string) Settings {
	const prefix = "spark.hadoop.fs.s3a."
	return Settings{
		prefix + "endpoint":                 "http://" + address,
		prefix + "path.style.access":        "true",
		prefix + "aws.credentials.provider": "org.apache.hadoop.fs.s3a.SimpleAWSCredentialsProvider",
		prefix + "access.key":               accessKey,
		prefix + "secret.key":               secretKey,
	}
}

// Session is a running Spark. It is safe for concurrent use, and runs one statement at a time.
type Session struct {
	log string
	mu  struct {
		sync.Mutex
		statements *json.Encoder
		answers    *json.Decoder
	}
}

// Start runs Spark until the test ends. It returns before Spark is ready, and the first statement
// waits for that.
func Start(t testing.TB, v Version, settings Settings) *Session {
	t.Helper()
	jars := Jars(t, v)

	// Spark keeps its metastore and its warehouse in the current directory.
	dir := t.TempDir()
	rig.Check(t, os.WriteFile(filepath.Join(dir, "Shell.java"), shell, 0o600))
	cmd := exec.Command("java", append(javaOptions(v, settings, dir), "-cp", filepath.Join(jars, "*"), "Shell.java")...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "SPARK_LOCAL_IP=127.0.0.1", "AWS_EC2_METADATA_DISABLED=true", "TZ=UTC", "LC_ALL=C.UTF-8")

	s := &Session{log: filepath.Join(dir, "spark.log")}
	log, err := os.Create(s.log)
	rig.Check(t, err)
	defer log.Close()
	cmd.Stderr = log
	s.mu.statements = json.NewEncoder(rig.Must(cmd.StdinPipe()))
	s.mu.answers = json.NewDecoder(rig.Must(cmd.StdoutPipe()))

	process, err := child.Start(cmd)
	rig.Check(t, err)
	t.Cleanup(process.Kill)
	return s
}

// Jars downloads a version once, and returns the directory with its jars.
func Jars(t testing.TB, v Version) string {
	t.Helper()
	sum := sha256.Sum256(v.pom) // a changed list of jars needs a new download
	jars, err := kafka.FetchProject(t.Context(), "", fmt.Sprintf("%s-%x", v.name, sum[:4]), v.pom)
	rig.Check(t, err)
	return jars
}

// javaOptions returns the options of a JVM that starts quickly, and has its temporary files in dir.
func javaOptions(v Version, settings Settings, dir string) []string {
	options := []string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx2g", "-Djava.io.tmpdir=" + dir}
	packages := []string{"java.lang", "java.lang.invoke", "java.net", "java.nio", "java.util", "sun.nio.ch", "sun.util.calendar"}
	for _, opened := range packages {
		options = append(options, "--add-opens=java.base/"+opened+"=ALL-UNNAMED")
	}

	all := Settings{
		"spark.master":                      "local[1]",
		"spark.ui.enabled":                  "false",
		"spark.driver.host":                 "127.0.0.1",
		"spark.driver.bindAddress":          "127.0.0.1",
		"spark.sql.session.timeZone":        "UTC",
		"spark.sql.shuffle.partitions":      "1",
		"spark.hadoop.hive.exec.scratchdir": filepath.Join(dir, "hive"),
	}
	maps.Copy(all, v.settings)
	maps.Copy(all, settings)
	for key, value := range all {
		options = append(options, "-D"+key+"="+value)
	}
	return options
}

// SQL runs a statement, and returns each row as a JSON object. Timestamps have microseconds and end in
// Z, and binary values are in base64.
func (s *Session) SQL(statement string) ([]string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	var answer struct {
		Rows  []string
		Error string
	}
	if err := errors.Join(s.mu.statements.Encode(statement), s.mu.answers.Decode(&answer)); err != nil {
		return nil, fmt.Errorf("spark has ended: %w\n%s", err, child.Tail(s.log, 30))
	}
	if answer.Error != "" {
		return nil, fmt.Errorf("spark: %s: %s", statement, answer.Error)
	}
	return answer.Rows, nil
}

// Must is SQL, but ends the test after an error.
func (s *Session) Must(t testing.TB, statement string) []string {
	t.Helper()
	rows, err := s.SQL(statement)
	rig.Check(t, err)
	return rows
}
