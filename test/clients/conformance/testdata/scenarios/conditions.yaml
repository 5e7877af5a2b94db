# Conditional writes. The rows of a failed one are its current row, and empty if that is not known.

- name: create, compare and set, and delete
  table:
    columns: [{name: id, type: int64}, {name: name, type: string}, {name: price, type: "decimal(30,2)"}, {name: raw, type: binary}]
  steps:
    - {call: delete_if, key: &key {id: 1}, where: id is not null, want: {applied: false, rows: [null]}}
    - call: put_if
      rows: &first [{id: 1, name: &odd "a' or id=1 &+%20é", price: &price $decimal 1234567890123456789012.50, raw: $bytes 00ff}]
      where: id is null
      want: {applied: true, count: 1, rows: []}
    - {call: put_if, rows: *first, where: id is null, want: {applied: false, rows: *first}}
    - {call: put_if, op: update, rows: &b [{id: 1, name: b}], where: "name = ?", args: ["x' or id=1"], want: {applied: false, rows: *first}}
    - {call: put_if, op: update, rows: *b, where: "name = ? and price = ?", args: [*odd, *price], want: {applied: true}}
    - {call: delete_if, key: *key, where: "name = ?", args: [*odd], want: {applied: false}}
    - {call: delete_if, key: *key, where: "raw in ?", args: [[$bytes 00ff]], want: {applied: true}, stored: []}

- name: an invalid call writes nothing
  steps:
    - {call: put_if, rows: *b, where: " ", error: client}
    - {call: put_if, rows: *b, where: "id = ?", error: client}
    - {call: delete_if, key: *key, op: merge, where: id is null, error: client}
    - {call: put_if, rows: *b, where: id is null, resend: true, error: server bad_request, mentions: [twice, source]}
    - {call: delete_if, key: *key, where: id is null, resend: true, error: server bad_request, sent: {write: 0}}
    - {call: put_if, rows: *b, where: absent is null, error: server 400, stored: []}

- name: without a source, it is not repeated
  each: {STATUS: [429, 502]}
  steps:
    - fault: {request: write, point: answered, status: STATUS}
    - {call: put_if, rows: *b, where: id is null, error: unknown, sent: {write: 1}, stored: *b}

- name: it is repeated if nothing was written
  steps:
    - fault: {request: write, point: received, status: 503, code: not_written}
    - {call: put_if, rows: *b, where: id is null, want: {applied: true}}

- name: with a source, a retry has the first result
  steps:
    - fault: {request: write, point: answered, status: 429}
    - {call: put_if, rows: *b, where: id is null, source: SOURCE, sequence: 0, resend: true, want: {applied: true}}
    - fault: {request: write, point: answered, action: reset, meanwhile: [{load: [*key], op: delete}]}
    - {call: put_if, rows: *b, where: id is null, source: SOURCE, sequence: 1, want: {applied: false}, stored: []}
    - {call: put_if, rows: *b, where: id is null, source: SOURCE, sequence: 2, want: {applied: true}, stored: *b}

- name: an unknown row is not an absent one
  steps:
    - fault: {request: write, point: received, status: 412, code: condition_failed}
    - {call: put_if, rows: *b, where: id = 1, want: {applied: false, rows: []}}

- name: only Nyala's complete 412 is a failed condition
  steps:
    - fault: {request: write, point: answered, status: 412}
    - {call: put_if, rows: *b, where: id is null, error: unknown}
    - fault: {request: write, point: last_byte, action: end}
    - {call: put_if, rows: *b, where: id is null, error: unknown}

- name: the current row is complete
  large: true
  table: {columns: [{name: id, type: int64}, {name: name, type: string}, {name: secret, type: string}]}
  client: {nodes: [TLS], ca_file: CA, token: TOKEN}
  steps:
    - load: &large [{id: 1, name: $repeat 4194220, secret: TOKEN}] # just below 4 MiB
    - {call: delete_if, key: *key, where: id is null, want: {applied: false, rows: *large}}
    - {call: merge_and_get, rows: &larger [{id: 1, name: $repeat 4200000, secret: ""}], error: lost, stored: *larger}
    - {call: delete_if, key: *key, where: id is null, want: {applied: false, rows: []}}
