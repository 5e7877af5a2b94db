package api

// JSON types for backups and restores.

import "time"

// OriginRestore is the Revision.Origin of a completed restore.
const OriginRestore = "restore"

// BackupSchedule is an element of the backups section, as it appears in Status.
type BackupSchedule struct {
	To           string  `json:"to"`
	EverySeconds float64 `json:"every_seconds"`
	Node         string  `json:"node,omitempty"` // the node that writes it
	State        string  `json:"state"`          // as of an Export
	Reason       string  `json:"reason,omitempty"`
	Last         string  `json:"last,omitempty"` // the id of this cluster's newest complete backup there
	// AgeSeconds is the age of the last backup or, if there is none, how long one has been due.
	AgeSeconds     float64 `json:"age_seconds"`
	FailingSeconds float64 `json:"failing_seconds,omitempty"`
	// None means that the node has listed the destination, and found no backup of this cluster. With
	// neither None nor Last, it is not known whether there is one.
	None bool `json:"none,omitempty"`
	// OverdueSeconds is how much older than two intervals and a minute the last backup is.
	OverdueSeconds int64 `json:"overdue_seconds,omitempty"`
}

// Backup describes a complete backup.
type Backup struct {
	ID      string        `json:"id"`
	Cluster string        `json:"cluster"`
	Time    time.Time     `json:"time"` // it has everything that was acknowledged before
	Tables  []BackupTable `json:"tables"`
	Bytes   int64         `json:"bytes"` // including the objects that it shares with other backups
	// Lacks is set if the backup is incomplete. It has the tables that were damaged when it was taken.
	Lacks []LackedTable `json:"lacks,omitempty"`
}

// LackedTable is a table that an incomplete backup lacks.
type LackedTable struct {
	Name   string `json:"name"`
	Reason string `json:"reason"`
}

// BackupTable is a table of a backup or restore.
type BackupTable struct {
	Name       string   `json:"name"`
	Rows       int64    `json:"rows"`
	Bytes      int64    `json:"bytes"` // of one replica
	Replicas   int      `json:"replicas"`
	Connectors []string `json:"connectors,omitempty"`
}

// BackupEvent is a line of the response to POST /api/v1/backups or /api/v1/restore. Only the last
// line has Backup or Restore.
type BackupEvent struct {
	Step     string       `json:"step,omitempty"`
	Bytes    int64        `json:"bytes"`              // uploaded or verified so far
	Progress *Progress    `json:"progress,omitempty"` // of Step
	Backup   *Backup      `json:"backup,omitempty"`
	Restore  *RestorePlan `json:"restore,omitempty"`
	Warnings []string     `json:"warnings,omitempty"`
}

// RestoreRequest is the body of POST /api/v1/restore.
type RestoreRequest struct {
	From        string   `json:"from"`
	Backup      string   `json:"backup,omitempty"` // "" means the newest
	Table       string   `json:"table,omitempty"`  // "" means all
	As          string   `json:"as,omitempty"`
	HashSecrets []string `json:"hash_secrets,omitempty"`
	RetainAll   bool     `json:"retain_all,omitempty"` // remove range.retain and expire from the tables
	DryRun      bool     `json:"dry_run,omitempty"`
	// WithoutDefinition restores the rows and checkpoints, but adds nothing to the definition.
	WithoutDefinition bool `json:"without_definition,omitempty"`
	// AcceptTimestamps accepts a backup whose timestamps are far ahead of the cluster's.
	AcceptTimestamps bool `json:"accept_timestamps,omitempty"`
	// ColdTo is the prefix to which the backup's cold files go. "" puts them on the local disks.
	ColdTo string `json:"cold_to,omitempty"`
}

// RestorePlan is what a restore creates, under the new names.
type RestorePlan struct {
	Backup
	Revision uint64 `json:"revision"`        // that it stores when it is complete
	Begun    bool   `json:"begun"`           // by this request, or an equal one
	Space    string `json:"space,omitempty"` // for people: the disk space that it needs, and what is free
}

// RestoreProgress is the response to GET /api/v1/restore. In Local, it has one node's Copied and
// Errors.
type RestoreProgress struct {
	Backup   string   `json:"backup,omitempty"` // "" if no restore is running
	Revision uint64   `json:"revision"`         // that it stores when it is complete
	Copied   int64    `json:"copied"`
	Bytes    int64    `json:"bytes"` // of all replicas
	Errors   []string `json:"errors,omitempty"`

	RemainingSeconds int64 `json:"remaining_seconds,omitempty"` // absent if unknown
}
