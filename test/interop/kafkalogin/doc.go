// Package kafkalogin tests the logins to Kafka and the schema registry, from the configuration file
// on.
//
// Without a build tag, the tests use kfake and mocks. With the tag external (make suite NAME=login), the built
// binary logs in to Apache Kafka, with an OIDC provider and an MIT KDC. All servers listen on
// loopback, and TestMain disables every source of AWS keys outside of the tests.
//
// The suite needs a JDK, mvn, npm, openssl, krb5-kdc and krb5-admin-server.
package kafkalogin
