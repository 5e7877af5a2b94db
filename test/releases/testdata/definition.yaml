{{- /*
The definition with which TestRecord runs a release. "since 4" selects 0.4.0 and later, and .Changed
is true after the first rows have been flushed. Each connector has the name of its topic and table.
*/ -}}
{{- $unsafe := and .Exports (since 7)}}
{{- define "edition"}}{{if since 3}}, edition: 2{{end}}{{end -}}
tables:
  - name: events
    columns:
{{- template "events" .}}
    primary_key: [event_time, id]
    hash: {columns: [id], buckets: 2}
    range: {column: event_time, every: 1d, ahead: 1}
  - name: null_defaults
    columns:
      - {name: id, type: int64}
      - {name: plan, type: string, nullable: true, default: free}
{{- if .Changed}}
      - {name: city, type: string, nullable: true, default: Oslo}
{{- end}}
    primary_key: [id]
  - {name: text_keys, columns: [{name: name, type: string}, {name: round, type: int32}], primary_key: [name]}
  - {name: shared_keys, columns: [{name: name, type: string}, {name: id, type: int64}, {name: round, type: int32}], primary_key: [name{{if $unsafe}}, round{{end}}]}
{{- if since 2}}
  - {name: avro_bytes, columns: [{name: name, type: string}, {name: body, type: binary}], primary_key: [name]}
  - {name: zoned_keys, columns: [{name: at, type: timestamp}, {name: id, type: int64}], primary_key: [at]}
  - {name: default_keys, columns: [{name: id, type: int64}, {name: region, type: string, default: eu}], primary_key: [id, region]}
  - {name: time_keys, columns: [{name: at, type: timestamp}, {name: id, type: int64}], primary_key: [at]}
  - {name: customers, columns: [{name: id, type: int64}, {name: email, type: string, nullable: true}], primary_key: [id]}
  - name: accounts
    columns:
      - {name: id, type: int64}
{{- if and (since 5) (not (since 6))}}{{/* A condition of 0.5.0 has paths only into nested columns. */}}
      - {name: props, type: "map<string,json>", nullable: true}
{{- else}}
      - {name: props, type: json, nullable: true}
{{- end}}
{{- if and .Changed (since 3)}}
      - {name: holder, type: string, nullable: true, renamed_from: owner}
{{- else}}
      - {name: owner, type: string, nullable: true}
      - {name: note, type: string, nullable: true}
{{- end}}
{{- if since 6}}
      - {name: written, type: timestamp, nullable: true, set: write_time}
{{- end}}
    primary_key: [id]
    hash: {buckets: 2}
{{- if and .Changed (since 3)}}
    dropped_columns: [note]
{{- end}}
{{- end}}
{{- if since 3}}
  - name: versions
    columns: [{name: id, type: int64}, {name: version, type: int64}, {name: round, type: int32}]
    primary_key: [id]
    version_column: version
{{- end}}
{{- if since 4}}
  - name: cells
    columns:
      - {name: id, type: int64}
      - {name: email, type: string, nullable: true}
      - {name: plan, type: string, nullable: true}
      - {name: version, type: int64}
      - {name: cell_versions, type: json, nullable: true}
    primary_key: [id]
    version_column: version
    cell_versions: cell_versions
  - {name: orders, columns: [{name: id, type: int64}, {name: round, type: int32}], primary_key: [id]}
{{- end}}
{{- if since 5}}
  - name: totals
    columns:
      - {name: hour, type: timestamp{{if since 6}}, round: 1h{{end}}}
      - {name: records, type: int64, default: 0, merge: sum}
      - {name: highest, type: int64, nullable: true, merge: max}
    primary_key: [hour]
    expire: {column: hour, after: 36500d}
{{- end}}
{{- if since 6}}
  - name: aged
    columns: [{name: day, type: timestamp}, {name: id, type: int64}]
    primary_key: [day, id]
    range: {column: day, every: 1d, ahead: 1, cold: {after: 1d, to: '{{.Destinations}}/cold'}}
{{- end}}

connectors:
  - {name: events, topics: [events], table: events{{template "edition"}}, write: changes,
     add: {kafka_partition: partition, kafka_offset: offset}{{if since 4}}, rescue: rescued{{end}}}
{{- if since 3}}
  - {name: versions, topics: [versions], table: versions, edition: 2, write: changes}
{{- end}}
{{- if since 4}}
  - {name: cells, topics: [cells], table: cells, edition: 2, write: merge}
  - {name: orders, topics: [orders], table: orders, edition: 2, envelope: maxwell}
{{- end}}
{{- if since 5}}
  - {name: totals, topics: [totals], table: totals, edition: 2, write: merge, constants: {records: 1}}
{{- end}}

  # These connectors have edition 1, and continue with the same results.
  - {name: null_defaults, topics: [null_defaults], table: null_defaults}
  - {name: text_keys, topics: [text_keys], table: text_keys, add: {name: key}}
{{- if since 2}}
  - {name: avro_bytes, topics: [avro_bytes], table: avro_bytes, format: avro}
  - {name: customers, topics: [customers], table: customers, format: debezium-json}
{{- end}}

  # These have edition 1 too, but edition 2 could give their rows other keys.
{{- /* For shared_keys and time_keys, that holds only with the settings of $unsafe, which the stopped fixtures have from 0.7.0 on. */}}
  - {name: shared_keys, topics: [shared_keys], table: shared_keys, add: {name: key, id: key}{{if $unsafe}}, write: changes{{end}}}
{{- if since 2}}
  - {name: zoned_keys, topics: [zoned_keys], table: zoned_keys, format: avro, fields: {at: {zone: Europe/Berlin}}}
  - {name: default_keys, topics: [default_keys], table: default_keys, format: avro}
  - {name: time_keys, topics: [time_keys], table: time_keys, format: debezium-json{{if $unsafe}}, fields: {at: {unit: us}}{{end}}}
{{- end}}
{{- if and .Exports (since 2)}}

exports:
  - {table: events, to: '{{.Destinations}}/iceberg', every: 1d}
{{- if since 7}}
  - {table: events, to: '{{.Destinations}}/folders', every: 1d, format: parquet, by: event_time, path: 'month={yyyy}-{MM}'}
{{- end}}
{{- end}}

{{- define "events"}}
      - {name: event_time, type: timestamp}
      - {name: id, type: int64}
      - {name: round, type: int32}
      - {name: flag, type: bool}
      - {name: tiny, type: int8}
      - {name: small, type: int16, nullable: true}
      - {name: ratio, type: float32}
      - {name: score, type: float64, nullable: true}
      - {name: price, type: "decimal(18,2)", nullable: true}
      - {name: url, type: string, nullable: true{{if since 4}}, bloom: true{{end}}}
      - {name: body, type: binary, nullable: true}
      - {name: session, type: uuid}
      - {name: day, type: date}
      - {name: props, type: json, nullable: true}
      - {name: kafka_partition, type: int32}
      - {name: kafka_offset, type: int64}
{{- if since 3}}
      - {name: wide, type: "decimal(38,4)", nullable: true}
{{- end}}
{{- if since 4}}
      - {name: tags, type: "list<string>", nullable: true}
      - {name: counts, type: "map<string,int64>", nullable: true}
      - {name: geo, type: struct, nullable: true, fields: [{name: country, type: string}, {name: zip, type: int32}]}
      - {name: rescued, type: json, nullable: true}
{{- end}}
{{- if since 6}}
      - {name: plan, type: string, nullable: true, from: props.plan}
{{- end}}
{{- end}}
