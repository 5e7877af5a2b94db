package infer

// OpenTelemetry and InfluxDB's line protocol.

import (
	"nyala/configs"
	"nyala/ingest/decode"
	"nyala/internal/ingest/translate"
	"nyala/internal/ingest/translate/influx"
	"nyala/internal/ingest/translate/otlp"
	"nyala/store/schema"
)

// telemetryOf returns the format of a value, or "" if it is not telemetry.
func telemetryOf(value []byte) configs.Format {
	if _, ok := influx.Recognize(value); ok {
		return configs.FormatInflux
	}
	return configs.Format(otlp.FormatOf(value))
}

// influxPrecision returns the setting under which the sample's first time is recent.
func (in *inference) influxPrecision() []string {
	for _, r := range in.Records {
		at, _ := influx.Recognize(r.Value)
		for _, unit := range []configs.TimestampUnit{configs.Seconds, configs.Milliseconds, configs.Microseconds, configs.Nanoseconds} {
			if at >= secondsFirst && at < secondsNext {
				return []string{"timestamp_unit: " + string(unit)}
			}
			at /= 1000
		}
	}
	return nil
}

// addLogTime files the log records that have no time of their own under their observed time.
func (s *shape) addLogTime() {
	if s.time == otlp.LogTime && len(s.fields) > 0 {
		s.merge([]decode.Field{translate.Field(s.time, schema.Timestamp)}, declared)
	}
}
