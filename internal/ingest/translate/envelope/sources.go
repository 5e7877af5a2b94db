package envelope

// The built-in envelopes.

import (
	"cmp"
	"fmt"
	"slices"

	"nyala/ingest/decode"
	"nyala/internal/mirror"
)

// Source describes the events of one producer. Stored settings name the built-in ones, so a change
// of one of them changes the outcomes of stored connectors.
type Source struct {
	decode.ChangeEnvelope
	Drop       []string // operations after which the source table no longer exists
	Incomplete []string // paths that mark an event whose row is missing its values
	Patch      string   // path of MongoDB's description of an update, which stands in for the row
	KeyNames   string   // path of the list of the key's columns
	FullRow    string   // the operation whose row has all columns, unless DDL always tells of them
	Binlog     bool     // the events are those of MySQL's binary log, and sql has their DDL
	// Effects are those of the operations that change rows without an event for each.
	Effects effects

	// These name the settings at the source with which its events have the key, and the entire row.
	ForKey, ForRow string

	actions map[string]action // by operation; set by Resolve
	listed  map[string]bool   // the operations whose action the user has chosen; likewise
}

type list = []string

type effects = map[string]mirror.Kind

var sources = map[string]Source{
	"": {ForKey: "send it in row, before or key", ForRow: "send all columns in row or before"},
	"canal": {
		ChangeEnvelope: decode.ChangeEnvelope{Op: "type", Row: "data", Before: "old", Types: "mysqlType", Table: list{"database", "table"},
			Upsert: list{"INSERT", "UPDATE", "INIT"}, Delete: list{"DELETE"}, Truncate: list{"TRUNCATE"},
			Skip: list{"CREATE", "ALTER", "RENAME", "CINDEX", "DINDEX", "QUERY", "GTID", "XACOMMIT", "XAROLLBACK", "MHEARTBEAT",
				"TIDB_WATERMARK", "DDL"}},
		Drop: list{"ERASE"}, Incomplete: list{"_tidb.onlyHandleKey", "_tidb.claimCheckLocation"}, KeyNames: "pkNames",
		Binlog: true, Effects: effects{"ERASE": mirror.DroppedTable, "RENAME": mirror.RenamedTable},
		ForKey: "give the source table a primary key, and set binlog_row_image=FULL",
		ForRow: "set binlog_format=ROW and binlog_row_image=FULL; in TiCDC, set large-message-handle-option=none",
	},
	"maxwell": {
		ChangeEnvelope: decode.ChangeEnvelope{Op: "type", Row: "data", Before: "old", Table: list{"database", "table"},
			Upsert: list{"insert", "update", "bootstrap-insert"}, Delete: list{"delete"},
			Skip: list{"bootstrap-start", "bootstrap-complete", "table-create", "table-alter", "database-create", "database-alter"}},
		Drop: list{"table-drop", "database-drop"}, Incomplete: list{"reason"}, KeyNames: "primary_key_columns",
		Binlog: true, FullRow: "insert", Effects: effects{"table-drop": mirror.DroppedTable, "database-drop": mirror.DroppedDatabase},
		ForKey: "give the source table a primary key, and set output_primary_key_columns=true",
		ForRow: "set binlog_row_image=FULL and encrypt=none, and raise kafka.max.request.size for large rows",
	},
	"dms": {
		ChangeEnvelope: decode.ChangeEnvelope{Op: "metadata.operation", Row: "data", Before: "before-image",
			Table:  list{"metadata.schema-name", "metadata.table-name"},
			Upsert: list{"load", "insert", "update"}, Delete: list{"delete"}, Truncate: list{"truncate-table"},
			Skip: list{"create-table", "rename-table", "add-column", "drop-column", "rename-column", "column-type-change",
				"change-columns"}},
		Drop: list{"drop-table"}, KeyNames: "control.table-def.primary-key",
		Effects: effects{"drop-table": mirror.DroppedTable, "rename-table": mirror.RenamedTable, "rename-column": mirror.RenamedColumn},
		ForKey:  "give the source table a primary key, and set IncludeControlDetails=true on the endpoint or partition by the key",
		ForRow:  "log all columns at the source, and set ColumnFilter=all in the task's BeforeImageSettings",
	},
	"goldengate": {
		ChangeEnvelope: decode.ChangeEnvelope{Op: "op_type", Row: "after", Before: "before", Table: list{"table"},
			Upsert: list{"I"}, Merge: list{"U"}, Delete: list{"D"}, Truncate: list{"T"}},
		KeyNames: "primary_keys", FullRow: "I",
		ForKey: "log the key with ADD TRANDATA, and set format.includePrimaryKeys=true or add ${primarykeycolumns[primary_keys]}",
		ForRow: "log all columns with ADD TRANDATA ALLCOLS, and set LOGALLSUPCOLS or NOCOMPRESSUPDATES in Extract",
	},
	"mongodb": {
		ChangeEnvelope: decode.ChangeEnvelope{Op: "operationType", Row: "fullDocument", Key: "documentKey", Table: list{"ns.db", "ns.coll"},
			Upsert: list{"insert", "replace", "update"}, Delete: list{"delete"},
			Skip: list{"create", "createIndexes", "dropIndexes", "modify", "shardCollection", "reshardCollection",
				"refineCollectionShardKey"}},
		Drop: list{"drop", "dropDatabase", "rename", "invalidate"}, Incomplete: list{"splitEvent"}, Patch: "updateDescription",
		Effects: effects{"drop": mirror.DroppedTable, "dropDatabase": mirror.DroppedDatabase, "rename": mirror.RenamedTable},
		ForKey:  "keep documentKey in the connector's pipeline, and use an _id of one type as the primary key",
		ForRow:  "set change.stream.full.document=updateLookup",
	},
}

