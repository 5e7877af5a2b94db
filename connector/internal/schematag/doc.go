// Package schematag ties a request to the columns by which its client has encoded it.
//
// A schema's version would not do, because a table that is dropped and created again repeats the
// versions. A tag is a hash of what a client relies on, so it also survives a rebuild or a restore
// that changes no column.
package schematag
