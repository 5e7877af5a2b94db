// Package webhdfs is a client of WebHDFS, the HTTP interface of HDFS.
//
// Each request goes to a NameNode. For the content of a file, the NameNode redirects the client to a
// DataNode. Only the configured NameNodes get the client's Kerberos tickets. The URL of a redirect
// may have a delegation token, so no error quotes a URL.
//
// The client repeats a request until it has found the active NameNode. A repeated request may have
// taken effect before, so each operation says what that means for its result.
//
// An Upload has one goroutine, for which Close and Abort wait. A Client is safe for concurrent use.
package webhdfs
