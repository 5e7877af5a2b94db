package utctime

// The statements that prepare a session.

// Setup returns statements that a session runs once, and that print nothing. duckdbVersion is the result
// of version(), such as "v1.5.5". A version that is not tested gets no statements.
func Setup(duckdbVersion string) string { return "" }
