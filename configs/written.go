package configs

// Helpers for programs that generate parts of a configuration.

// OnlyKafka reads only the kafka section. The other sections may be missing or incomplete.
func OnlyKafka() Option { return func(r *reader) { r.onlyKafka = true } }

// Written formats text as a YAML scalar, in quotes if it would otherwise be read differently.
func Written(text string) string { return scalarText(text) }

// IsPath reports whether a path is valid in a connector's fields. Some field names resemble other
// notations and are rejected.
func IsPath(path string) bool {
	_, err := parsePath(value{text: path})
	return err == nil
}
