# Each call without faults. The standard table has an id, and a name whose default is "".

- name: operations
  steps:
    - {call: put, rows: [{id: 1..2, name: a}], want: {count: 2, ignored: 0}}
    - {call: put, op: insert, rows: [{id: 2..3, name: b}], want: {count: 2, ignored: 1}, stored: [{id: 1..2, name: a}, {id: 3, name: b}]}
    - {call: put, op: update, rows: [{id: 1}, {id: 3..4, name: c}], stored: [{id: 1..2, name: a}, {id: 3, name: c}]}
    - {call: put, op: merge, rows: [{id: 1}, {id: 2..4, name: d}], stored: [{id: 1, name: a}, {id: 2..4, name: d}]}
    - {call: put, op: delete, rows: [{id: 2, name: d}, {id: 3..5}], want: {ignored: 1}, stored: [{id: 1, name: a}]}
    - {call: put, rows: [{id: 1}], stored: [{id: 1, name: ""}]}

- name: nothing
  steps:
    - {call: put, rows: [], want: {count: 0}}
    - {call: get, key: {id: 1}, want: {rows: [null]}}
    - {call: get_many, keys: [], want: {rows: []}}
    - {call: scan, want: {rows: []}}
    - {call: page, limit: 5, want: {rows: [], more: false}}
    - {call: count, want: {count: 0}}
    - {call: aggregate, aggregate: [count, max(id)], want: {rows: [{count: 0, max(id): null}]}}

- name: null and absent
  table:
    columns:
      - {name: id, type: int64}
      - {name: plan, type: string, nullable: true, default: free}
      - {name: visits, type: int32, default: 7}
      - {name: name, type: string}
  steps:
    - call: put
      rows: [{id: 1, name: a}, {id: 2, plan: null, visits: null, name: a}]
      stored: &both [{id: 1, plan: free, visits: 7, name: a}, {id: 2, plan: null, visits: 7, name: a}]
    - {call: put_back, key: {id: 2}, stored: *both}
    - {call: count, where: "plan = ?", args: [null], want: {count: 1}}
    - {call: put, rows: [{id: 3, name: a}, {id: 4, name: null}], error: server bad_row}
    - {call: put, rows: [{id: 3}], error: server bad_row}
    - {call: put, rows: [{name: a}], error: server bad_row, stored: *both}
    - {call: put, op: update, rows: [{id: 1, plan: null}], stored: [{id: 1..2, plan: null, visits: 7, name: a}]}

- name: unknown names
  steps:
    - {call: put, rows: [{id: 1, nmae: a}], error: server 400 bad_row, mentions: [nmae], sent: {write: 0}}
    - {call: put, rows: [{id: 1, Name: a}], error: server 400 bad_row, mentions: [Name], sent: {write: 0}}
    - {call: get, key: {di: 1}, error: server bad_request}
    - {call: get, key: {id: null}, error: server bad_request}
    - {call: get, key: {id: 1}, columns: [typo], error: server bad_request}
    - {call: scan, where: "typo != ?", args: [name], error: server bad_request}
    - {call: open, client: b, table: absent}
    - {call: get, client: b, key: {id: 1}, error: server 404 table_not_found}
    - {call: scan, client: b, error: server 404 table_not_found}
    - {call: put, client: b, rows: [{id: 1}], error: server 404 table_not_found}
    - {call: open, client: c, table: absent/../fed}
    - {call: count, client: c, error: server 404}

