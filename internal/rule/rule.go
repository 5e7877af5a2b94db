// Package rule names each change in how records are decoded, and the version from which it applies.
//
// A record that is read again after an upgrade must become the same row, or the same bad record, as
// before. A connector's stored settings therefore have a version of the rules (decode.Rules), and
// the decoders keep the behaviour of every earlier version, even where it was wrong. Code checks
// for a rule by its name, instead of comparing versions:
//
//	if rule.Applies(rule.EndOfDay, options.Rules) {
//
// docs/internals/architecture.md explains how to add a rule.
package rule

// Rule is one behaviour of the decoders. Its value is the first version that has the behaviour, and
// must not change after a release. Rules of the same version are therefore equal.
type Rule uint8

// Applies reports whether a version of the rules has r. The version is a decode.Rules, which this
// package cannot import, and 0 means the newest.
func Applies[Version ~uint8](r Rule, version Version) bool {
	// Decoders call this for each value. The version 0 wraps around, which saves a second comparison.
	return Rule(version-1) >= r-1
}

// Version 2 accepts values in the forms that programs really write.
const (
	// LenientConversions accepts more spellings of times, numbers and booleans, such as the text
	// "t" for a bool column. The earlier conversions are in the files named first.go.
	LenientConversions Rule = 2
	// MissingKafkaTimestamp treats Kafka's timestamp -1 as no value, instead of as a time in 1969.
	MissingKafkaTimestamp Rule = 2
	// DeleteNeedsFullKey rejects a delete that lacks a primary key column. For example, it no
	// longer deletes the row of the default tenant if the record names no tenant.
	DeleteNeedsFullKey Rule = 2
	// DeletedField reads a JSON value with "__deleted":"true" as a delete, under write: changes.
	DeletedField Rule = 2
	// WrappedJSON finds a JSON object after a registry's header or a byte-order mark, or inside a
	// JSON string, such as "{\"id\":1}".
	WrappedJSON Rule = 2
	// TrailingZeroBytes accepts zero bytes after a JSON object, such as the one that ends a C
	// string.
	TrailingZeroBytes Rule = 2
	// LooseUnmappedFields tolerates invalid JSON, such as Python's None, in a field that no column
	// reads.
	LooseUnmappedFields Rule = 2
	// JSONObjectsInStrings lets the path a.b lead into a string, as in {"a":"{\"b\":1}"}.
	JSONObjectsInStrings Rule = 2
	// RejectEnvelopes rejects an envelope such as {"schema":...,"payload":...} if no column reads
	// it, instead of storing a row of nulls.
	RejectEnvelopes Rule = 2
	// TombstoneKeyForms reads more forms of a tombstone's key, such as a UUID of 16 bytes.
	TombstoneKeyForms Rule = 2
	// RejectUnreadableKeys rejects a key that is neither plain text nor JSON, such as Struct{id=1}.
	RejectUnreadableKeys Rule = 2
	// OtherFormatAdvice names the format of a value that is not JSON, such as gzip, in the error.
	OtherFormatAdvice Rule = 2
)

