package api

// The cluster's definition: its tables, connectors and exports.

import (
	"encoding/json"
	"time"

	"nyala/configs"
)

// Definition is one revision as YAML, with *** for secrets: GET /api/v1/definition.
type Definition struct {
	Revision uint64 `json:"revision"` // 0 before the first; Text is then from the node's file
	Text     string `json:"text"`
	Newest   uint64 `json:"newest,omitempty"` // set if Revision is an earlier one
	Format   int    `json:"format,omitempty"` // the cluster's data format; releases up to 0.7.0 omit it
}

// Revision is an element of GET /api/v1/definition/revisions.
type Revision struct {
	Revision uint64    `json:"revision"`
	Time     time.Time `json:"time"`
	Author   string    `json:"author,omitempty"` // the token's name
	Origin   string    `json:"origin"`
	Summary  string    `json:"summary"`
}

// The origins of a revision.
const (
	OriginFiles   = "files"
	OriginApply   = "apply"
	OriginRebuild = "rebuild"
	OriginDrop    = "drop"
	OriginUpgrade = "upgrade"
	OriginCreate  = "create_tables"
)

// Tableless is a topic that matches a connector with create_tables, but has no table.
type Tableless struct {
	Connector string `json:"connector"`
	Topic     string `json:"topic,omitempty"` // "" if Why is about the connector
	Why       string `json:"why"`             // with the remedy
	Note      bool   `json:"note,omitempty"`  // it is not unhealthy
}

// Acknowledged is the response of POST /api/v1/connectors/{connector}/acknowledge.
type Acknowledged struct {
	Changes []string `json:"changes"` // what the status no longer reports
}

// ApplyRequest is the body of POST /api/v1/definition.
type ApplyRequest struct {
	configs.Submission
	DryRun     bool    `json:"dry_run,omitempty"`
	Rebuild    bool    `json:"rebuild,omitempty"`     // rebuild a table that cannot be changed in place
	IfRevision *uint64 `json:"if_revision,omitempty"` // reject the request unless this is the newest
}

// DefinitionRejected is the error code for an invalid definition. The message has one paragraph for
// each error.
const DefinitionRejected = "definition_rejected"

// Plan is the response to an ApplyRequest.
type Plan struct {
	Revision uint64           `json:"revision"` // the newest after the request
	Applied  bool             `json:"applied"`  // the request created that revision
	Changes  []configs.Change `json:"changes"`
	Warnings []string         `json:"warnings,omitempty"`
	Rebuild  string           `json:"rebuild,omitempty"` // the table to rebuild; its swap creates the next revision
	Tested   []string         `json:"tested,omitempty"`  // a sentence for each new destination that nodes have probed successfully
	Trials   []Trial          `json:"trials,omitempty"`  // of a dry run: one for each new or changed connector
}

// Trial is what a connector would make of the newest records of its topics.
type Trial struct {
	Connector string   `json:"connector"`
	Table     string   `json:"table"`
	Topics    []string `json:"topics,omitempty"` // those that were sampled
	Records   int      `json:"records"`
	Rejected  int      `json:"rejected"`         // bad records
	Reason    string   `json:"reason,omitempty"` // an example of their most common error
	Skipped   int      `json:"skipped"`          // records that a filter or another setting skips
	Rescued   int      `json:"rescued"`          // records with a value that did not fit its column
	Rows      int      `json:"rows"`
	Deletes   int      `json:"deletes"`

	// Examples are a few of the rows. A long value is replaced by its size.
	Examples []json.RawMessage `json:"examples,omitempty"`
	// HiddenBy is set instead if the rows may reveal a field that this current connector hashes or drops.
	HiddenBy string `json:"hidden_by,omitempty"`

	EmptyColumns     []string `json:"empty_columns,omitempty"`     // null or at their default in all rows
	MissingTopics    []string `json:"missing_topics,omitempty"`    // those that do not exist
	UnmatchedPattern string   `json:"unmatched_pattern,omitempty"` // the topics_regex, if it matches no topic
	Error            string   `json:"error,omitempty"`             // why the trial is incomplete
}

// RevisionProgress is the state of the newest revision: GET /api/v1/definition/progress.
type RevisionProgress struct {
	Revision uint64   `json:"revision"`
	InForce  bool     `json:"in_force"`
	Waits    []string `json:"waits,omitempty"` // each completes "waiting for"
	// Rebuild is the running rebuild, or nil. RebuildError says why the last one stopped.
	Rebuild      *Rebuild `json:"rebuild,omitempty"`
	RebuildError string   `json:"rebuild_error,omitempty"`
}

// Rebuild is the progress of a table's rebuild.
type Rebuild struct {
	Table    string `json:"table"`
	Revision uint64 `json:"revision"` // that its swap creates
	Step     string `json:"step"`     // for people
	Copied   int64  `json:"copied"`
	Rows     int64  `json:"rows"`

	RemainingSeconds int64 `json:"remaining_seconds,omitempty"` // of the copying; absent if unknown
}
