// Package openapi tests a secured cluster against its OpenAPI document with schemathesis. Run it with
// make suite NAME=openapi.
//
// The suite needs python3 with venv.
package openapi
