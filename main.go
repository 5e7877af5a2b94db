// Nyala reads Kafka topics into replicated, updatable, columnar tables.
package main

import (
	"os"

	"nyala/connector/command"
	"nyala/tools/demo"
	"nyala/tools/perf"
)

func main() {
	tools := command.Tools{Demo: demo.Command, Perf: perf.Command, Manual: manual}
	os.Exit(command.Main(os.Args[1:], os.Stdin, os.Stdout, os.Stderr, os.LookupEnv, tools))
}
