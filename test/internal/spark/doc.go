// Package spark runs old versions of Apache Spark for tests, and sends them SQL. It needs a JDK, and mvn
// to download the jars once.
//
//	s := spark.Start(t, spark.V33, spark.S3A(address, accessKey, secretKey))
//	rows, err := s.SQL("select count(*) as n from parquet.`s3a://lake/events`") // {"n":42}
//
// Spark has its default settings, except that it listens only on the loopback interface, runs on one
// core, and uses UTC.
package spark
