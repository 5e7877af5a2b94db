// Package conformance runs one suite against every client, through the programs in ../drivers, a
// proxy that injects faults, and a real node. Its tests have the build tag external: make suite NAME=clients.
//
// The suite is the data in testdata:
//
//	values.yaml    what each column type accepts, returns and rejects; see columnType
//	faults.yaml    the calls, and the faults that each of their requests suffers; see matrix
//	scenarios/     sequences of calls, faults and schema changes; see scenario and step
//
// What is stored is always judged by the node's own output. To run a part:
//
//	go test -tags external ./test/clients/conformance -languages java -run /java/faults/scan
package conformance
