package decode

// The description of change events that are not Debezium's.

// ChangeEnvelope is configs.Envelope, as the catalog stores it. Package translate/envelope applies it.
type ChangeEnvelope struct {
	Like     string   `json:"like,omitempty"`
	Op       string   `json:"op,omitempty"`
	Row      string   `json:"row,omitempty"`
	Before   string   `json:"before,omitempty"`
	Key      string   `json:"key,omitempty"`
	Types    string   `json:"types,omitempty"`
	Table    []string `json:"table,omitempty"`
	Only     string   `json:"only,omitempty"`
	Upsert   []string `json:"upsert,omitempty"`
	Merge    []string `json:"merge,omitempty"`
	Delete   []string `json:"delete,omitempty"`
	Truncate []string `json:"truncate,omitempty"`
	Skip     []string `json:"skip,omitempty"`
}

// EnvelopeLike returns the built-in envelope whose fields the JSON object at i has, or "".
func EnvelopeLike(s []byte, i int) string {
	has := map[string]bool{}
	for name, at := range FieldsOf(s, i) {
		has[string(name)] = true
		if string(name) == "metadata" && at < len(s) && s[at] == '{' {
			for inner := range FieldsOf(s, at) {
				has["metadata."+string(inner)] = true
			}
		}
	}
	switch {
	case has["isDdl"] && has["type"]:
		return "canal"
	case has["database"] && has["table"] && has["type"] && has["ts"] && (has["data"] || has["sql"]):
		return "maxwell"
	case has["metadata.record-type"] && has["metadata.operation"]:
		return "dms"
	case has["op_type"] && has["table"] && (has["before"] || has["after"]):
		return "goldengate"
	case has["operationType"] && has["ns"] && has["_id"]:
		return "mongodb"
	}
	return ""
}
