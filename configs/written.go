package configs

// For programs that write parts of a configuration.

// OnlyKafka reads the section kafka alone. The other sections may be missing or unfinished.
func OnlyKafka() Option { return func(r *reader) { r.onlyKafka = true } }

// Written is text as a file must have it: in quotes if it would be read as anything else.
func Written(text string) string { return scalarText(text) }

// IsPath tells whether a file may have this path in a connector's fields. Some names of fields look
// like other notations, which are refused.
func IsPath(path string) bool {
	_, err := parsePath(value{text: path})
	return err == nil
}
