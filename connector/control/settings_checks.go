package control

// The checks of a configuration file that need a decoder.

import (
	"errors"
	"strings"

	"nyala/configs"
	"nyala/ingest/decode"
	"nyala/ingest/transform"
	"nyala/store/where"
)

// DecodingChecks makes configs.Load check conditions and schemas, too.
func DecodingChecks() configs.Option {
	return configs.Decoding(configs.DecodingChecks{Where: checkWhere, Format: checkFormat})
}

func checkWhere(condition string, t configs.Table) (from, to int, err error) {
	s, err := tableSchema(t)
	if err != nil {
		return 0, 0, nil // the table's own errors are reported elsewhere
	}
	_, _, err = transform.BindWhere(condition, t.Name, s)
	if e, ok := errors.AsType[*where.Error](err); ok {
		from = min(e.At, len(condition))
		what := e.What
		_, notColumn := where.Resolve(t.Name, s, e.Near)
		_, wide, asField := transform.BindWhere(condition[:from]+"$."+condition[from:], t.Name, s)
		if notColumn != nil && asField == nil && wide != s {
			what += "; to test a field that has no column, write $." + e.Near
		}
		return from, min(from+len(e.Near), len(condition)), errors.New(what)
	}
	return 0, 0, err
}

func checkFormat(k configs.Connector, t configs.Table) (key string, err error) {
	table, err := tableSchema(t)
	if err != nil {
		return "", nil // the table's own errors are reported elsewhere
	}
	own := settingsOf(k)
	own.Counted = countedColumns(t)
	s := own.forIngest()
	err = s.Check(table)
	if err == nil {
		return "", nil
	}
	message := strings.TrimPrefix(err.Error(), "decode: ")
	if e, ok := errors.AsType[*decode.SettingError](err); ok {
		return e.Setting, errors.New(strings.TrimPrefix(message, e.Setting+": "))
	}
	return "format", errors.New(message)
}
