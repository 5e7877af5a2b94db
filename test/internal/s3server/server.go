package s3server

// Finds a server, and starts it.

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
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

// Options choose a server and its bucket. The zero value is MinIO without versioning.
type Options struct {
	SeaweedFS bool
	Versioned bool
	Locked    bool // Object Lock retains each version for a day; it needs Versioned
}

// Server is a running server.
type Server struct {
	*rig.Server
	Client *minio.Client
}

// Start runs MinIO with its files in dir until the test ends, and waits until it has the bucket.
// A server that starts in the directory of an earlier one has its objects.
func Start(t testing.TB, dir, address string) *Server {
	t.Helper()
	return StartWith(t, dir, address, Options{})
}

// StartWith is Start for any server.
func StartWith(t testing.TB, dir, address string, o Options) *Server {
	t.Helper()
	name, command := "MinIO", minIO
	if o.SeaweedFS {
		name, command = "SeaweedFS", seaweedFS
	}
	s := &Server{Server: rig.StartServer(t, name, command(t, dir, address))}
	s.Client = rig.Must(minio.New(address, &minio.Options{Creds: credentials.NewStaticV4(AccessKey, SecretKey, "")}))
	s.Await(t, 3*time.Minute, func() error {
		err := s.Client.MakeBucket(t.Context(), Bucket, minio.MakeBucketOptions{ObjectLocking: o.Locked})
		if code := minio.ToErrorResponse(err).Code; code == minio.BucketAlreadyOwnedByYou || code == minio.BucketAlreadyExists {
			return nil
		}
		return err
	})

	if o.SeaweedFS { // it has the bucket before its volume server can store anything
		s.Await(t, 3*time.Minute, func() error {
			_, err := s.Client.PutObject(t.Context(), Bucket, "ready", strings.NewReader("x"), 1, minio.PutObjectOptions{})
			return err
		})
	}
	if o.Versioned {
		rig.Check(t, s.Client.EnableVersioning(t.Context(), Bucket))
	}
	if o.Locked {
		rig.Check(t, s.Client.SetObjectLockConfig(t.Context(), Bucket, new(minio.Governance), new(uint(1)), new(minio.Days)))
	}
	return s
}

func minIO(t testing.TB, dir, address string) *exec.Cmd {
	cmd := exec.Command(program(t, "minio-server", minioVersion, "minio"),
		"server", "--address", address, "--certs-dir", filepath.Join(dir, "certs"), filepath.Join(dir, "minio"))
	cmd.Env = append(os.Environ(), "MINIO_ROOT_USER="+AccessKey, "MINIO_ROOT_PASSWORD="+SecretKey, "MINIO_UPDATE=off", "MINIO_BROWSER=off")
	return cmd
}

// installing keeps parallel tests from installing into the same directory.
var installing sync.Mutex

// program returns a program on the PATH, or installs its package once from conda-forge.
func program(t testing.TB, pkg, version, name string) string {
	if found, err := exec.LookPath(name); err == nil {
		return found
	}
	installing.Lock()
	defer installing.Unlock()
	installed, err := foreign.Conda(pkg, version, name)
	if err != nil {
		t.Fatalf("there is no %s on the PATH: %v", name, err)
	}
	return installed
}
