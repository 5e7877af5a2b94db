// Package placetest has what the tests of destinations share: the test that every kind of Place must
// pass, and small servers for S3 and WebHDFS that run in memory, also in virtual time. The suites run
// the same test against the real servers, which keeps these honest.
//
// A Network has a goroutine for each server and connection. They end with the test.
package placetest