// Version 3 came with data format 6. It corrects how keys, change events, Avro and Protobuf are
// read.
const (
	// Editions lets a connector choose other results with edition: 2, such as null instead of a
	// column's default. The configuration reference lists them.
	Editions Rule = 3
	// GlueHeaders skips the header that AWS Glue's serializers write before JSON or Protobuf.
	GlueHeaders Rule = 3
	// AvroHeaders skips a header before Avro whose schema is in a file, such as the header of
	// Avro's single-object encoding.
	AvroHeaders Rule = 3
	// RepeatedAvroTypes accepts an Avro schema whose references repeat a definition, for example if
	// two of them spell out the record Address.
	RepeatedAvroTypes Rule = 3
	// ObjectsInStrings lets the path a.b lead into a string field a that holds {"b":1}, in Avro,
	// Protobuf and Debezium's JSON.
	ObjectsInStrings Rule = 3
	// OneofNames fills a string column that reads a Protobuf oneof with the name of the field that
	// is set, such as "card" for the oneof payment.
	OneofNames Rule = 3
	// DeclaredMessageIndexes counts only the messages that a Protobuf schema's text declares when
	// it follows Confluent's message indexes. For example, a map's implied entry type does not
	// count.
	DeclaredMessageIndexes Rule = 3
	// SchemaIDsBySubject looks a schema id up under the topic's subject, such as orders-value,
	// because two contexts of a registry may use the same id.
	SchemaIDsBySubject Rule = 3
	// TombstoneKeyFromAdd accepts a tombstone if the primary key comes only from add, as with add:
	// {id: key}.
	TombstoneKeyFromAdd Rule = 3
	// BitsAsNumbers converts the bytes of a BIT value for a numeric column, such as b'101' to 5.
	BitsAsNumbers Rule = 3
	// WallClockZones reads a typed time without a zone, such as MySQL's DATETIME, in the configured
	// zone instead of in UTC.
	WallClockZones Rule = 3
	// WidenOnOverflow lets schema evolution widen a column for a value that is too large, such as
	// 300 for an int8.
	WidenOnOverflow Rule = 3
	// DebeziumEventMetadata reads more of a change event than its row. For example, a delete also
	// fills the version column and the columns that name its source table, and an update's before
	// shows whether its key has changed. The rule also accepts infinite times.
	DebeziumEventMetadata Rule = 3
	// DebeziumCloudEvents recognizes a change event that is the data of a CloudEvent, such as
	// {"before":null,"after":{...}} with its op in an attribute.
	DebeziumCloudEvents Rule = 3
	// DebeziumDocuments reads a row that is JSON in a string, as MongoDB's connector and the outbox
	// router write it: "after":"{\"id\":1}".
	DebeziumDocuments Rule = 3
	// DebeziumPlaceholderForms recognizes __debezium_unavailable_value also in hexadecimal, and in
	// arrays of any element type.
	DebeziumPlaceholderForms Rule = 3
	// DebeziumConfirmedKeys checks a doubtful key value of a delete against the rest of the record.
	// For example, Debezium writes 0 for a column that PostgreSQL did not send.
	DebeziumConfirmedKeys Rule = 3
	// DebeziumRegisteredTypes uses the registry's schema to decide an ambiguous JSON value, such as
	// a decimal in base64.
	DebeziumRegisteredTypes Rule = 3
	// TruncationChecksOrigin stops at a truncation that would also delete the rows of another
	// source table, for example if two shards share a topic.
	TruncationChecksOrigin Rule = 3
	// FramingAdvice names the framing of a rejected value, such as an Avro container file, in the
	// error.
	FramingAdvice Rule = 3
	// KeyFormatAdvice suggests key_format: binary in the error about a key that looks like a binary
	// number, such as one from Kafka's LongSerializer.
	KeyFormatAdvice Rule = 3
)

// Version 4 came with data format 7.
const (
	// NestedBatches reads rows from arrays within arrays, as with rows: orders[].items.
	NestedBatches Rule = 4
	// EvolveEnclosingFields lets schema evolution add columns for the fields around a batch, such
	// as host in {"host":"a","rows":[...]}.
	EvolveEnclosingFields Rule = 4
	// UnicodeColumnNames keeps letters outside ASCII in the name of a new column, such as größe.
	UnicodeColumnNames Rule = 4
	// AvroSchemaComments ignores comments, such as /* cents */, in an Avro schema from a registry.
	AvroSchemaComments Rule = 4
	// StrictEightByteKeys needs more evidence before it takes the start of a key of 8 bytes for a
	// schema id. For example, the numbers from Kafka's LongSerializer usually start with a zero
	// byte too.
	StrictEightByteKeys Rule = 4
	// ExactWholeFloats keeps all digits of a float for an integer, decimal or timestamp column:
	// 2^60 is 1152921504606846976, and not 1152921504606847000.
	ExactWholeFloats Rule = 4
	// FloatTwins lets a float64 column take an Avro value such as 1.5 that does not fit the
	// nullable integer column beside it.
	FloatTwins Rule = 4
	// EndOfDay reads the time 24:00:00 as the start of the next day.
	EndOfDay Rule = 4
	// DatesAsTimestamps reads a typed date, such as Avro's, as its midnight for a timestamp column.
	DatesAsTimestamps Rule = 4
	// RejectChangeEnvelopes extends RejectEnvelopes to the change events of tools such as Maxwell.
	RejectChangeEnvelopes Rule = 4
	// RejectLengthPrefix rejects a Protobuf message with its length in front, as Java's
	// writeDelimitedTo writes it, unless length_prefixed is set.
	RejectLengthPrefix Rule = 4
)

