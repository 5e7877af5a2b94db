// Package recovery lets a cluster continue after permanent quorum loss. [Recoverer] describes the
// steps. They run in the goroutine of the request.
package recovery
