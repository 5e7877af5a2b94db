// Package wait provides sleeps and retries that end with a context, exponential backoffs, bounded
// concurrency, and computations that concurrent callers share.
//
// No backoff gives up, unlike the library's default, which stops after 15 minutes. A backoff is not
// safe for concurrent use.
package wait
