// Package write implements direct writes, for rows that do not come from Kafka: POST
// /api/v1/tables/{table}/rows.
//
// A request specifies a source and a sequence number, and is processed in four steps:
//
//  1. Decode. All rows are decoded and routed to their tablets. One bad row fails the request.
//  2. Begin. The catalog binds the sequence number to a checksum of the body, and assigns offsets
//     to the rows.
//  3. Apply. The rows are sent to their tablets as records of the source "writer:NAME".
//  4. Finish. The catalog records the response.
//
// This makes requests idempotent. Every attempt with a given sequence number has the same body, and
// therefore the same rows at the same offsets, which is all that the ledgers need to deduplicate
// them. The next number can begin only after this one has finished; otherwise its offsets would
// advance a ledger past rows that the tablet lacks. A retry of a finished request is served from
// the catalog, and wakes no tablet.
//
// The ledgers alone would not be enough. They cannot distinguish a different body from a retry, and
// would discard it silently.
//
// The package has no goroutines.
package write
