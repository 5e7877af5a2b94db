// Package serializers uses third-party libraries to write the same events in JSON, Avro and
// Protobuf, so that tests can check that the decoders produce identical rows.
//
// Go libraries write random events in every test run. With the build tag external, Confluent's
// Python serializers and Java libraries write a table of values for each type. That requires
// python3 with venv, mvn and a JDK.
package serializers
