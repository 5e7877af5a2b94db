package catalog

// The commands and their encoding.

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"nyala/offsets"
	"nyala/store/schema"
)

// ErrMalformed is wrapped by the errors of Parse and ParseResult.
var ErrMalformed = errors.New("malformed")

// ErrCorrupt is wrapped by the errors for a corrupt file or manifest.
var ErrCorrupt = errors.New("corrupt")

// Kind identifies a type of command. The values are stored in logs: never renumber them.
type Kind uint8

// The kinds of commands.
const (
	KindInitCluster Kind = iota + 1
	KindRegisterNode
	KindSetNodeState
	KindCreateTable
	KindDropTable
	KindEnsureRange
	KindDropRanges
	KindSetConnector
	KindReplaceReplica
	KindUpdateReplicas
	KindCreateCheckpoints
	KindRaiseCheckpoints
	KindAskFates
	KindChangeSettings
	KindSettleSettings
	KindForgetSettings
	KindChangeTable
	KindSettleTable
	KindRaiseFormat
	KindSleep
	KindWake
	KindSetRetain
	KindAddReplica
	KindRemoveReplica
	KindSetReplicas
	KindSetLeader
	KindRemoveNode
	KindReplaceNode
	KindHoldHistory
	KindRecover
	KindBeginWrite
	KindFinishWrite
	KindNoteTopic
	KindBeginTruncation
	KindSetRetentionClock
	KindLowerFloor
	KindRevise
	KindMatchFiles
	KindSetDesired
	KindSeek
	KindSetBuckets
	KindRestartConnector
	KindBeginRebuild
	KindAdvanceRebuild
	KindCancelRebuild
	KindSetHistory
	KindRecordPurge
	KindFinishPurge
	KindNoteDeletes
	KindNoteArchive
)

// The kinds of the commands of backups, and later ones.
const (
	KindHoldWrites Kind = iota + 64
	KindBeginRestore
	KindStageRestore
	KindCancelRestore
	KindListTopics
	KindStartSources
	KindNoteDeleted
	KindNoteConsumed
	KindFenced
	KindNoteExport
	KindAwaitArchive
	KindReleaseArchive
	KindReplaceToken
	KindBeginJob
	KindEndJob
	KindCancelJob
	KindCancelWrite
	KindLeaveUnread
	KindSetRemoved
	KindReserve
	KindForgetWriter
	KindSetTabletLimit
	KindNotePuts
	KindNoteSource
	KindAcknowledgeSource
	KindWatchTopics
	KindSetPutLease
	KindAddNode
	KindSetPageSize
	KindSetExpiry
	KindNoteExpiry
)

// The kinds of the commands that identify positions in Kafka.
const (
	KindRaiseMarks Kind = iota + 128
	KindReportKafka
	KindAdoptKafka
	KindNoteDivergence
)

// The kinds of the commands of duties.
const (
	KindSetDuties Kind = iota + 170
	KindNoteDuties
)

// KindHoldExpiry is the kind of HoldExpiry.
const KindHoldExpiry Kind = 180

// KindHoldTable is the kind of HoldTable.
const KindHoldTable Kind = 181

// The kinds of the commands of cold ranges.
const (
	KindSetCold Kind = iota + 190
	KindPermitOffload
	KindNoteRecalled
	KindFinishRecall
	KindClaimCold
	KindDisputeCold
	KindNoteCold
)

// The kinds of FeatureCompleteness.
const (
	KindNoteComplete Kind = iota + 210
	KindNoteDelivery
	KindNoteFailure
)

// The kinds of FeatureLostRows.
const (
	KindGiveUpRowSet Kind = iota + 204
	KindNoteManifest
)

// KindNoteSymptoms is the kind of FeatureSymptoms.
const KindNoteSymptoms Kind = 224

// The kinds of FeatureColdAccounts.
const (
	KindAskCold Kind = iota + 240
	KindNoteColdCopy
	KindAccountCold
	KindForgetCold
)

