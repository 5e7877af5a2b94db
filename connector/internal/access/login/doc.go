// Package login supplies the clients of Kafka and the schema registry with current credentials.
//
// Files are read again for each connection, so rotation needs no signal and no watcher. A file that
// is missing or invalid, such as a certificate whose key has not been replaced yet, leaves the last
// valid settings of its section in use. No error contains a secret.
//
// The package has no goroutines or files of its own, and never holds two locks.
package login
