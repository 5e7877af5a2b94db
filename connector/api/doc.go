// Package api defines the JSON that nodes return over HTTP and that commands print. Users' scripts
// depend on it, so fields may be added but never renamed.
package api
