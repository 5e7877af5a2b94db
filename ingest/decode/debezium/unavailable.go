package debezium

// What Debezium writes for a value that the database did not send.

// PostgreSQL does not log a large (TOAST) value that an update leaves as it is.
const (
	unavailable       = "__debezium_unavailable_value"
	unavailableBase64 = "X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ=="
)

// isUnavailable tells whether text, bytes, or the JSON of an array or map is the placeholder. Each
// of these forms is in the records of testdata.
func isUnavailable(value []byte) bool {
	switch string(value) {
	case unavailable, unavailableBase64,
		`["` + unavailable + `"]`, `["` + unavailableBase64 + `"]`,
		`{"` + unavailable + `":"` + unavailable + `"}`, // hstore
		`["b68a35a7-17ad-35b3-af2a-ae46edb4545a"]`,      // uuid[]
		`[95,95,100,101,98,101,122,105,117,109,95,117,110,97,118,97,105,108,97,98,108,101,95,118,97,108,117,101]`:
		return true
	}
	return false
}
