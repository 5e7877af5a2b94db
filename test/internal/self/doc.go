// Package self lets a test binary act as nyala. That saves a build, and the nodes get the test's
// build tags. It is not a part of package rig, because it links the entire product into the test.
package self
