package definition

// Changes after which a connector would read the same bytes as another primary key.

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/internal/recordformat"
	"nyala/store/schema"
)

// keyWarnings lists those changes. They are not rejected, because the producer may have changed too, or
// the former setting may have been wrong. view must have the tables' next names.
func keyWarnings(current, next *configs.Config, view *catalog.Snapshot) (list []string) {
	for _, k := range next.Connectors {
		i := slices.IndexFunc(current.Connectors, func(o configs.Connector) bool { return o.Name == k.Name })
		if _, exists := view.Table(k.Table); i < 0 || !exists {
			continue
		}
		old := control.WithInherited(current, current.Connectors[i], view)
		k = control.WithInherited(next, k, view)
		was, table := current.TableOf(old), next.TableOf(k)
		formerName := func(column string) string {
			if c := columnNamed(table, column); c != nil && columnNamed(was, column) == nil {
				return cmp.Or(c.RenamedFrom, column)
			}
			return column
		}
		changed := changedSettings(keySettings(old, func(column string) string { return column }), keySettings(k, formerName))
		for _, name := range table.PrimaryKey {
			before, after := columnNamed(was, formerName(name)), columnNamed(table, name)
			if before == nil {
				continue
			}
			for _, setting := range changedSettings(columnSettings(current, old, before), columnSettings(next, k, after)) {
				changed = append(changed, setting+" of column "+name)
			}
		}
		if changed == nil {
			continue
		}

		warning := fmt.Sprintf("connector %s can read the same record as another primary key, because of a change in %s. "+
			"The rows of table %s keep their keys, so later updates and deletes can miss them: to correct those keys, read the "+
			"topics into a new table", k.Name, strings.Join(changed, ", "), k.Table)

		// A delete is accepted with almost any time. Only one in another unit becomes a dead letter.
		if old.Write == configs.WriteChanges {
			warning += ". A replay can store the rows that earlier deletes have missed, unless those deletes are dead letters too"
		}
		list = append(list, warning)
	}
	return list
}

func columnNamed(t configs.Table, name string) *configs.Column {
	if i := slices.IndexFunc(t.Columns, func(c configs.Column) bool { return c.Name == name }); i >= 0 {
		return &t.Columns[i]
	}
	return nil
}

// changedSettings lists the names that both maps have, with different values.
func changedSettings(before, after map[string]string) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(after)) {
		if value, had := before[name]; had && value != after[name] {
			names = append(names, name)
		}
	}
	return names
}

// keySettings returns the settings that say how a connector decodes the keys of records. rename maps its
// columns to the names under which they are compared.
func keySettings(k configs.Connector, rename func(string) string) map[string]string {
	parts := func(list []configs.KeyPart) string {
		list = slices.Clone(list)
		for i := range list {
			list[i].Column = rename(list[i].Column)
		}
		return fmt.Sprintf("%#v", list)
	}
	return map[string]string{"hbase.row_key": parts(k.HBase.RowKey), "hbase.qualifier": parts(k.HBase.Qualifier),
		"hbase.encoding": k.HBase.Encoding, "key_format": string(k.KeyFormat), "key_schema": k.KeySchema.Text}
}

// columnSettings returns the settings that say which value a connector of a definition writes to a column.
func columnSettings(of *configs.Config, k configs.Connector, c *configs.Column) map[string]string {
	format, field := recordformat.Of(k.Format), fieldOf(k, c.Name)
	hashed := slices.ContainsFunc(of.Connectors, func(o configs.Connector) bool {
		return o.Table == k.Table && slices.Contains(o.HashColumns, c.Name)
	})
	settings := map[string]string{"the source": sourceOfColumn(k, c), "the hashing": fmt.Sprint(hashed)}
	if format.Cells { // the type says how many bytes it takes
		settings["the type"] = c.Type.String()
	}
	if at := slices.Index(k.CSV.Names, field.Path); at >= 0 {
		settings["the position in csv.names"] = fmt.Sprint(at)
	}
	if time, decoded := timeField(k, c); decoded {
		settings["the unit"], settings["the time zone"] = string(cmp.Or(time.Unit, k.TimestampUnit)), cmp.Or(time.Zone, k.TimeZone)
	}
	if c.Type.Kind == schema.Decimal.String() {
		settings["decimals"] = string(k.Decimals)
	}
	if format.HasBytes() && (c.Type.Kind == schema.String.String() || c.Type.Kind == schema.Binary.String()) {
		settings["bytes"] = string(cmp.Or(k.Bytes, configs.BytesText))
	}
	return settings
}

// sourceOfColumn says from which part of a record a connector fills a column.
func sourceOfColumn(k configs.Connector, c *configs.Column) string {
	if i := slices.IndexFunc(k.Constants, func(o configs.Constant) bool { return o.Column == c.Name }); i >= 0 {
		return "constant " + k.Constants[i].Text
	}
	if added := addedColumns(k)[c.Name]; added != "" {
		return "add " + added
	}
	if recordformat.Of(k.Format).Cells {
		return "row key"
	}
	return "field " + fieldOf(k, c.Name).Path
}

func fieldOf(k configs.Connector, column string) configs.Field {
	if i := slices.IndexFunc(k.Fields, func(f configs.Field) bool { return f.Column == column }); i >= 0 {
		return k.Fields[i]
	}
	return configs.Field{Path: column}
}

// timeField returns the field whose unit and time zone decide a column's value, if there is one. Kafka's own
// timestamp has neither, and a copy of another column has those of that column.
func timeField(k configs.Connector, c *configs.Column) (_ configs.Field, decoded bool) {
	if i := slices.IndexFunc(k.Add, func(a configs.Add) bool { return a.Column == c.Name }); i >= 0 {
		switch a := k.Add[i]; a.From {
		case configs.AddTimestamp:
			return configs.Field{}, false
		case configs.AddTime:
			return fieldOf(k, a.Header), true
		}
	}
	return fieldOf(k, c.Name), c.Type.Kind == schema.Timestamp.String() || c.Round.IsSet()
}
