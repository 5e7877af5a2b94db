// Package prometheus tests the alert rules and the dashboard in packaging/monitoring with promtool
// and Prometheus. Run it with make suite NAME=monitoring.
//
// The suite needs prometheus, promtool, and python3 with venv.
package prometheus
