// Package sqlstate has the errors that the SQL gateway sends to its clients. Drivers and connection pools
// decide by an error's code whether to retry or reconnect, so the codes are PostgreSQL's.
package sqlstate
