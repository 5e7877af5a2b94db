// Package serializers lets other people's libraries write the same events in JSON, Avro and
// Protobuf, so that tests can see whether the decoders make the same rows of them.
//
// Go's libraries write random events in every run of the tests. With the build tag foreign,
// Confluent's serializers for Python and Java's libraries write a table of values for each type.
// That needs python3 with venv, mvn and a JDK.
package serializers
