# Calls that exceed the limits of one request.

- name: many rows
  large: true
  table: {}
  steps:
    - {call: put, rows: [{id: 1..250000}, {id: 1, name: last}], want: {count: 250001}, writes: ["250000", "1"]}
    - {call: count, want: {count: 250000}}
    - {call: get, key: {id: 1}, want: {rows: [{id: 1, name: last}]}}

- name: many bytes
  large: true
  table: {}
  steps:
    - {call: put, rows: [{id: 1..17, name: $repeat 1000000}, {id: x}], error: server bad_row, mentions: ["18"], sent: {write: 0}}
    - {call: put, rows: &large [{id: 1..17, name: $repeat 1000000}], want: {count: 17}, writes: ["16", "1"], stored: *large}
    - {call: put, rows: *large, source: SOURCE, sequence: 0, error: client | server, sent: {applied: 2}}

- name: many keys are read at one timestamp
  large: true
  table: {}
  steps:
    - load: [{id: 1..10002, name: a}]
    - fault: {request: get, meanwhile: [{load: [{id: 1..2, name: b}]}]}
    - {call: get_many, keys: [{id: 10003..1}], want: {rows: [null, {id: 10002..1, name: a}]}}

- name: a proxy's limit
  steps:
    - fault: &limit {request: write, over: 2500, point: received, status: 413, always: true}
    - load: [{id: 1, name: $repeat 1000}, {id: 8, name: $repeat 1000}]
    - {call: put, op: insert, rows: &rows [{id: 1..8, name: $repeat 1000}], want: {count: 8, ignored: 2}, save: {THEN: timestamp}}
    - {writes: ["8", "4", "2", "2", "2", "2"], stored: *rows}
    - {call: count, at: THEN, want: {count: 8}}
    - {call: put, rows: [{id: 9, name: $repeat 3000}], error: server 413}
    - {call: put, rows: [{id: 9..12, name: $repeat 1000}], source: SOURCE, sequence: 0, error: server 413, stored: *rows}

- name: a proxy's limit within the upload
  large: true
  table: {}
  steps:
    - fault: {request: write, over: 5000000, point: upload, status: 413, always: true}
    - {call: put, rows: [{id: 1..8, name: $repeat 1000000}], want: {count: 8}, sent: {applied: 2}}

- name: a proxy's limit of a get
  steps:
    - load: [{id: 1..100, name: a}]
    - fault: {request: get, over: 400, point: received, status: 413, always: true}
    - {call: get_many, keys: [{id: 1..100}], want: {rows: [{id: 1..100, name: a}]}}

- name: a later part fails
  steps:
    - fault: *limit
    - fault: {request: write, skip: 3, point: received, status: 403, code: forbidden}
    - {call: put, rows: *rows, error: unknown, mentions: ["6 "], stored: [{id: 1..6, name: $repeat 1000}]}
