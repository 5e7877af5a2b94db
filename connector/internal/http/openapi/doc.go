// Package openapi builds an OpenAPI 3.1 document from descriptions of routes. It derives the schemas
// from Go types by the rules of encoding/json, so they cannot differ from what is sent.
package openapi
