// Package tutorial runs the commands of docs/tutorial.md in a shell, against an embedded Kafka broker.
package tutorial
