// Package write takes rows that do not come from Kafka: POST /api/v1/tables/{table}/rows.
//
// A request names a source and a sequence number. It goes in four steps:
//
//  1. Decode. All rows are read and given their tablets. A bad one ends the request.
//  2. Begin. The catalog binds the number to a checksum of the body, and gives the rows offsets.
//  3. Apply. The rows go to their tablets as the records of the source "writer:NAME".
//  4. Finish. The catalog notes the answer.
//
// Why this is exactly once. Whoever sends rows of a number has the same body, so the same rows at
// the same offsets, which is all that the ledgers need. The next number begins only when this one
// is finished: else its offsets would pass rows that some tablet lacks. A finished request is
// answered from the catalog, and wakes no tablet.
//
// The ledgers alone would not do. They cannot tell another body from a repetition, and would drop
// it without a word.
//
// The package has no goroutines.
package write
