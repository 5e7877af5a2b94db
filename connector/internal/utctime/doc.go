// Package utctime makes DuckDB group by time quickly in a session whose time zone is UTC.
//
// The package has no goroutines and no locks.
package utctime