// kinds has the name of each kind and the parser of its body.
var kinds = map[Kind]struct {
	name  string
	parse func(body []byte) (Command, error)
}{
	KindInitCluster:       {"init_cluster", parseJSON[InitCluster]},
	KindRegisterNode:      {"register_node", parseJSON[RegisterNode]},
	KindSetNodeState:      {"set_node_state", parseJSON[SetNodeState]},
	KindCreateTable:       {"create_table", parseJSON[CreateTable]},
	KindDropTable:         {"drop_table", parseJSON[DropTable]},
	KindEnsureRange:       {"ensure_range", parseJSON[EnsureRange]},
	KindDropRanges:        {"drop_ranges", parseJSON[DropRanges]},
	KindSetConnector:      {"set_connector", parseJSON[SetConnector]},
	KindReplaceReplica:    {"replace_replica", parseJSON[ReplaceReplica]},
	KindUpdateReplicas:    {"update_replicas", parseJSON[UpdateReplicas]},
	KindCreateCheckpoints: {"create_checkpoints", parseList[CreateCheckpoints]},
	KindRaiseCheckpoints:  {"raise_checkpoints", parseList[RaiseCheckpoints]},
	KindAskFates:          {"ask_fates", parseJSON[AskFates]},
	KindChangeSettings:    {"change_settings", parseJSON[ChangeSettings]},
	KindSettleSettings:    {"settle_settings", parseJSON[SettleSettings]},
	KindForgetSettings:    {"forget_settings", parseJSON[ForgetSettings]},
	KindChangeTable:       {"change_table", parseJSON[ChangeTable]},
	KindSettleTable:       {"settle_table", parseJSON[SettleTable]},
	KindRaiseFormat:       {"raise_format", parseJSON[RaiseFormat]},
	KindSleep:             {"sleep", parseJSON[Sleep]},
	KindWake:              {"wake", parseJSON[Wake]},
	KindSetRetain:         {"set_retain", parseJSON[SetRetain]},
	KindSetPageSize:       {"set_page_size", parseJSON[SetPageSize]},
	KindSetExpiry:         {"set_expiry", parseJSON[SetExpiry]},
	KindHoldExpiry:        {"hold_expiry", parseJSON[HoldExpiry]},
	KindNoteExpiry:        {"note_expiry", parseJSON[NoteExpiry]},
	KindSetHistory:        {"set_history", parseJSON[SetHistory]},
	KindRecordPurge:       {"record_purge", parseJSON[RecordPurge]},
	KindFinishPurge:       {"finish_purge", parseJSON[FinishPurge]},
	KindSetPutLease:       {"set_put_lease", parseJSON[SetPutLease]},
	KindNotePuts:          {"note_puts", parseJSON[NotePuts]},
	KindNoteDeletes:       {"note_deletes", parseJSON[NoteDeletes]},
	KindListTopics:        {"list_topics", parseJSON[ListTopics]},
	KindStartSources:      {"start_sources", parseJSON[StartSources]},
	KindNoteDeleted:       {"note_deleted", parseJSON[NoteDeleted]},
	KindNoteSource:        {"note_source", parseJSON[NoteSource]},
	KindAcknowledgeSource: {"acknowledge_source", parseJSON[AcknowledgeSource]},
	KindWatchTopics:       {"watch_topics", parseJSON[WatchTopics]},
	KindNoteArchive:       {"note_archive", parseJSON[NoteArchive]},
	KindNoteExport:        {"note_export", parseJSON[NoteExport]},
	KindAwaitArchive:      {"await_archive", parseJSON[AwaitArchive]},
	KindReleaseArchive:    {"release_archive", parseJSON[ReleaseArchive]},
	KindAddReplica:        {"add_replica", parseJSON[AddReplica]},
	KindRemoveReplica:     {"remove_replica", parseJSON[RemoveReplica]},
	KindSetReplicas:       {"set_replicas", parseJSON[SetReplicas]},
	KindSetLeader:         {"set_leader", parseJSON[SetLeader]},
	KindAddNode:           {"add_node", parseJSON[AddNode]},
	KindRemoveNode:        {"remove_node", parseJSON[RemoveNode]},
	KindReplaceNode:       {"replace_node", parseJSON[ReplaceNode]},
	KindHoldTable:         {"hold_table", parseJSON[HoldTable]},
	KindHoldHistory:       {"hold_history", parseJSON[HoldHistory]},
	KindRecover:           {"recover", parseJSON[Recover]},
	KindBeginWrite:        {"begin_write", parseJSON[BeginWrite]},
	KindFinishWrite:       {"finish_write", parseJSON[FinishWrite]},
	KindNoteTopic:         {"note_topic", parseJSON[NoteTopic]},
	KindBeginTruncation:   {"begin_truncation", parseJSON[BeginTruncation]},
	KindSetRetentionClock: {"set_retention_clock", parseJSON[SetRetentionClock]},
	KindLowerFloor:        {"lower_floor", parseJSON[LowerFloor]},
	KindRevise:            {"revise", parseJSON[Revise]},
	KindMatchFiles:        {"match_files", parseJSON[MatchFiles]},
	KindSetDesired:        {"set_desired", parseJSON[SetDesired]},
	KindSeek:              {"seek", parseJSON[Seek]},
	KindSetBuckets:        {"set_buckets", parseJSON[SetBuckets]},
	KindReplaceToken:      {"replace_token", parseJSON[ReplaceToken]},
	KindRestartConnector:  {"restart_connector", parseJSON[RestartConnector]},
	KindBeginRebuild:      {"begin_rebuild", parseJSON[BeginRebuild]},
	KindAdvanceRebuild:    {"advance_rebuild", parseJSON[AdvanceRebuild]},
	KindCancelRebuild:     {"cancel_rebuild", parseJSON[CancelRebuild]},
	KindHoldWrites:        {"hold_writes", parseJSON[HoldWrites]},
	KindBeginRestore:      {"begin_restore", parseJSON[BeginRestore]},
	KindStageRestore:      {"stage_restore", parseJSON[StageRestore]},
	KindCancelRestore:     {"cancel_restore", parseJSON[CancelRestore]},
	KindNoteConsumed:      {"note_consumed", parseJSON[NoteConsumed]},
	KindFenced:            {"fenced", parseJSON[Fenced]},
	KindBeginJob:          {"begin_job", parseJSON[BeginJob]},
	KindEndJob:            {"end_job", parseJSON[EndJob]},
	KindCancelJob:         {"cancel_job", parseJSON[CancelJob]},
	KindCancelWrite:       {"cancel_write", parseJSON[CancelWrite]},
	KindLeaveUnread:       {"leave_unread", parseJSON[LeaveUnread]},
	KindSetRemoved:        {"set_removed", parseJSON[SetRemoved]},
	KindReserve:           {"reserve", parseJSON[Reserve]},
	KindForgetWriter:      {"forget_writer", parseJSON[ForgetWriter]},
	KindSetDuties:         {"set_duties", parseJSON[SetDuties]},
	KindNoteDuties:        {"note_duties", parseJSON[NoteDuties]},
	KindRaiseMarks:        {"raise_marks", parseMarks},
	KindReportKafka:       {"report_kafka", parseJSON[ReportKafka]},
	KindAdoptKafka:        {"adopt_kafka", parseJSON[AdoptKafka]},
	KindNoteDivergence:    {"note_divergence", parseJSON[NoteDivergence]},
	KindSetTabletLimit:    {"set_tablet_limit", parseJSON[SetTabletLimit]},
	KindSetCold:           {"set_cold", parseJSON[SetCold]},
	KindPermitOffload:     {"permit_offload", parseJSON[PermitOffload]},
	KindNoteRecalled:      {"note_recalled", parseJSON[NoteRecalled]},
	KindFinishRecall:      {"finish_recall", parseJSON[FinishRecall]},
	KindClaimCold:         {"claim_cold", parseJSON[ClaimCold]},
	KindDisputeCold:       {"dispute_cold", parseJSON[DisputeCold]},
	KindNoteCold:          {"note_cold", parseJSON[NoteCold]},
	KindAskCold:           {"ask_cold", parseJSON[AskCold]},
	KindNoteColdCopy:      {"note_cold_copy", parseJSON[NoteColdCopy]},
	KindAccountCold:       {"account_cold", parseJSON[AccountCold]},
	KindForgetCold:        {"forget_cold", parseJSON[ForgetCold]},
	KindNoteComplete:      {"note_complete", parseJSON[NoteComplete]},
	KindGiveUpRowSet:      {"give_up_rowset", parseJSON[GiveUpRowSet]},
	KindNoteManifest:      {"note_manifest", parseJSON[NoteManifest]},
	KindNoteSymptoms:      {"note_symptoms", parseJSON[NoteSymptoms]},
	KindNoteDelivery:      {"note_delivery", parseJSON[NoteDelivery]},
	KindNoteFailure:       {"note_failure", parseJSON[NoteFailure]},
}

