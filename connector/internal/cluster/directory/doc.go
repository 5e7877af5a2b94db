// Package directory knows which nodes the cluster has, and where they are. Components query it on each
// use, and keep no list of their own.
package directory
