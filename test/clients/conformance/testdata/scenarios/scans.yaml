# A scan returns each row once, at one timestamp, or fails.

- name: resumed while the table changes
  each: {ACTION: [end, stall]}
  table: {hash: {buckets: 3}}
  client: {timeout_ms: 2000}
  steps:
    - load: &rows [{id: 1..3000, name: $repeat 300}]
    - fault:
        request: scan
        point: message
        action: ACTION
        meanwhile: [{load: [{id: 0..3100, name: new}]}, {load: [{id: 2000..2500}], op: delete}]
        skip: 1
    - fault: {request: scan, point: message, action: ACTION}
    - {call: scan, want: {rows: *rows}}

- name: progress renews the attempts, and keeps order and limit
  table: {hash: {buckets: 3}}
  client: {attempts: 2}
  steps:
    - load: *rows
    - fault: &thrice {request: scan, point: message, action: end, times: 3}
    - {call: scan, want: {rows: *rows}}
    - fault: *thrice
    - {call: scan, order: key, limit: 2900, where: "id > ?", args: [10], want: {rows: [{id: 11..2910, name: $repeat 300}]}}
    - fault: *thrice
    - {call: scan, order: key_desc, want: {rows: [{id: 3000..1, name: $repeat 300}]}}
    - fault: {request: scan, point: last_line, action: end}
    - {call: scan, order: key, limit: 7, columns: [id], want: {rows: [{id: 1..7}]}}

- name: an error within the response
  steps:
    - load: &few [{id: 1..5, name: a}]
    - fault: {request: scan, point: message, status: 503, code: tablet_unavailable}
    - {call: scan, want: {rows: *few}}
    - fault: {request: scan, point: message, status: 400, code: history_too_old, always: true}
    - {call: scan, error: server 400 history_too_old}
    - {call: page, limit: 9, error: server 400 history_too_old}

- name: a lost row is noticed # resuming after it would hide the loss
  client: {attempts: 3}
  steps:
    - load: *few
    - fault: {request: scan, replace: ['\{"id":3,"name":"a"\},', ""], always: true}
    - {call: scan, error: client | server}
    - {call: page, limit: 9, error: client | server}

- name: an end without its line break is discarded
  client: {attempts: 2}
  steps:
    - fault: {request: scan, replace: ['\n$', ""], always: true}
    - {call: count, error: client | server}

- name: heartbeats
  steps:
    - load: *few
    - fault: {request: scan, replace: ['\n\{', "\n{}\n{}\n{"], always: true}
    - {call: scan, want: {rows: *few}}
    - {call: count, want: {count: 5}}

- name: a slow or departing consumer
  large: true
  table: {}
  client: {timeout_ms: 2000, deadline_ms: 2000}
  steps:
    - load: *rows
    - fault: {request: scan, point: message, action: end}
    - {call: scan, pause_ms: 2500, want: {rows: *rows}}
    - {call: scan, order: key, take: 2, want: {rows: [{id: 1..2, name: $repeat 300}]}}
    - {call: get, key: {id: 7}, columns: [id], want: {rows: [{id: 7}]}}
