package s3server

// Finds MinIO, and starts it.

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"nyala/test/foreign"
	"nyala/test/internal/rig"
)

// Each server has this user and this bucket.
const (
	AccessKey = "tester"
	SecretKey = "only-for-this-test"
	Bucket    = "lake"
)

const minioVersion = "2025.01.20.14.49.07"

// Server is a running MinIO.
type Server struct {
	*rig.Server
	Client *minio.Client
}

// Start runs a server with its files in dir until the test ends, and waits until it has the bucket.
// A server that starts in the directory of an earlier one has its objects.
func Start(t testing.TB, dir, address string) *Server {
	t.Helper()
	cmd := exec.Command(program(t), "server", "--address", address, "--certs-dir", filepath.Join(dir, "certs"), filepath.Join(dir, "minio"))
	cmd.Env = append(os.Environ(), "MINIO_ROOT_USER="+AccessKey, "MINIO_ROOT_PASSWORD="+SecretKey, "MINIO_UPDATE=off", "MINIO_BROWSER=off")
	s := &Server{Server: rig.StartServer(t, "MinIO", cmd)}
	s.Client = rig.Must(minio.New(address, &minio.Options{Creds: credentials.NewStaticV4(AccessKey, SecretKey, "")}))
	s.Await(t, 3*time.Minute, func() error {
		err := s.Client.MakeBucket(t.Context(), Bucket, minio.MakeBucketOptions{})
		if minio.ToErrorResponse(err).Code == "BucketAlreadyOwnedByYou" {
			return nil
		}
		return err
	})
	return s
}

// program returns the minio on the PATH, or installs it once from conda-forge.
func program(t testing.TB) string {
	if found, err := exec.LookPath("minio"); err == nil {
		return found
	}
	installed, err := foreign.Conda("minio-server", minioVersion, "minio")
	if err != nil {
		t.Fatalf("there is no minio on the PATH: %v", err)
	}
	return installed
}
