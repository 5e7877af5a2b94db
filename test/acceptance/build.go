package acceptance

// The released names for building nyala. They forward to package rig.

import (
	"nyala/test/internal/rig"
)

// The commits of the releases. A rolling upgrade to the working tree is promised from NewestRelease.
const (
	FirstRelease  = rig.FirstRelease
	SecondRelease = rig.SecondRelease
	ThirdRelease  = rig.ThirdRelease
	FourthRelease = rig.FourthRelease
	FifthRelease  = rig.FifthRelease
	NewestRelease = rig.NewestRelease
)

// Build builds the current nyala in a directory.
func Build(dir string) (binary string, err error) { return rig.Build(dir) }

// FindRelease returns an error if the repository's history lacks a commit.
func FindRelease(commit string) error { return rig.FindRelease(commit) }

// Patch replaces a text in a source file of a release.
type Patch struct{ File, Old, New string }

// BuildRelease returns the binary of a commit of the repository's history. It is built once, and kept
// in the user's cache folder. A clone that lacks the commit is an error, even if the binary is cached.
func BuildRelease(commit string, patches ...Patch) (binary string, err error) {
	var converted []rig.Patch
	for _, p := range patches {
		converted = append(converted, rig.Patch(p))
	}
	return rig.BuildRelease(commit, converted...)
}
