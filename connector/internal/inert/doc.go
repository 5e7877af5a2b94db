// Package inert keeps users' text from being executed by what displays it: a terminal takes control
// characters as commands, and a spreadsheet takes some cells as formulas.
//
// The package has no goroutines.
package inert
