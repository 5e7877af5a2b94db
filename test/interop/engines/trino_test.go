//go:build foreign

package engines

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"nyala/internal/launch"
	"nyala/test/foreign"
	"nyala/tools/child"
)

const trinoVersion = "476"

func TestTrinoReadsLiveTables(t *testing.T) {
	startTrino(t)
	runTrial(t, "requirements-trino.txt", "trino")
}

func startTrino(t *testing.T, options ...string) {
	java, err := foreign.Conda("openjdk", "25.0.2", "java")
	check(t, err)
	dir := fetchArtifacts(t, "io.trino:trino-server-core:"+trinoVersion+":tar.gz", "io.trino:trino-iceberg:"+trinoVersion+":zip")
	runIn(t, dir, "tar", "-xf", "trino-server-core-"+trinoVersion+".tar.gz", "--strip-components", "1")
	runIn(t, dir, "python3", "-m", "zipfile", "-e", "trino-iceberg-"+trinoVersion+".zip", "iceberg")
	ports, err := launch.FreePorts(1)
	check(t, err)
	log := filepath.Join(dir, "log")
	args := []string{"-Xmx2g", "-XX:+UseG1GC", "-XX:TieredStopAtLevel=1", "-Djdk.attach.allowAttachSelf=true",
		"--add-modules=jdk.incubator.vector",
		"-Dnode.environment=test", "-Dnode.bind-ip=127.0.0.1", "-Dnode.internal-address=127.0.0.1", "-Dhttp-server.log.enabled=false",
		fmt.Sprint("-Dhttp-server.http.port=", ports[0]), fmt.Sprint("-Ddiscovery.uri=http://127.0.0.1:", ports[0]),
		"-Dcatalog.management=dynamic", "-Dcatalog.store=memory", "-Dplugin.dir=" + filepath.Join(dir, "iceberg"),
		"-cp", filepath.Join(dir, "lib", "*"), "io.trino.server.TrinoServer"}
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("TRINO_PORT", fmt.Sprint(ports[0]))
	server, err := child.StartLogged(log, java, append(options, args...)...)
	check(t, err)
	t.Cleanup(server.Kill)
	for end := time.Now().Add(4 * time.Minute); ; time.Sleep(time.Second) {
		if text, _ := os.ReadFile(log); strings.Contains(string(text), "SERVER STARTED") {
			break
		} else if time.Now().After(end) || strings.Contains(string(text), "\tERROR\t") {
			t.Fatalf("Trino does not start:\n%s", child.Tail(log, 30))
		}
	}
}

// fetchArtifacts returns a directory with files from Maven Central.
func fetchArtifacts(t *testing.T, artifacts ...string) string {
	dir := t.TempDir()
	for _, a := range artifacts {
		runIn(t, dir, "mvn", "--batch-mode", "--quiet", "dependency:copy", "-Dartifact="+a, "-DoutputDirectory="+dir)
	}
	return dir
}

func runIn(t testing.TB, dir, program string, args ...string) {
	cmd := exec.Command(program, args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
}
