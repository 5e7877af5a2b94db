// Package web contains what all of a node's HTTP routes share: errors with a status and a code, URL
// parameter parsing, and responses that never look complete when they are truncated.
package web
