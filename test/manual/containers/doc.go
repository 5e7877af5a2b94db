// Package containers tests the images, the Compose file and the Helm chart. Run it with
// make suite NAME=containers, as root on Linux. It needs buildah, umoci, runc, openssl, micromamba, and
// python3 with venv.
//
// It needs no container engine and no kubelet. The test reads what Compose and Kubernetes make of the
// files, and starts those containers with runc. All servers run in the test's own network namespace.
package containers