// String is the command's name.
func (k Kind) String() string {
	if known, ok := kinds[k]; ok {
		return known.name
	}
	return fmt.Sprintf("kind(%d)", uint8(k))
}

// Command is one of the structs below.
type Command interface {
	Kind() Kind
	apply(*change) Result
}

// InitCluster sets the cluster's name and id, once. Repeating it with the same name returns
// Unchanged.
type InitCluster struct {
	Name   string   `json:"name"`
	ID     string   `json:"id"`     // random, generated by the proposer
	System []Member `json:"system"` // the members that the system group was bootstrapped with
}

// RegisterNode records that a node runs on a data directory. A new incarnation takes over the name,
// and earlier ones can never rejoin.
type RegisterNode struct {
	Name        string `json:"name"`
	Incarnation string `json:"incarnation"`
	Cluster     string `json:"cluster,omitempty"` // the cluster id in its data directory; empty for a new directory
	Peer        string `json:"peer"`
	HTTP        string `json:"http"`
	Rack        string `json:"rack,omitempty"`
	// KeepQuorum rejects a new incarnation while a tablet needs the old one for its quorum, because
	// its volume may merely be unmounted.
	KeepQuorum bool `json:"keepQuorum,omitempty"`
}

// SetNodeState records a node's state, as observed by the leader or requested by an operator.
type SetNodeState struct {
	Name        string    `json:"name"`
	Incarnation string    `json:"incarnation"`
	State       NodeState `json:"state"`
	From        NodeState `json:"from,omitempty"` // the required current state, or "" for any; needs format 4
}

