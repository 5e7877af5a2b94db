package configs

// Nearest exports nearest.

// Nearest returns the known name that a misspelled one most likely means, or "" if none is close.
func Nearest(written string, known []string) string { return nearest(written, known) }
