// Package codes names the causes on which code in another package, or on another node, decides. A
// sentence is for people: it may be reworded, and it contains names that users choose.
//
// Codes are sent between nodes and appear in the status, so their values never change. A receiver
// treats an unknown code as none.
package codes

import (
	"errors"
	"fmt"
)

// The codes of errors. A command that the catalog rejects has the name of its catalog.Code.
const (
	FileCompacted = "file_compacted" // a compaction has replaced the requested file
	NotAdmitted   = "not_admitted"   // the cluster rejects a node's registration
	NodeReplaced  = "node_replaced"  // catalog.NodeReplaced

	ColdUnavailable = "cold_unavailable" // an object in cold storage cannot be read now
)

// The codes of a node's reason.
const (
	NoLeader    = "no_leader"   // it waits only for the leader of the catalog or of a tablet
	Replica     = "replica"     // one of its replicas is not open, or lags
	Quarantined = "quarantined" // it is not ready because of one of the codes below
)

// The codes of why a node leaves its leaderships and partitions to the others.
const (
	BrokenLink = "broken_link"
	LossyLink  = "lossy_link"
	LostBroker = "lost_broker"
	HungDisk   = "hung_disk"
	FullDisk   = "full_disk"
	SlowDisk   = "slow_disk"
	Probation  = "probation"
)

// The codes of a partition's reason.
const (
	BadRecord      = "bad_record"
	SchemaRegistry = "schema_registry"
	LogDiverged    = "log_diverged" // Kafka has lost stored records, and the catalog says where
	TopicCopied    = "topic_copied" // the table already has records of this topic, from its original
	OtherKafka     = "other_kafka"  // the brokers belong to another cluster than the checkpoints
	PausedDisk     = "paused_disk"
	PausedMemory   = "paused_memory"
	PausedLog      = "paused_log" // its memory holds records that wait for their tablets
)

// The codes of why Kafka holds records back. Partitions and problems have them, except as noted.
const (
	TopicDenied     = "topic_denied"
	GroupDenied     = "group_denied" // only problems
	Quota           = "quota"
	OpenTransaction = "open_transaction"
	OtherConsumer   = "other_consumer" // only partitions; the problem has UnreadPartition
)

// The codes of problems in the status.
const (
	CatalogQuorum    = "catalog_quorum"
	CutOff           = "cut_off"
	DeadLetters      = "dead_letters"
	UnreadableTopic  = "unreadable_topic"
	StoppedPartition = "stopped_partition"
	UnreadPartition  = "unread_partition"
	LargeTablet      = "large_tablet"
	HeldHistory      = "held_history"  // a reader keeps much disk space
	RackQuorum       = "rack_quorum"   // a rack holds a quorum, until replicas have moved
	TooFewRacks      = "too_few_racks" // a rack holds a quorum, and no move can change that
	NoRack           = "no_rack"       // only some nodes have a rack

	RetentionOvertook = "retention_overtook" // ranges have expired while full disks kept their records unread
)

// Reason is a sentence with its code, which is empty if nothing decides on it.
type Reason struct{ Code, Text string }

// Reasonf formats a Reason.
func Reasonf(code, format string, args ...any) Reason {
	return Reason{code, fmt.Sprintf(format, args...)}
}

// coded is an error with a code.
type coded interface {
	error
	ErrorCode() string
}

type wrapper struct {
	error
	code string
}

func (w wrapper) ErrorCode() string { return w.code }
func (w wrapper) Unwrap() error     { return w.error }

// Errorf is fmt.Errorf for an error with a code.
func Errorf(code, format string, args ...any) error {
	return wrapper{fmt.Errorf(format, args...), code}
}

// Of returns the first code in an error's tree, or "".
func Of(err error) string {
	if c, ok := errors.AsType[coded](err); ok {
		return c.ErrorCode()
	}
	return ""
}

// Find returns the first error with a code in an error's tree, or nil.
func Find(err error, code string) error {
	if c, ok := err.(coded); ok && c.ErrorCode() == code {
		return err
	}
	switch err := err.(type) {
	case interface{ Unwrap() error }:
		return Find(err.Unwrap(), code)
	case interface{ Unwrap() []error }:
		for _, inner := range err.Unwrap() {
			if found := Find(inner, code); found != nil {
				return found
			}
		}
	}
	return nil
}
