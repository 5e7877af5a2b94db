// Package glue tests a node process with moto, which imitates AWS Glue and S3, and with PyIceberg's
// Glue catalog. Run it with make suite NAME=catalogs.
//
// The suite needs python3 with venv.
package glue
