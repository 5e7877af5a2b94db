// Package verification adds nyala verify and nyala trace to a node. Package verify implements and tests
// them. Its exported names are released, so it does not depend on package feature.
//
// The package has no goroutine and no lock.
package verification
