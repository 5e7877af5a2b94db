// Package trial tries a connector on the newest records of its topics, before a definition is stored.
//
// A trial has no effects. It joins no consumer group, commits nothing and changes no table. It converts
// records with the code that ingests them, so its rows are hashed and filtered as the stored ones would be.
//
// The package has no goroutines and no locks.
package trial
