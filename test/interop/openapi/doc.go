// Package openapi tests a secured cluster against its OpenAPI document with schemathesis. Run it with
// make test-openapi.
package openapi
