package api

// Instant, a time that is a number in Go and text in JSON.

import (
	"fmt"
	"time"
)

// Instant is a time in microseconds since 1970, where 0 means unknown. In JSON it is RFC 3339 in UTC,
// always with six decimals, such as "2027-01-04T11:00:02.500000Z". So a script can compare two as text.
type Instant int64

// String formats the time as in JSON.
func (i Instant) String() string {
	return time.UnixMicro(int64(i)).UTC().Format("2006-01-02T15:04:05.000000Z")
}

// MarshalText implements encoding.TextMarshaler.
func (i Instant) MarshalText() ([]byte, error) { return []byte(i.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (i *Instant) UnmarshalText(text []byte) error {
	t, err := time.Parse(time.RFC3339Nano, string(text))
	if err != nil {
		return fmt.Errorf("api: %w", err)
	}
	*i = Instant(t.UnixMicro())
	return nil
}

// Seconds returns the time in seconds since 1970.
func (i Instant) Seconds() float64 { return float64(i) / 1e6 }
