// Package console drives the web console in Chromium, against node processes: make test-console. The Go
// test runs the cluster, and screens.test.js tells it over HTTP what to do next. The folder also pins the
// tools of make lint-console.
package console
