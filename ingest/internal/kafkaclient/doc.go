// Package kafkaclient creates every Kafka client of a node, so that all of them connect, encrypt and
// log in the same way. A test in test/repo rejects a client that is created anywhere else.
//
// The package has no goroutines and no locks. The caller closes the client that it gets.
package kafkaclient
