// Package tutorial runs the commands of docs/start/tutorial.md in a shell, against an embedded Kafka broker.
package tutorial