// action is what an operation does. The zero value is an unknown operation.
type action uint8

const (
	upsert action = iota + 1
	merge
	remove
	truncate
	skip
	drop
)

func (a action) changesRows() bool { return a == upsert || a == merge || a == remove }

// Resolve returns the built-in envelope that e is like, with the paths and operations that e sets.
func Resolve(e *decode.ChangeEnvelope) (*Source, error) {
	s, ok := sources[e.Like]
	if !ok {
		return nil, fmt.Errorf("envelope %q needs a newer release: upgrade nyala on this node", e.Like)
	}
	s.Op = cmp.Or(e.Op, s.Op)
	s.Row = cmp.Or(e.Row, s.Row)
	s.Before = cmp.Or(e.Before, s.Before)
	s.Like = e.Like
	s.Key = cmp.Or(e.Key, s.Key)
	s.Types = cmp.Or(e.Types, s.Types)
	s.Only = e.Only
	if e.Table != nil {
		s.Table = e.Table
	}
	s.BeforePrefix = e.BeforePrefix
	s.actions = map[string]action{}
	s.listed = map[string]bool{}
	for _, op := range slices.Concat(e.Upsert, e.Truncate, e.Skip) {
		s.listed[op] = true
	}
	for _, op := range s.Drop {
		s.actions[op] = drop
	}
	for _, e := range []*decode.ChangeEnvelope{&s.ChangeEnvelope, e} {
		for a, ops := range [...]list{upsert: e.Upsert, merge: e.Merge, remove: e.Delete, truncate: e.Truncate, skip: e.Skip} {
			for _, op := range ops {
				s.actions[op] = action(a)
			}
		}
	}
	return &s, nil
}

func (s *Source) actionOf(event Object) action { return s.actions[string(Content(event.At(s.Op)))] }

// Knows reports whether the source lists an event's operation.
func (s *Source) Knows(event Object) bool { return s.actionOf(event) != 0 }

// ChangesRows reports whether an event is an insert, an update or a delete.
func (s *Source) ChangesRows(event Object) bool { return s.actionOf(event).changesRows() }

// Merges reports whether an envelope has partial updates.
func Merges(e *decode.ChangeEnvelope) bool {
	s := sources[e.Like]
	return s.Patch != "" || len(s.Merge)+len(e.Merge) > 0
}

// NamesTable reports whether a column takes a part of the name of the source table.
func NamesTable(o *decode.Options, column int) bool {
	s, err := Resolve(o.Envelope)
	path := o.Fields[o.Schema.Columns[column].Name]
	return err == nil && slices.ContainsFunc(s.Table, func(part string) bool { return path == decode.EnclosingPrefix+part })
}
