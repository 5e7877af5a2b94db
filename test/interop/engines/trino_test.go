//go:build external

package engines

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"nyala/test/foreign"
	"nyala/test/internal/rig"
)

const trinoVersion = "476"

func TestTrinoReadsLiveTables(t *testing.T) {
	startTrino(t)
	runTrial(t, "requirements-trino.txt", "trino")
}

func startTrino(t *testing.T, options ...string) {
	java, err := foreign.Conda("openjdk", "25.0.2", "java")
	rig.Check(t, err)
	dir := fetchArtifacts(t, "io.trino:trino-server-core:"+trinoVersion+":tar.gz", "io.trino:trino-iceberg:"+trinoVersion+":zip")
	rig.Exec(t, dir, "tar", "-xf", "trino-server-core-"+trinoVersion+".tar.gz", "--strip-components", "1")
	rig.Exec(t, dir, "python3", "-m", "zipfile", "-e", "trino-iceberg-"+trinoVersion+".zip", "iceberg")
	port := rig.FreePort(t)
	args := []string{"-Xmx2g", "-XX:+UseG1GC", rig.QuickJava, "-Djdk.attach.allowAttachSelf=true",
		"--add-modules=jdk.incubator.vector",
		"-Dnode.environment=test", "-Dnode.bind-ip=127.0.0.1", "-Dnode.internal-address=127.0.0.1", "-Dhttp-server.log.enabled=false",
		fmt.Sprint("-Dhttp-server.http.port=", port), fmt.Sprint("-Ddiscovery.uri=http://127.0.0.1:", port),
		"-Dcatalog.management=dynamic", "-Dcatalog.store=memory", "-Dplugin.dir=" + filepath.Join(dir, "iceberg"),
		"-cp", filepath.Join(dir, "lib", "*"), "io.trino.server.TrinoServer"}
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("TRINO_PORT", fmt.Sprint(port))
	server := rig.StartServer(t, "Trino", exec.Command(java, append(options, args...)...))
	server.Await(t, 4*time.Minute, func() error {
		log := string(rig.Must(os.ReadFile(server.Log)))
		started := strings.Contains(log, "SERVER STARTED")
		if !started && strings.Contains(log, "\tERROR\t") {
			t.Fatal("Trino does not start")
		}
		return rig.Expect(started, "it has not started")
	})
}

// fetchArtifacts returns a directory with files from Maven Central.
func fetchArtifacts(t *testing.T, artifacts ...string) string {
	dir := t.TempDir()
	for _, a := range artifacts {
		rig.Exec(t, dir, "mvn", "--batch-mode", "--quiet", "dependency:copy", "-Dartifact="+a, "-DoutputDirectory="+dir)
	}
	return dir
}
