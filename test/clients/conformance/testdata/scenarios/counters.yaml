# Merges into a sum column, which overflows above 127.

- name: a merge returns typed rows
  table:
    columns:
      - &id {name: id, type: int64}
      - {name: total, type: "decimal(30,2)", merge: sum, nullable: true}
      - {name: raw, type: binary, merge: first, nullable: true}
  steps:
    - call: merge_and_get
      rows: [&first {id: 1, total: $decimal 1234567890123456789012.50, raw: $bytes ff}, {id: 2}, {id: 1, total: 1, raw: $bytes 00}]
      want: {rows: [*first, {id: 2, total: null, raw: null}, {id: 1, total: $decimal 1234567890123456789013.50, raw: $bytes ff}]}
    - {call: merge_and_get, rows: [], want: {rows: []}}
    - {call: merge_and_get, rows: [*first], op: upsert, error: client}

- name: a merge that returns rows is never split
  steps:
    - {call: merge_and_get, rows: [{id: 1..513}], error: server, writes: ["513"]}
    - fault: {request: write, point: received, status: 413}
    - {call: merge_and_get, rows: [{id: 1..2}], error: server 413, writes: ["513", "2"], stored: []}

- name: an increment is repeated only with a source
  table: &counters {columns: [*id, &hits {name: hits, type: int8, merge: sum, default: 0}]}
  steps:
    - {call: put, op: merge, rows: [{id: 2}, &one {id: 1, hits: 1}], resend: true, error: server bad_request, mentions: [hits, count twice]}
    - {call: merge_and_get, rows: [*one], resend: true, error: server bad_request, sent: {write: 0}}
    - fault: &throttled {request: write, point: answered, status: 429}
    - {call: put, op: merge, rows: [*one], error: unknown 429}
    - fault: *throttled
    - {call: merge_and_get, rows: [*one], error: unknown 429, stored: [{id: 1, hits: 2}]}
    - fault: *throttled
    - {call: put, op: merge, rows: [*one], source: SOURCE, sequence: 0, resend: true}
    - fault: &lost {request: write, point: answered, action: reset}
    - {call: merge_and_get, rows: [*one], source: SOURCE, sequence: 1, error: lost, stored: [{id: 1, hits: 4}]}
    # These do not add.
    - fault: *lost
    - {call: put, op: merge, rows: [{id: 1}], resend: true}
    - fault: *throttled
    - {call: put, rows: [*one], stored: [*one]}

- name: a column becomes a sum
  table: {columns: [*id, {name: hits, type: int8, default: 0}]}
  steps:
    - {call: put, op: merge, rows: [*one], resend: true}
    - {drop: true, define: *counters}
    - {call: put, op: merge, rows: [*one], resend: true, error: server bad_request, stored: []}

- name: a put stores all rows that do not overflow
  table: *counters
  steps:
    - load: &full [&two {id: 2, hits: 127}, &three {id: 3, hits: 127}]
    - {call: merge_and_get, rows: &four [{id: 1..4, hits: 1}], error: partial 422 overflow, want: &middle {overflowed: 2, indexes: [1, 2]}}
    - fault: *lost
    - {call: put, op: merge, rows: *four, source: SOURCE, sequence: 0, error: partial, want: *middle}
    - fault: &halve {request: write, point: received, status: 413}
    - {call: put, op: merge, rows: *four, error: partial, want: *middle, stored: [{id: 1, hits: 3}, *two, *three, {id: 4, hits: 3}]}
    - fault: *halve
    - fault: {request: write, skip: 1, point: received, status: 403, code: forbidden}
    - {call: put, op: merge, rows: *four, error: unknown, mentions: [first 2, except 1]}
    - {call: put_if, op: merge, rows: [*two], where: id = 2, error: partial, stored: [{id: 1, hits: 4}, *two, *three, {id: 4, hits: 3}]}

- name: a writer continues after an overflow
  table: *counters
  steps:
    - load: *full
    - {call: writer, op: merge, callback: true}
    - {call: write, rows: *four}
    - fault: *lost
    - {call: flush, want: {rejected: [2 server overflow, 3 server overflow], position: 4}}
    - {call: write, rows: [*one]}
    - {call: close_writer, writes: [4 temporary1 0, 4 temporary1 0, 1 temporary1 4]}
    # With replay, the position still matches the input.
    - {call: writer, op: merge, source: SOURCE, replay: true}
    - {call: write, rows: *four}
    - {call: close_writer, error: server 422 overflow, want: {carried: [2, 3], position: 4}}
    - {call: state, want: {pending: 2}}
    - {call: writer, op: merge, source: SOURCE, replay: true, want: {position: 4}}
    - {call: write, rows: [*one]}
    - {call: close_writer, stored: [{id: 1, hits: 4}, *two, *three, {id: 4, hits: 2}]}

- name: more rows overflow than an error lists
  table: *counters
  steps:
    - load: [&many {id: 2..1002, hits: 127}]
    - {call: put, op: merge, rows: [*many], error: partial, want: {overflowed: 1001}}
    - {call: writer, op: merge}
    - {call: write, rows: [*one, *many]}
    - {call: close_writer, error: server overflow}
    - {call: state, want: {pending: 1001}}
    - {call: writer, op: merge}
    - {call: write, rows: [*one, *many, *one]} # either of the last two rows could be the unlisted one
    - {call: close_writer, error: unknown, stored: [{id: 1, hits: 3}, *many]}
    - {call: state, want: {pending: 1002}}

- name: equal increments of overlapping deployments all count
  table: *counters
  steps:
    - {call: writer, op: merge, source: SOURCE}
    - {call: write, rows: [*one]}
    - fault: *lost
    - {call: flush}
    - {call: open, client: new}
    - {call: writer, client: new, op: merge, source: SOURCE}
    - {call: write, client: new, rows: [*one]}
    - {call: flush, client: new}
    - {call: write, rows: [*one]}
    - {call: close_writer, stored: [{id: 1, hits: 3}]}

- name: a writer counts no row twice
  table: *counters
  client: {attempts: 2}
  steps:
    # The halves of an applied batch do not move to the new source.
    - {call: writer, op: merge}
    - {call: write, rows: *four}
    - fault: *lost
    - fault: *halve
    - {call: close_writer, error: unknown, want: {carried: [1, 2, 3, 4]}, stored: *four}
    # The entire batch arrives after its halves.
    - {call: writer, op: merge}
    - {call: write, rows: *four}
    - fault: {request: write, point: received, status: 504, hold: true}
    - fault: *halve
    - {call: close_writer}
    - {release: true, stored: [{id: 1..4, hits: 2}]}
    # Another close settles the pending rows.
    - {call: writer, op: merge}
    - {call: write, rows: *four}
    - fault: {request: write, point: answered, action: reset, times: 2}
    - {call: close_writer, error: unknown}
    - {call: close_writer, stored: [{id: 1..4, hits: 3}]}
    - {call: state, want: {pending: 0}}