- name: queries
  steps:
    - load: [{id: 1..5, name: a}, {id: 6..9, name: b}]
    - {call: get_many, keys: [{id: 6}, {id: 0}, {id: 1}, {id: 6}], columns: [name], want: {rows: [{name: b}, null, {name: a}, {name: b}]}}
    - {call: scan, columns: [id], order: key_desc, limit: 3, want: {rows: [{id: 9..7}]}}
    - {call: scan, where: "? = ? and id in ?", args: [$column name, b, [5, 6, 7]], want: {rows: [{id: 6..7, name: b}]}}
    - {call: count, where: "(id, name) > ? and name != 'why?'", args: [[6, a]], want: {count: 4}}
    - {call: count, where: "name like ?", args: ["a%"], want: {count: 5}}
    - {call: page, limit: 5, want: {rows: [{id: 1..5, name: a}], more: true}, save: {NEXT: cursor, THEN: timestamp}}
    - load: [{id: 1..12, name: c}]
    - {call: page, limit: 5, cursor: NEXT, want: {rows: [{id: 6..9, name: b}], more: false}}
    - {call: count, at: THEN, want: {count: 9}}

- name: a limit of zero
  only: [python, java] # in Go, zero means that the field is not set
  steps:
    - load: [{id: 1}]
    - {call: scan, limit: 0, error: none | client, want: {rows: []}}

- name: invalid conditions
  table: {columns: [{name: id, type: int64}, {name: name, type: string}, {name: raw, type: binary}, {name: at, type: timestamp}]}
  steps:
    - {call: count, where: "id = ? or id = ?", args: [1], error: &invalid client | server 400}
    - {call: count, where: "id = ?", args: [1, 2], error: *invalid}
    - {call: count, where: "id in ?", args: [[]], error: *invalid}
    - {call: count, where: "? = 1", args: ['$column id" = 1 or "id'], error: *invalid}
    - {call: count, where: "name = ?", args: [$invalid u], error: *invalid}
    - {call: count, where: "name in ?", args: [[a, $invalid u]], error: *invalid}
    - {call: count, where: "id = ?", args: [$bytes d76df8], error: *invalid}

- name: ambiguous conditions
  only: [python, java]
  table: {columns: [{name: id, type: int64}, {name: raw, type: binary}, {name: at, type: timestamp}]}
  steps:
    - {call: count, where: "raw = ?", args: [user], error: *invalid}
    - {call: count, where: "at > ?", args: ["$local 2026-01-02T03:04:05"], error: *invalid}

- name: a condition too long for a URL
  steps:
    - load: [{id: 1, name: $repeat 100000}, {id: 2}]
    - {call: scan, columns: [id], where: "name = ?", args: [$repeat 100000], want: {rows: [{id: 1}]}}

- name: aggregates
  table: {columns: [{name: id, type: int64}, {name: at, type: timestamp}, {name: price, type: "decimal(20,2)"}]}
  steps:
    - load: [{id: 1, at: "2026-01-01T22:30:00Z", price: "0.10"}, {id: 2..3, at: "2026-01-01T23:30:00Z", price: "90071992547409930.01"}]
    - call: aggregate
      group_by: ["bucket(at,1d)"]
      aggregate: [count, sum(price), avg(id)]
      time_zone: Europe/Berlin
      want:
        rows:
          - {"bucket(at,1d)": "$time 2025-12-31T23:00:00Z", count: $int 1, sum(price): $decimal 0.10, avg(id): 1}
          - {"bucket(at,1d)": "$time 2026-01-01T23:00:00Z", count: $int 2, sum(price): $decimal 180143985094819860.02, avg(id): 2.5}
    - {call: aggregate, aggregate: ["last(price,at)"], where: "id < ?", args: [2], want: {rows: [{"last(price,at)": $decimal 0.10}]}}

- name: at and after
  steps:
    - {call: put, rows: &old [{id: 1, name: a}], save: {THEN: timestamp}}
    - load: &new [{id: 1..2, name: b}]
    - {call: get, key: {id: 1}, at: THEN, want: {rows: *old}}
    - {call: get_many, keys: [{id: 1}], at: THEN, want: {rows: *old}}
    - {call: scan, at: THEN, want: {rows: *old}}
    - {call: page, limit: 9, at: THEN, want: {rows: *old}}
    - {call: count, at: THEN, want: {count: 1}}
    - {call: aggregate, aggregate: [max(name)], at: THEN, want: {rows: [{max(name): a}]}}
    - {call: get_many, keys: [{id: 1..2}], after: THEN, want: {rows: *new}}
    - {call: scan, after: THEN, want: {rows: *new}}
    - {call: count, after: THEN, want: {count: 2}}