// CreateTable creates a table and, unless it has ranges, its tablets.
type CreateTable struct {
	Spec TableSpec `json:"spec"`
}

// DropTable removes a table, its tablets, and the connectors that write it, with their checkpoints.
// The caller then deletes these connectors' rows in other tables, and repeats the command with
// Cleared. Only then can the names be reused.
type DropTable struct {
	Table   string `json:"table"`
	Cleared bool   `json:"cleared,omitempty"`
}

// EnsureRange creates the range partition for Value and its tablets, unless it exists. The Result
// has its bounds, and its tablets by bucket. A rejection with a Final code applies permanently to
// all records of that range. After any other rejection, the caller retries later.
type EnsureRange struct {
	Table     string `json:"table"`
	Value     int64  `json:"value"`
	Scheduled bool   `json:"scheduled,omitempty"` // created ahead of time rather than for a record, so the limit does not apply
	Bounded   Micros `json:"bounded,omitempty"`   // as in Wake
}

// SetConnector registers a connector, or changes its desired state. It rejects settings that differ
// from the active ones; use ChangeSettings for that.
type SetConnector struct {
	Name     string  `json:"name"`
	Table    string  `json:"table"`
	Settings string  `json:"settings"`
	Desired  Desired `json:"desired"`
}

// ChangeSettings starts a new settings version of a connector, as the first of three steps. From
// now on, new tablets reject the older versions, and the owners of the connector's sources wait.
type ChangeSettings struct {
	Connector string `json:"connector"`
	Version   uint32 `json:"version"` // one above the active version
	Settings  string `json:"settings"`
}

// SettleSettings activates a new version. The proposer must have fenced every tablet against the
// older versions after ChangeSettings was applied, and then read the offsets that they had reached
// (From).
type SettleSettings struct {
	Connector string     `json:"connector"`
	Version   uint32     `json:"version"`
	From      []Position `json:"from"`
}

// ForgetSettings drops the versions below a given one, once all checkpoints are past the records
// that they cover.
type ForgetSettings struct {
	Connector string `json:"connector"`
	Below     uint32 `json:"below"`
}

// ChangeTable starts a new version of a table's schema, as the first of three steps. From now on,
// new tablets have the new columns. Every connector that writes the table also gets a new settings
// version, because that determines the schema with which records are decoded. It includes any other
// new settings of the connector.
type ChangeTable struct {
	Table      string           `json:"table"`
	Schema     *schema.Schema   `json:"schema"`               // the current columns, followed by the new ones
	Connectors []ChangeSettings `json:"connectors,omitempty"` // all that write the table, sorted by name; their settings may be unchanged
}

