// Package utctime makes DuckDB group by time quickly in a session whose time zone is UTC.
//
// DuckDB passes each timestamptz through ICU's calendar, even in UTC. Its functions for a timestamp
// without a zone are plain arithmetic, and have the same results there. The macros of fast.sql use
// those, and fold to the built-in call for any other type, zone or calendar.
//
// These macros cannot simply replace the built-in functions, for two reasons:
//
//   - DuckDB turns date_trunc('day', ts) = X into a range of ts, and skips files by it. It does so
//     only for the built-in function.
//   - A macro repeats its arguments. That changes the result of a volatile argument, runs a subquery
//     several times, and takes exponential time for nested calls.
//
// A macro can detect neither, so the statement's text decides. The gateway names a macro in each call
// where it is safe. Package sqlshell must not change the text, so it shadows a function if all its calls
// are safe (shell.sql).
//
// Overloads for timestamptz would be simpler than typeof. But DuckDB also chooses them for any
// aggregate, window or alias, and so would turn max(day) from a date into a timestamptz.
//
// test/interop/engines compares the results and the plans with those of the built-in functions. The
// package has no goroutines and no locks.
package utctime