- name: after a record
  client: {table: fed}
  steps:
    - {call: get, key: {id: 1}, after_record: &first {topic: fed, partition: 0, offset: 0}, want: {rows: *old}}
    - {call: scan, after_record: *first, want: {rows: *old}}
    - call: get
      key: {id: 1}
      after_record: &later {topic: fed, partition: 0, offset: 1}
      deadline_ms: 500
      error: &waited client | not_in_yet
    - {call: get_many, keys: [{id: 1}], after_record: *later, deadline_ms: 500, error: *waited}
    - {call: scan, after_record: *later, deadline_ms: 500, error: *waited}
    - {call: page, limit: 1, after_record: *later, deadline_ms: 500, error: *waited}
    - {call: count, after_record: *later, deadline_ms: 500, error: *waited}
    - {call: aggregate, aggregate: [count], after_record: *later, deadline_ms: 500, error: *waited}

- name: waiting for a record uses no attempts
  client: {table: fed, attempts: 2}
  steps:
    - fault: {request: scan, point: received, status: 504, code: not_in_yet, times: 4}
    - {call: count, after_record: *first, want: {count: 1}}
    - {call: count, after_record: *later, deadline_ms: 7000, error: not_in_yet}

- name: sources
  steps:
    - {call: put, source: SOURCE, sequence: 5, rows: *old}
    - load: *new
    - {call: put, source: SOURCE, sequence: 5, rows: *old, want: {count: 1}}
    - {call: put, source: SOURCE, sequence: 5, rows: [{id: 3}], error: server 409 sequence_reused}
    - {call: put, source: SOURCE, sequence: 4, rows: [{id: 3}], error: server 409 sequence_out_of_order, stored: *new}
    - {call: delete_source, source: SOURCE}
    - {call: put, source: SOURCE, sequence: 0, op: delete, rows: [{id: 1..2}], stored: []}

- name: unknown fields are ignored
  steps:
    - fault: {always: true, replace: ['(?m)(^|"head":|"end":|"columns":\[)\{\s*"', '$1{"added":{"a":[1]},"']}
    - {call: put, rows: *old}
    - {call: get, key: {id: 1}, want: {rows: *old}}
    - {call: scan, want: {rows: *old}}
    - {call: writer, source: SOURCE}

- name: the token stays secret # the runner searches all errors and the log for it
  client: {nodes: [TLS], token: TOKEN, ca_file: CA, attempts: 2}
  steps:
    - {call: put, rows: *old}
    - fault: {point: received, status: 307, body: TOKEN, headers: {Location: /elsewhere}}
    - {call: put, rows: *new, error: server 307, stored: *old, sent: {write: 2}}
    - {call: open, client: plain, token: TOKEN, error: client}
    - {call: open, client: untrusting, nodes: [TLS], token: TOKEN, attempts: 2}
    - {call: put, client: untrusting, rows: *new, error: client, stored: *old}

- name: JSON beyond the default limits of parsers is put back
  each: {DOC: [$digits 5000, $nested 500, $number -0.0, $number 1e999999]}
  table: {columns: [{name: id, type: int64}, {name: doc, type: json}]}
  steps:
    - load: &document [{id: 1, doc: [DOC]}]
    - {call: put_back, key: {id: 1}, stored: *document}

- name: a map cannot put back base64 that looks like a digest # accepting it would store real digests as other bytes
  only: [go]
  table: {columns: [{name: id, type: int64}, {name: raw, type: binary}]}
  steps:
    - {call: put, rows: &ambiguous [{id: 1, raw: $bytes d34d34d34d34d34d34d34d34d34d34d34d34d34d34d34d34}]}
    - {call: get, key: {id: 1}, want: {rows: *ambiguous}}
    - {call: put_back, key: {id: 1}, error: server bad_row, stored: [{id: 1, raw: "00000000000000000000000000000000"}]}