// SettleTable activates the new schema, together with every connector's new settings version. The
// proposer must have given every tablet the columns, fenced it against the older versions, and then
// read the offsets that they had reached.
type SettleTable struct {
	Table      string           `json:"table"`
	Version    uint32           `json:"version"` // the schema version
	Connectors []SettleSettings `json:"connectors,omitempty"`
}

// RaiseFormat records that every node supports a newer format. The proposer must have checked all
// of them.
type RaiseFormat struct {
	Format int `json:"format"`
}

// ReplaceReplica records that Old leaves a tablet and New joins it. New may be another node, or the
// same one after it lost its data. A tablet has only one replacement in progress at a time.
type ReplaceReplica struct {
	Tablet TabletID `json:"tablet"`
	Old    Member   `json:"old"`
	New    Member   `json:"new"`
}

// UpdateReplicas reports the membership that a tablet's group has, as of a log index.
type UpdateReplicas struct {
	Tablet TabletID  `json:"tablet"`
	Index  uint64    `json:"index"`
	Group  []Replica `json:"group"` // Leaving is ignored
}

// Checkpoint is one source's watermark: every record below Next has been processed.
type Checkpoint struct {
	Source offsets.Source
	Next   int64
}

// CreateCheckpoints sets the first checkpoint of each source that has none. Result.Values are the
// resulting checkpoints, in the order of the command.
type CreateCheckpoints struct{ Checkpoints []Checkpoint }

// RaiseCheckpoints advances checkpoints, and never lowers them. Result.Values are the resulting
// checkpoints.
type RaiseCheckpoints struct{ Checkpoints []Checkpoint }

// AskFates queries, through the log, which of its replicas a member may delete, and returns them in
// Result.Tablets. The caller stops the replicas first, and restarts those that it may not delete.
// The result is valid only until it starts any of them.
type AskFates struct {
	Member  Member     `json:"member"`
	Tablets []TabletID `json:"tablets"`
}

// Barrier returns a command that changes nothing. Its Result.Generation covers everything committed
// before it, so a caller that awaits that generation reads nothing stale.
//
// It is encoded as an AskFates without tablets, which every data format supports.
func Barrier(m Member) Command { return AskFates{Member: m} }

// Kind implements Command.
func (InitCluster) Kind() Kind       { return KindInitCluster }
func (RegisterNode) Kind() Kind      { return KindRegisterNode }
func (SetNodeState) Kind() Kind      { return KindSetNodeState }
func (CreateTable) Kind() Kind       { return KindCreateTable }
func (DropTable) Kind() Kind         { return KindDropTable }
func (EnsureRange) Kind() Kind       { return KindEnsureRange }
func (DropRanges) Kind() Kind        { return KindDropRanges }
func (SetConnector) Kind() Kind      { return KindSetConnector }
func (ReplaceReplica) Kind() Kind    { return KindReplaceReplica }
func (UpdateReplicas) Kind() Kind    { return KindUpdateReplicas }
func (CreateCheckpoints) Kind() Kind { return KindCreateCheckpoints }
func (RaiseCheckpoints) Kind() Kind  { return KindRaiseCheckpoints }
func (AskFates) Kind() Kind          { return KindAskFates }
func (ChangeSettings) Kind() Kind    { return KindChangeSettings }
func (SettleSettings) Kind() Kind    { return KindSettleSettings }
func (ForgetSettings) Kind() Kind    { return KindForgetSettings }
func (ChangeTable) Kind() Kind       { return KindChangeTable }
func (SettleTable) Kind() Kind       { return KindSettleTable }
func (RaiseFormat) Kind() Kind       { return KindRaiseFormat }

const (
	commandVersion = 1
	commandHeader  = 16
	checkpointMin  = 2 + 16 + 4 + 8 // size of the shortest checkpoint: a source with an empty connector name, and next
)

