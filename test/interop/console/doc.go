// Package console drives the web console in Chromium, against node processes: make suite NAME=console. The Go
// test runs the cluster, and screens.test.js tells it over HTTP what to do next. The folder also pins the
// tools of make suite NAME=linters.
//
// The suite needs npm and chromium.
package console
