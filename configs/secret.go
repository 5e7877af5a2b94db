package configs

// Secret, a string that always prints as ***.

import (
	"log/slog"

	"nyala/configs/internal/yamldoc"
)

// Secret is a string that must not be shown, such as a password or a private key. It prints as ***
// in fmt, slog, encoding/json and YAML. Only Reveal returns the value.
type Secret string

// Reveal returns the secret's value. Call it only where the value is used.
func (s Secret) Reveal() string { return string(s) }

// String returns ***, or "" if the secret is empty.
func (s Secret) String() string {
	if s == "" {
		return ""
	}
	return yamldoc.Redacted
}

// GoString keeps the secret out of %#v.
func (s Secret) GoString() string { return s.String() }

// MarshalText keeps the secret out of encoded documents.
func (s Secret) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// LogValue keeps the secret out of the log.
func (s Secret) LogValue() slog.Value { return slog.StringValue(s.String()) }
