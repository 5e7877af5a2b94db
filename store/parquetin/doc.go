// Package parquetin reads Parquet of any writer, row by row. Package rowset is many times faster,
// but reads only what it wrote itself.
//
// arrow-go decodes the pages. parquet-go's decoders return wrong values for RLE booleans, LZ4 and
// wide deltas, without an error. arrow-go's package pqarrow is not used because it links gRPC.
//
// A value is nil, a bool, an int64, a uint64, a float32, a float64, a string, bytes, a time.Time, a
// LocalTime, a json.Number for a decimal, a []any or a map[string]any. Dates, times of day and UUIDs
// are strings. A damaged file may cause a panic, which the caller recovers.
//
// The package has no goroutines.
package parquetin
