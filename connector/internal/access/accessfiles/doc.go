// Package accessfiles creates and edits the files of the access section, for the commands nyala access
// and nyala token. Nodes only read them, in package access.
//
// Each file is replaced atomically, because nodes read it at any time. A lock on the directory
// serializes concurrent changes of tokens.
package accessfiles
