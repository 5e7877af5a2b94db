// Package tokens rotates and revokes named tokens through the catalog, which package access obeys.
//
// No secret passes through it: a client generates the new one, and sends its hash. The node waits for
// [Server.Run], which also passes on the revocations that were made in its tokens file.
package tokens
