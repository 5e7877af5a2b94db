package coldmanifest

// The manifest and its encoding.

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"

	"nyala/store"
	"nyala/store/schema"
)

// Name is that of the file in a tablet's directory.
const Name = "manifest"

const version = 1

// Manifest describes the objects of one tablet.
type Manifest struct {
	Table  string          `json:"table"`
	Range  string          `json:"range"`  // for people
	Schema json.RawMessage `json:"schema"` // as from schema.Schema.Text; the objects may have earlier versions
	store.ColdContents
}

// Encode returns the content of the file.
func (m *Manifest) Encode() ([]byte, error) {
	body, err := json.Marshal(m)
	return fmt.Appendf(nil, `{"version":%d,"sha256":"%x","manifest":%s}`+"\n", version, sha256.Sum256(body), body), err
}

// parse is the inverse of Encode.
func parse(content []byte) (*Manifest, *schema.Schema, error) {
	var file struct {
		Version  int
		SHA256   string
		Manifest json.RawMessage
	}
	switch err := json.Unmarshal(content, &file); {
	case file.Version > version:
		return nil, nil, fmt.Errorf("got version %d, want %d: use a newer nyala", file.Version, version)
	case err != nil || file.SHA256 != fmt.Sprintf("%x", sha256.Sum256(file.Manifest)):
		return nil, nil, errors.New("it is damaged, or is not a manifest of cold storage")
	}

	m := &Manifest{}
	if err := json.Unmarshal(file.Manifest, m); err != nil {
		return nil, nil, err
	}
	s, err := schema.ParseSchema(m.Schema)
	return m, s, err
}
