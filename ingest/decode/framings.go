package decode

// The framings of producers other than Confluent's serializers.

import (
	"bytes"
	"cmp"
)

// The sizes of the headers.
//
//	AWS Glue Schema Registry   3, the compression (0 none, 5 zlib), the schema version's UUID
//	Avro single object         0xc3, 1, the schema's CRC-64-AVRO fingerprint, little-endian
const (
	GlueBytes         = 2 + 16
	SingleObjectBytes = 2 + 8
)

// HasGlueHeader reports whether data starts like an uncompressed record of Glue's serializers.
func HasGlueHeader(data []byte) bool { return len(data) >= GlueBytes && data[0] == 3 && data[1] == 0 }

// HasSingleObjectHeader reports whether data starts like Avro's single-object encoding.
func HasSingleObjectHeader(data []byte) bool {
	return len(data) >= SingleObjectBytes && data[0] == 0xc3 && data[1] == 1
}

// adviseFraming names the producer of a value that was rejected, and the setting that would help.
// The signs never reject a value by themselves: stream processors copy headers to other records.
func (row *Row) adviseFraming(r *Record, reason Reason) {
	if reason != BadSyntax && reason != UnknownSchema && reason != BadSchema {
		return
	}
	if advice := framingAdvice(r, row.Options.Given.Value != ""); advice != "" {
		row.Fault.advice = cmp.Or(row.Fault.advice, "; "+advice)
	}
}

func framingAdvice(r *Record, given bool) string {
	const apicurio = "set apicurio.registry.headers.enabled=false and apicurio.registry.as-confluent=true in the producer"
	switch v := r.Value; {
	case bytes.HasPrefix(v, []byte("Obj\x01")):
		return "this is an Avro container file, which is not supported: in NiFi, set the writer's Schema Write Strategy " +
			"to Do Not Write Schema, and set schema_file here"
	case len(v) > GlueBytes && v[0] == 3 && v[1] == 5:
		return "this looks compressed by AWS Glue's serializer: set its compression to NONE, and use Kafka's compression.type"
	case given:
	case HasGlueHeader(v):
		return "this has AWS Glue's header: for Avro or Protobuf, set that format and schema_file"
	case HasSingleObjectHeader(v):
		return "this is Avro's single-object encoding: set format: avro and schema_file"
	case r.Header("apicurio.value.globalId") != nil, r.Header("apicurio.value.contentId") != nil:
		return "Apicurio has put the schema id in a header: set schema_file, or " + apicurio
	case len(v) > 1+8 && bytes.HasPrefix(v, make([]byte, numberBytes)):
		return "this may be Apicurio's 8-byte id: " + apicurio
	case bytes.HasPrefix(r.Header("content-type"), []byte("avro/binary+")):
		return "Azure Schema Registry's serializer has put the schema id in a header: set format: avro and schema_file"
	}
	return ""
}