// Version 5 came with data format 8.
const (
	// LosslessConversions accepts a value only if it converts back, if the connector rescues values
	// or the table declares its source. For example, "007" does not fit an integer column.
	LosslessConversions Rule = 5
	// DerivedColumns makes every writer maintain the columns with rescued values and cell versions.
	// For example, a merge that sets price removes the price that was rescued earlier.
	DerivedColumns Rule = 5
	// GuessedTypes lets schema evolution guess a type from a value's content, such as a timestamp
	// from "2024-01-02T03:04:05Z". It needs rescue and edition 2.
	GuessedTypes Rule = 5
	// ExtendedJSONTypes gives a new column the type that a MongoDB value names, as {"$date":...}
	// does.
	ExtendedJSONTypes Rule = 5
	// HashedCopies hides a hashed field in all columns outside the primary key, for example in a
	// json column that holds the object around it.
	HashedCopies Rule = 5
	// LargerBatches lets the rows of a batch exceed 32 MiB, if they have at most 52 MiB together
	// with their record.
	LargerBatches Rule = 5
	// SourceChecks checks change events against their source table, for example to notice that its
	// primary key has changed.
	SourceChecks Rule = 5
	// MoreEnvelopeOperations knows more operations of the built-in envelopes, such as Canal's INIT.
	MoreEnvelopeOperations Rule = 5
	// PaddedBinary pads the value of a source column such as BINARY(16) to its width.
	PaddedBinary Rule = 5
	// KeepUnloggedColumns keeps the stored value of a column that an update from MySQL's binlog
	// lacks, as with binlog_row_image=MINIMAL.
	KeepUnloggedColumns Rule = 5
	// SkipPartitionTruncations does not empty the table for an event such as ALTER TABLE t TRUNCATE
	// PARTITION p.
	SkipPartitionTruncations Rule = 5
	// GoldenGateTimes accepts a colon between the date and the time, as in 2006-01-02:15:04:05.
	GoldenGateTimes Rule = 5
	// MongoDBEmptyLookups skips the update of a part of an array or object if it has
	// "fullDocument":null, because the document's delete follows.
	MongoDBEmptyLookups Rule = 5
	// MongoDBBareNaN accepts NaN and Infinity without quotes in a MongoDB event, as in
	// {"score":NaN}.
	MongoDBBareNaN Rule = 5
	// HBaseDroppedCellDeletes applies the delete of a cell whose column was dropped, which matters,
	// for example, if it is the last cell of its row.
	HBaseDroppedCellDeletes Rule = 5
	// HBaseEmptyCellsAreBinary gives the type binary to a new column whose first value is "".
	HBaseEmptyCellsAreBinary Rule = 5
	// OTLPListsInvalidText tolerates text that is not UTF-8 if no column reads a field, for example
	// while config infer lists the fields.
	OTLPListsInvalidText Rule = 5
	// OTLPLogTime adds the field time_or_observed, which has the observed time of a log record
	// whose own time is 0.
	OTLPLogTime Rule = 5
)

// Version 6 came with data format 9.
const (
	// HashedInAnyCase also hides the field Email if the field email is hashed.
	HashedInAnyCase Rule = 6
	// ExpiryBounds rejects an implausible time in the expiry column, such as 0.
	ExpiryBounds Rule = 6
	// TypedJSON compares a JSON value in a connector's where by its own type, so that 9 is less than
	// 100, and lets a path such as props.plan enter it.
	TypedJSON Rule = 6
	// FilterSeesRequiredNulls lets a condition such as user_id is not null skip a record without that
	// value, even if the column is required.
	FilterSeesRequiredNulls Rule = 6
	// MisreadTimes rejects a number that seems to be in a coarser unit, such as 1795000000 for
	// milliseconds, if its column has a merge rule or rounds its times.
	MisreadTimes Rule = 6
)

// Version 7 came with data format 10.
const (
	// ColumnBounds rejects a time that is beyond the past or future of its column, such as a version in
	// the year 2106.
	ColumnBounds Rule = 7
	// SkipRepeatedDeletes skips a tombstone that directly follows Debezium's delete event, in a table with a
	// version column. For example, it no longer removes a row that is newer than that event.
	SkipRepeatedDeletes Rule = 7
	// MisreadDeletes rejects a delete whose key has a time in another unit, such as 1795000000 for
	// milliseconds, if the bounds of that column reject the row too.
	MisreadDeletes Rule = 7
	// WholeMeasurements gives a new column the type float64 if its first value is a whole number that may
	// be a measurement, such as "power":0. It needs GuessedTypes.
	WholeMeasurements Rule = 7
)
