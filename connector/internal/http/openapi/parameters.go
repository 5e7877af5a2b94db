package openapi

// Shorthands for the descriptions of routes.

const (
	// NDJSON is the media type of a stream of JSON objects, one per line.
	NDJSON = "application/x-ndjson"
	// Count is the Type of a parameter that is a whole number, and not negative.
	Count uint = 0
)

// Object is the type of a JSON object with any fields.
type Object = map[string]any

var (
	// Empty is the Out of a route that responds with {}.
	Empty = struct{}{}
	// DryRun is the parameter with which a request only reports what it would change.
	DryRun = Optional("dry_run", false, "Change nothing.")
)

// Optional returns a parameter that a request may omit. kind is a value of its type.
func Optional(name string, kind any, description string) Parameter {
	return Parameter{Name: name, Type: kind, Description: description}
}

// OrEmpty returns an optional parameter whose empty value means the default.
func OrEmpty(name string, kind any, description string) Parameter {
	return Parameter{Name: name, Type: kind, Description: description, MayBeEmpty: true}
}

// Required returns a parameter that each request must have.
func Required(name string, kind any, description string) Parameter {
	return Parameter{Name: name, Type: kind, Description: description, Required: true}
}
