package s3server

// The command that runs SeaweedFS.

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"nyala/test/internal/rig"
)

const seaweedFSVersion = "4.18"

const identities = `{"identities": [{"name": "tester", "credentials": [{"accessKey": %q, "secretKey": %q}],
	"actions": ["Admin", "Read", "Write", "List", "Tagging"]}]}`

// seaweedFS runs the master, a volume server, the filer and the S3 gateway in one process.
func seaweedFS(t testing.TB, dir, address string) *exec.Cmd {
	host, port, err := net.SplitHostPort(address)
	rig.Check(t, err)
	dir = filepath.Join(dir, "seaweedfs")
	rig.Check(t, os.MkdirAll(dir, 0o755))
	config := filepath.Join(dir, "s3.json")
	rig.Check(t, os.WriteFile(config, fmt.Appendf(nil, identities, AccessKey, SecretKey), 0o600))

	args := []string{
		"server", "-dir=" + dir, "-ip=" + host, "-master.telemetry=false", "-master.volumeSizeLimitMB=1024", "-volume.max=64",
		"-filer", "-s3", "-s3.config=" + config, "-s3.port=" + port, "-s3.port.iceberg=0",
		"-filer.localSocket=filer.sock", "-s3.localSocket=s3.sock",
	}
	others := []string{
		"master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc", "s3.port.grpc",
	}
	for i, port := range rig.FreePorts(t, len(others)) {
		args = append(args, fmt.Sprintf("-%s=%d", others[i], port))
	}
	cmd := exec.Command(program(t, "seaweedfs", seaweedFSVersion, "weed"), args...)
	cmd.Dir = dir
	return cmd
}
