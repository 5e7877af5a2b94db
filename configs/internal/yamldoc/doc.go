// Package yamldoc reads a YAML document strictly, and reports every error with its position, an
// excerpt and a suggestion. Package configs gives the keys their meaning.
//
// A document passes through three steps:
//
//	NewSource           decodes the bytes, tolerates editor artifacts, and finds the secrets
//	Reader.Parse        builds a tree of Nodes, and rejects anchors, aliases and tags
//	Reader.ReadSection  checks a mapping's keys against the Schema
//
// Optional, Required and List then convert a Section's values. They expand ${env:NAME} and
// ${file:PATH} only at this step, so a reference cannot change the structure of the document.
//
// A function that parses a Value returns a Problem, which has no position. Reader.Report turns it
// into a Diagnostic, and redacts secrets in its message and excerpt. Redaction works on the text, so it
// also covers a file that cannot be parsed.
//
// The package has no goroutines or locks, and accesses files and the environment only through a
// Resolver. It is the only package that imports the YAML library, in syntax.go and shape.go.
package yamldoc
