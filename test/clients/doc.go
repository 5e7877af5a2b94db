// Package clients installs the clients outside the checkout, as their pages describe. It runs them
// against a secured cluster whose nodes are restarted and killed, also behind nginx, and runs the
// clients of the last release. Package conformance checks each call and value.
//
// The tests have the build tag external: make suite NAME=clients. The flag -nyala names a binary to use,
// and -languages selects drivers.
//
// The suite needs curl, nginx, a JDK, mvn, and python3 with venv.
package clients
