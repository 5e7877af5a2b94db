// Package command implements the command line: `nyala run`, the commands that query a cluster over
// HTTP, and those that read a stopped node's files.
//
// Main is the entire program, independent of the process: it takes the arguments, streams and
// environment, and returns the exit status. Tests therefore run exactly what users run. The exit
// statuses are:
//
//	0  success
//	1  failure
//	2  usage or configuration error
//	3  not healthy, or not equal
//	4  verify --strict could check nothing
//
// Data and results, such as a status page, are written to stdout, and messages to stderr. An error
// is a single line that starts with "nyala: " and says what to do. Configuration errors are one
// paragraph each.
//
// A command from another package is passed to newRoot as a cobra constructor. It uses the streams
// of its cobra.Command and handles signals itself. Its errors may have a method ExitCode() int.
//
// No goroutine outlives a command.
package command
