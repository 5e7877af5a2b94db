package yamldoc

// Schema: the keys that a document may have.

import "slices"

// Schema describes the keys of a document. A section is identified by a path that its caller
// chooses, and a key by the result of JoinPath. Every function must be set.
type Schema struct {
	Keys    map[string][]string // by section
	Wants   map[string]string   // by key: its expected value, for messages; the default is "a single value"
	Secrets map[string]bool     // by key: its value must not be shown

	Owner          func(name string) string // describes the only section that has a key of this name, or returns ""
	IsSecretFile   func(name string) bool   // a key of this name has the name of a file with a secret
	HasCredentials func(path string) bool   // an unknown key in this section may be a secret
}

// isKey reports whether some section has a key of this name.
func (s *Schema) isKey(name string) bool {
	for _, names := range s.Keys {
		if slices.Contains(names, name) {
			return true
		}
	}
	return false
}

// JoinPath returns the path of a key in a section.
func JoinPath(section, key string) string {
	if section == "" {
		return key
	}
	return section + "." + key
}
