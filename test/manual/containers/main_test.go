//go:build external && linux

package containers

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"nyala/test/foreign"
	"nyala/test/internal/rig"
	"nyala/tools/child"
)

// built is the directory with the binary and the unpacked images. It is set only inside the namespace.
var built = os.Getenv("NYALA_CONTAINERS_BUILT")

// gateway is the address of the test and its broker. No route leads to the machine's networks.
const gateway = "10.0.0.1"

func TestMain(m *testing.M) {
	if built == "" {
		os.Exit(buildAndRerun())
	}
	sh(`ip link set lo up; ip link add hub address 02:00:00:00:00:01 type bridge; ip address add $1/24 dev hub; ip link set hub up`, gateway)
	os.Exit(m.Run())
}

// buildImages takes the directory, the binary and the architecture. To need no registry, it gives
// the SQL gateway's image a base with only this machine's glibc and libstdc++.
const buildImages = `
../../../packaging/container/context "$2" "$1/context"
../../../packaging/container/context-sql $3 "$1/context"
cd "$1"
buildah="buildah --root $1/storage --runroot $1/run --storage-driver vfs"
base=$($buildah from scratch)
find context/duckdb -type f | xargs ldd | grep -oE '/[^ ]*/(ld-linux[^ ]*|lib(c|m|dl|rt|pthread|gcc_s|stdc\+\+)\.so\.[0-9])' |
	sort -u | xargs cp --dereference --parents --target-directory "$($buildah mount $base)"
$buildah commit $base localhost/base
$buildah bud --isolation chroot --tag image context
$buildah bud --isolation chroot --tag image-sql --pull-never --build-arg BASE=localhost/base --file context/Containerfile-sql context
for name in image image-sql; do
	$buildah push $name oci:oci:$name
	umoci unpack --image oci:$name $name
done`

func buildAndRerun() int {
	if os.Getuid() != 0 {
		fmt.Fprintln(os.Stderr, "the tests of containers must run as root")
		return 1
	}
	dir := rig.Must(os.MkdirTemp("", "nyala-containers-"))
	defer os.RemoveAll(dir)
	path := dir
	for _, p := range [][3]string{
		{"kubernetes-helm", "4.2.0", "helm"}, {"kubernetes-server", "1.34.3", "kube-apiserver"}, {"kubernetes-client", "1.34.3", "kubectl"},
		{"etcd", "3.4.16", "etcd"}, {"docker-compose", "5.5.1", "docker-compose"},
	} {
		path += ":" + filepath.Dir(rig.Must(foreign.Conda(p[0], p[1], p[2])))
	}
	rig.Must(0, os.Setenv("CGO_ENABLED", "0"))
	sh(buildImages, dir, rig.Must(rig.Build(dir)), runtime.GOARCH)
	cmd := exec.Command("unshare", append([]string{"--net"}, os.Args...)...)
	cmd.Env = append(os.Environ(), "NYALA_CONTAINERS_BUILT="+dir, "PATH="+path+":"+os.Getenv("PATH"), "KUBECONFIG="+dir+"/kubeconfig",
		"HOME="+dir)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	if rig.Must(child.Start(cmd)).Wait() != nil {
		return 1
	}
	return 0
}

// try runs a shell script with arguments, and returns its standard output. The error has the rest.
func try(script string, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command("sh", append([]string{"-ec", script, "sh"}, args...)...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s %q: %w\n%s%s", script, args, err, out, &stderr)
	}
	return strings.TrimSpace(string(out)), err
}

func sh(script string, args ...string) string { return rig.Must(try(script, args...)) }

// await repeats f until it succeeds, and logs how long that took.
func await(t *testing.T, what string, f func() error) {
	t.Helper()
	began := time.Now()
	rig.Wait{Timeout: 3 * time.Minute, Every: 500 * time.Millisecond}.Await(t, what, f)
	t.Logf("%s: after %.1f s", what, time.Since(began).Seconds())
}

// prints returns a function for await, which succeeds if a script's output is want.
func prints(want, script string, args ...string) func() error {
	return func() error {
		got, err := try(script, args...)
		if err == nil && got != want {
			err = fmt.Errorf("%s: got %q, want %q", script, got, want)
		}
		return err
	}
}
