package main

// The manual, as a part of the binary.

import "embed"

// manual has the pages that the console shows, and their former addresses.
// It is here, because a package can embed only the files below its own folder.
//
//go:embed docs/*.md docs/*/*.md docs/moved.txt
var manual embed.FS
