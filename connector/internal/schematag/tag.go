package schematag

// Computes and checks tags.

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"net/http"
	"strconv"

	"nyala/connector/web"
	"nyala/store/schema"
)

// Of returns the tag of a schema: its primary key, and its columns' names, types, nullability and merge rules.
func Of(s *schema.Schema) string {
	text := appendColumns(make([]byte, 0, 512), s.Columns)
	for _, position := range s.Key {
		text = binary.AppendUvarint(text, uint64(position))
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:8])
}

// Check returns the error schema_changed, unless a request's tag is empty or that of s.
func Check(tag, table string, s *schema.Schema) error {
	if tag == "" || tag == Of(s) {
		return nil
	}
	return changed(table)
}

// OfIDs returns a tag of the ids of some columns and their fields. A client that decodes the cells of
// structs relies on them too.
func OfIDs(columns []schema.Column) string {
	var text []byte
	for c := range schema.Walk(columns) {
		text = binary.AppendUvarint(text, uint64(c.ID))
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:8])
}

// CheckIDs is Check for a result of OfIDs.
func CheckIDs(tag, table string, s *schema.Schema) error {
	if tag == "" || tag == OfIDs(s.Columns) {
		return nil
	}
	return changed(table)
}

func changed(table string) error {
	return web.Errorf(http.StatusConflict, "schema_changed",
		"the columns of table %s have changed, and the request had no effect: fetch its schema again", table)
}

func appendColumns(text []byte, columns []schema.Column) []byte {
	text = binary.AppendUvarint(text, uint64(len(columns)))
	for i := range columns {
		c := &columns[i]
		text = append(text, c.Name...)
		text = append(text, 0, byte(c.Type.Kind), c.Type.Precision, c.Type.Scale)
		text = strconv.AppendBool(text, c.Nullable)
		text = append(text, c.Merge...)
		text = appendColumns(text, c.Fields)
	}
	return text
}
