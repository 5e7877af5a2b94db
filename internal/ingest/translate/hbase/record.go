// Package hbase reads the records of the Kafka proxy of Apache's hbase-connectors.
//
// A record is one cell or one delete, and becomes a merge into a table with cell versions
// (batch.CellVersions). Only the timestamps order the cells of a row: clients can choose them, and
// replication repeats and reorders its batches.
package hbase

import (
	"encoding/binary"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"nyala/ingest/decode/avro"
	"nyala/store/batch"
)

// Record is an HBaseKafkaEvent, whose fields are in this order in bare Avro.
type Record struct {
	Row                             []byte
	Timestamp                       int64
	Delete                          bool
	Value, Qualifier, Family, Table []byte
}

// Parse reports false unless s is exactly one record. The result aliases s.
func Parse(s []byte) (r Record, ok bool) {
	at := 0
	r.Row, at = avro.ReadBytes(s, 0)
	if at < 0 {
		return r, false
	}
	timestamp, n := binary.Varint(s[at:])
	at += n
	if n <= 0 || at == len(s) || s[at] > 1 {
		return r, false
	}
	r.Timestamp = timestamp
	r.Delete = s[at] == 1
	at++
	for _, field := range []*[]byte{&r.Value, &r.Qualifier, &r.Family, &r.Table} {
		*field, at = avro.ReadBytes(s, at)
		if at < 0 {
			return r, false
		}
	}
	return r, at == len(s) && len(r.Row) > 0 && len(r.Family) > 0 && len(r.Table) > 0 && r.Timestamp >= 0
}

// Cell returns family:qualifier. A delete without a qualifier is that of a family, and HBase deletes
// a row by deleting each family.
func (r *Record) Cell() string {
	if r.deletesFamily() {
		return escape(r.Family) + ":" + batch.AllCells
	}
	return escape(r.Family) + ":" + escape(r.Qualifier)
}

func (r *Record) deletesFamily() bool { return r.Delete && len(r.Qualifier) == 0 }

// escape writes bytes as HBase's shell does, but keeps printable UTF-8. Different names stay different.
func escape(name []byte) string {
	var text strings.Builder
	for len(name) > 0 {
		c, n := utf8.DecodeRune(name)
		if c == utf8.RuneError || c == '\\' || !unicode.IsPrint(c) || string(name) == batch.AllCells {
			n = 1
			fmt.Fprintf(&text, `\x%02X`, name[0])
		} else {
			text.WriteRune(c)
		}
		name = name[n:]
	}
	return text.String()
}
