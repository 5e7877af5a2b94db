# The table changes under a handle, a writer and a scan.

- name: columns are added, widened, renamed and dropped
  table: {columns: [&id {name: id, type: int64}, {name: size, type: int8}]}
  steps:
    - {call: open, client: reader}
    - {call: put, rows: [{id: 1, size: 1}]}
    - {call: get, client: reader, key: {id: 1}}
    - define: {columns: [*id, {name: size, type: int32}, &raw {name: raw, type: binary, nullable: true}]}
    - {call: put, rows: &wide [{id: 1, size: 1000, raw: $bytes ff}]}
    - {call: get, client: reader, key: {id: 1}, want: {rows: *wide}}
    - define: {columns: [*id, {name: length, renamed_from: size, type: int32}], dropped_columns: [raw]}
    - {call: put, rows: *wide, error: server bad_row}
    - {call: put_back, client: reader, key: {id: 1}, stored: [{id: 1, length: 1000}]}

- name: the table is recreated with other types
  table: {columns: [{name: id, type: binary}, {name: code, type: float64}]}
  steps:
    - {call: open, client: getter}
    - {call: open, client: scanner}
    - {call: put, rows: &before [{id: $bytes 7573657237, code: "007"}]}
    - {call: get, client: getter, key: &key {id: $bytes 7573657237}}
    - {call: scan, client: scanner}
    - {drop: true, define: {columns: [{name: id, type: string}, {name: code, type: string}]}}
    - {call: put, rows: *before, stored: &after [{id: user7, code: "007"}]}
    - {call: get, client: getter, key: *key, want: {rows: *after}}
    - {call: scan, client: scanner, want: {rows: *after}}

- name: a writer encodes its batch again
  table: {columns: [*id, *raw]}
  steps:
    - {call: writer, callback: true}
    - {call: write, rows: [{id: 1, raw: $bytes 7573657237}, {id: 2, raw: $bytes ff}, {id: 3}]}
    - {drop: true, define: {columns: [*id, {name: raw, type: string, default: none}]}}
    - {call: flush, want: {rejected: [2 server bad_row]}, stored: [{id: 1, raw: user7}, {id: 3, raw: none}]}
    - writes: [3 temporary1 0, 2 temporary1 0]

- name: a batch has rows from before and after a change
  table: {columns: [*id, *raw]}
  steps:
    - {call: writer, source: SOURCE}
    - {call: write, rows: [{id: 1, raw: $bytes 7573657237}]}
    - {drop: true, define: {columns: [*id, {name: raw, type: string}, {name: size, type: int8, default: 0}]}}
    - {call: write, rows: [{id: 2, raw: user, size: 5}]}
    - {call: close_writer, stored: [{id: 1, raw: user7, size: 0}, {id: 2, raw: user, size: 5}]}

- name: a batch that was applied before a change is not applied again
  table: {columns: [*id, *raw]}
  client: {timeout_ms: 80000}
  steps:
    - {call: writer, callback: true}
    - {call: write, rows: [{id: 1, raw: $bytes ff}, {id: 2}]}
    - fault: {request: write, point: answered, action: reset, meanwhile: [{define: {columns: [*id], dropped_columns: [raw]}}]}
    - {call: close_writer, want: {rejected: []}, stored: [{id: 1..2}], sent: {applied: 1}}

- name: a resumed scan does not continue in a recreated table
  table: {}
  client: {attempts: 3, timeout_ms: 80000}
  steps:
    - load: [{id: 1..3000, name: $repeat 300}]
    - fault: {request: scan, point: message, action: end}
    - fault: {request: scan, point: received, action: end, meanwhile: [{drop: true, define: {}}, {load: [{id: 1..3000}]}]}
    - {call: scan, error: server}

- name: a resumed scan keeps its columns
  table: {}
  client: {timeout_ms: 80000}
  steps:
    - load: &rows [{id: 1..3000, name: $repeat 300}]
    - fault: {request: scan, point: message, action: end}
    - fault: {request: scan, point: received, action: end, meanwhile: [{define: {columns: [*id, {name: name, type: string}, *raw]}}]}
    - {call: scan, columns: [id, name], want: {rows: *rows}}

- name: the columns change between the parts of a put
  table: {}
  client: {timeout_ms: 80000}
  steps:
    - fault: {request: write, over: 2500, point: received, status: 413, always: true}
    - fault: {request: write, meanwhile: [{define: {columns: [*id], dropped_columns: [name]}}]}
    - {call: put, rows: [{id: 1..4, name: $repeat 1000}], error: unknown, stored: [{id: 1..2}]}