var (
	le         = binary.LittleEndian
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

// Encode returns the log entry for a command. now is the proposer's clock, the only time that Apply
// sees. An error means that the command has a value that cannot be encoded.
func Encode(now Micros, c Command) ([]byte, error) {
	b := make([]byte, commandHeader, 256)
	b[0], b[1], b[2], b[3] = 'N', 'C', commandVersion, byte(c.Kind())
	le.PutUint64(b[4:], uint64(now))
	var err error
	switch c := c.(type) {
	case CreateCheckpoints:
		b, err = appendCheckpoints(b, c.Checkpoints)
	case RaiseCheckpoints:
		b, err = appendCheckpoints(b, c.Checkpoints)
	case RaiseMarks:
		b, err = c.appendTo(b)
	default:
		var body []byte
		body, err = json.Marshal(c)
		b = append(b, body...)
	}
	if err != nil {
		return nil, fmt.Errorf("catalog: command %s: %w", c.Kind(), err)
	}
	le.PutUint32(b[12:], commandSum(b))
	return b, nil
}

func commandSum(b []byte) uint32 {
	return crc32.Update(crc32.Checksum(b[:12], castagnoli), castagnoli, b[commandHeader:])
}

func appendCheckpoints(b []byte, list []Checkpoint) ([]byte, error) {
	b = le.AppendUint32(b, uint32(len(list)))
	for _, c := range list {
		if c.Next < 0 || c.Source.Partition < 0 || len(c.Source.Connector) > offsets.MaxConnector {
			return nil, fmt.Errorf("source %s: checkpoint %d or the source is out of bounds", c.Source, c.Next)
		}
		b = le.AppendUint64(c.Source.AppendTo(b), uint64(c.Next))
	}
	return b, nil
}

// Parse reads what Encode wrote. The error is ErrMalformed.
func Parse(b []byte) (now Micros, c Command, err error) {
	if len(b) < commandHeader || b[0] != 'N' || b[1] != 'C' {
		return 0, nil, fmt.Errorf("catalog: command of %d bytes: no header: %w", len(b), ErrMalformed)
	}
	if got, want := commandSum(b), le.Uint32(b[12:]); got != want {
		return 0, nil, fmt.Errorf("catalog: command of %d bytes: crc %08x, want %08x: %w", len(b), got, want, ErrMalformed)
	}
	if b[2] != commandVersion {
		return 0, nil, fmt.Errorf("catalog: command: version %d, want %d: %w", b[2], commandVersion, ErrMalformed)
	}
	kind, body := Kind(b[3]), b[commandHeader:]
	if c, err = parseBody(kind, body); err != nil {
		return 0, nil, fmt.Errorf("catalog: command %s: %w: %w", kind, err, ErrMalformed)
	}
	return Micros(le.Uint64(b[4:])), c, nil
}

func parseBody(kind Kind, body []byte) (Command, error) {
	if known, ok := kinds[kind]; ok {
		return known.parse(body)
	}
	return nil, errors.New("unknown kind")
}

func parseList[C interface {
	CreateCheckpoints | RaiseCheckpoints
	Command
}](body []byte) (Command, error) {
	list, rest, err := parseCheckpoints(body)
	if err == nil && len(rest) > 0 {
		err = fmt.Errorf("%d bytes after the last checkpoint", len(rest))
	}
	return C{list}, err
}

// parseJSON rejects unknown fields, because this binary would silently ignore their effect.
func parseJSON[C Command](body []byte) (Command, error) {
	var c C
	d := json.NewDecoder(bytes.NewReader(body))
	d.DisallowUnknownFields()
	if err := d.Decode(&c); err != nil {
		return nil, err
	}
	if _, err := d.Token(); err != io.EOF {
		return nil, errors.New("trailing data after the body")
	}
	return c, nil
}

// parseCheckpoints reads a list from the front of b, and returns the remaining bytes.
func parseCheckpoints(b []byte) (list []Checkpoint, rest []byte, _ error) {
	if len(b) < 4 {
		return nil, nil, fmt.Errorf("body of %d bytes, want at least 4", len(b))
	}
	count := int64(le.Uint32(b))
	b = b[4:]
	if int64(len(b)) < count*checkpointMin { // so that a corrupt count cannot cause a large allocation
		return nil, nil, fmt.Errorf("%d checkpoints in %d bytes", count, len(b))
	}
	list = make([]Checkpoint, count)
	for i := range list {
		s, rest, err := offsets.ParseSource(b)
		if err != nil {
			return nil, nil, err
		}
		if len(rest) < 8 {
			return nil, nil, fmt.Errorf("checkpoint %d of %d is truncated", i, count)
		}
		next := int64(le.Uint64(rest))
		if next < 0 {
			return nil, nil, fmt.Errorf("source %s: checkpoint %d is negative", s, next)
		}
		list[i], b = Checkpoint{s, next}, rest[8:]
	}
	return list, b, nil
}
