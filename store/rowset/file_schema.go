package rowset

// The schema in a footer, which wide files share.

import (
	"crypto/sha256"
	"encoding/json"
	"runtime"
	"sync"
	"weak"

	"nyala/store/schema"
)

// fileSchema is a parsed nyala.schema. It is immutable.
type fileSchema struct {
	layout
	schema *schema.Schema
}

// wideSchemas has a weak pointer to the fileSchema of each loaded wide file, by the hash of its text.
var wideSchemas sync.Map

// parseSchema parses and checks a nyala.schema. A portable file may have any columns of a table.
func parseSchema(text string, portable bool) (*fileSchema, error) {
	s := new(schema.Schema)
	err := json.Unmarshal([]byte(text), s)
	if err == nil && portable {
		err = schema.ValidateTypes(s.Columns)
	} else if err == nil {
		err = s.ValidateColumns()
	}
	if err != nil {
		return nil, corrupt("footer: nyala.schema cannot be used: %v", err)
	}
	return &fileSchema{layoutOf(s.Columns), s}, nil
}

// bindSchema sets the schema of p. A wide file borrows that of another loaded file if it can, because it
// is several times as large as the chunkRefs of a row group.
func (p *parquetFile) bindSchema(text string) (err error) {
	if !p.wide {
		p.fileSchema, err = parseSchema(text, p.portable)
		return err
	}
	key := sha256.Sum256([]byte(text))
	if known, ok := wideSchemas.Load(key); ok {
		p.fileSchema = known.(weak.Pointer[fileSchema]).Value()
	}
	if p.fileSchema != nil {
		p.borrowsSchema = true
		return nil
	}
	if p.fileSchema, err = parseSchema(text, false); err != nil {
		return err
	}
	pointer := weak.Make(p.fileSchema)
	wideSchemas.Store(key, pointer)
	runtime.AddCleanup(p.fileSchema, func(key [sha256.Size]byte) { wideSchemas.CompareAndDelete(key, pointer) }, key)
	return nil
}
