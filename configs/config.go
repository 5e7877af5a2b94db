package configs

// The types of a whole, checked configuration.

import (
	"fmt"
	"time"

	"nyala/store/schema"
)

// Config is a whole, checked configuration with every default filled in.
// It is not changed after Parse has returned it.
type Config struct {
	Cluster    Cluster
	Node       Node
	Kafka      *Kafka      // nil when the file has no kafka section; never nil when there are Connectors
	Tables     []Table     // in the order of the file
	Connectors []Connector // in the order of the file
	Exports    []Export    // in the order of the file
}

// Cluster names the nodes and how many of them hold each tablet.
type Cluster struct {
	Name     string
	Replicas int // per tablet; odd, and at most len(Nodes)
	// RepairAfter is how long a node may be away before its replicas are made anew on others.
	RepairAfter time.Duration
	// RepairRate is the bytes a second that a node copies for new and damaged replicas; 0: no limit.
	RepairRate int64
	Nodes      []ClusterNode
	// Disks are the directories for tablets, by the id of the node. A node without any keeps its
	// tablets in ClusterNode.Data.
	Disks map[string][]string
}

// ClusterNode is one node of the cluster: where it listens and where its data are.
type ClusterNode struct {
	ID   string
	Peer string // host:port for the other nodes
	HTTP string // host:port for users; the host may be empty or a wildcard
	Data string // directory; relative to the folder in which the node is started
	Rack string // "" when not given
}

// Node holds the settings that are the same on every node and that `run` also takes as flags.
type Node struct {
	MemoryBytes int64
	Durability  Durability
	DiskPercent int64 // in use on a disk of the node, from which on reading from Kafka waits
}

// Durability says when a write counts as acknowledged.
type Durability string

// Fsync acknowledges after an fsync on a majority. PageCache does not wait for the disk:
// what was acknowledged is then not safe from a power cut.
const (
	Fsync     Durability = "fsync"
	PageCache Durability = "page_cache"
)

// Kafka says how to reach the Kafka cluster.
type Kafka struct {
	Brokers []string // host:port
	TLS     *TLS     // nil: no TLS
	SASL    *SASL    // nil: no authentication

	SchemaRegistry *SchemaRegistry // nil: none
}

// TLS holds the names of the files as they are written in the configuration, and their content.
type TLS struct {
	CAFile, CertFile, KeyFile string // "" when not given
	ServerName                string // "" means the broker's host name
	CA, Cert                  string // PEM; CA "" means the system's certificates, Cert "" means no client certificate
	Key                       Secret // PEM
}

// SASL holds a user's credentials.
type SASL struct {
	Mechanism    string // PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512
	Username     string
	Password     Secret // also when it came from PasswordFile
	PasswordFile string // as written; "" when the password itself is in the configuration
}

// Table describes a table and how it is cut into tablets.
type Table struct {
	Name       string
	Columns    []Column // in the order of the file
	PrimaryKey []string // in key order; at least one
	Hash       Hash
	Range      *Range        // nil: one tablet per hash bucket
	Replicas   int           // per tablet; 0 means as the cluster has it
	History    time.Duration // how far back a read may look
}

// Column is one column of a table.
type Column struct {
	Name     string
	Type     Type
	Nullable bool
	// Default is what a record without the field gets; nil means null, or a bad record
	// where the column is not nullable. Its Go type follows from the column's type:
	//
	//	bool                    bool
	//	int8 int16 int32 int64  int64
	//	float32 float64         float64, finite and not -0; of a float32 already rounded to one
	//	decimal                 int64, unscaled: 12.34 of scale 2 is 1234
	//	string json             string
	//	binary                  []byte
	//	uuid                    [16]byte
	//	date                    int64, days since 1970-01-01
	//	timestamp               int64, microseconds since 1970 UTC
	Default any
}

// Type is a parsed column type. Kind is the name without parameters, such as "int32" or
// "decimal"; Precision and Scale are 0 for every kind but decimal.
type Type struct {
	Kind             string
	Precision, Scale int
}

// String returns the type as it is written in the file, such as "decimal(18,2)".
func (t Type) String() string {
	if t.Kind == schema.Decimal.String() {
		return fmt.Sprintf("%s(%d,%d)", t.Kind, t.Precision, t.Scale)
	}
	return t.Kind
}

// Hash spreads rows over buckets by some of the primary key's columns.
type Hash struct {
	Columns []string // a subset of the primary key, at least one
	Buckets int      // at least one
}

// Range cuts a table by one column of its primary key. Every is in the unit of the column:
// microseconds for a timestamp, days for a date, 1 for an integer.
type Range struct {
	Column string
	Every  int64
	Ahead  int // how many ranges are made before their first row comes
	// Past and Future are how far a time in the column may be before and after its record's
	// timestamp in Kafka, in microseconds; 0 is any time. They are 0 where the column is no time.
	Past, Future int64
	Retain       int64 // how long rows are kept, in the unit of the column; 0 is for ever
	Late         Late  // "" where the column is no time
}
