// Package inert keeps user text from being executed by the program that displays it: a terminal
// interprets control characters as commands, and a spreadsheet interprets some cells as formulas.
//
// The package has no goroutines.
package inert
