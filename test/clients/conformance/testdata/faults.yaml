# Each request of each call suffers each fault of each mode, at each point.

rows: [{id: 1..5, name: old}]

# How far an exchange gets:
#   upload     half of the request's body reaches the node
#   received   the proxy has the request, and does not forward it
#   answered   the node has answered, and the client has received nothing
#   headers    the client has the headers
#   head       and a scan's first message
#   line       and half of the first line with rows
#   message    and all of that line
#   last_line  all but the last line
#   last_byte  all but the last brace
points:
  schema: &without_body [received, answered, headers, line, last_byte]
  source: *without_body
  delete_source: *without_body
  get: &with_body [upload, received, answered, headers, line, last_byte]
  write: *with_body
  scan: [upload, received, answered, headers, head, line, message, last_line, last_byte]

modes:
  - {name: once, faults: &prompt [{action: reset}, {action: end}, {status: 429}, {status: 502}]}
  - {name: once, faults: [{action: stall}], client: {timeout_ms: 1000}}
  - {name: always, always: true, faults: *prompt, client: {attempts: 2}}
  - {name: always, always: true, faults: [{action: stall}], client: {attempts: 2, timeout_ms: 700}}

  # Nothing but the deadline ends these calls before the runner gives up.
  - name: call deadline
    always: true
    deadline_ms: 700
    client: {attempts: 10000, timeout_ms: 600000}
    faults: &endless
      - {action: stall, point: answered}
      - {action: stall, point: line}
      - {status: 502, point: received}
      - {status: 429, point: received, headers: {Retry-After: "600"}}
      - {action: trickle, point: head}
  - name: client deadline
    always: true
    client: {attempts: 10000, timeout_ms: 600000, deadline_ms: 700}
    faults: *endless

calls:
  get:
    requests: [schema, get]
    steps: [{call: get, key: {id: 2}, want: {rows: [{id: 2, name: old}]}}]
  get_many:
    requests: [schema, get]
    steps: [{call: get_many, keys: [{id: 6..4}], columns: [id], want: {rows: [null, {id: 5..4}]}}]
  scan:
    requests: [scan]
    steps: [{call: scan, order: key, want: {rows: [{id: 1..5, name: old}]}}]
  page:
    requests: [scan]
    steps: [{call: page, limit: 3, want: {rows: [{id: 1..3, name: old}], more: true}}]
  count:
    requests: [scan]
    steps: [{call: count, want: {count: 5}}]
  aggregate:
    requests: [scan]
    steps: [{call: aggregate, group_by: [id], aggregate: [count], want: {rows: [{id: 1..5, count: 1}]}}]
  put:
    requests: [schema, write]
    steps:
      - {call: put, rows: &new [{id: 4..7, name: new}], want: {count: 4}, stored: &after [{id: 1..3, name: old}, {id: 4..7, name: new}]}
  put with resend:
    requests: [schema, write]
    steps: [{call: put, rows: *new, resend: true, want: {count: 4}, stored: *after}]
  put with source:
    requests: [schema, write]
    steps: [{call: put, rows: *new, source: SOURCE, sequence: 0, want: {count: 4}, stored: *after, sent: {applied: 1}}]
  delete_source:
    requests: [delete_source]
    steps:
      - {call: put, rows: *new, source: SOURCE, sequence: 7}
      - {call: delete_source, source: SOURCE}
      - {call: writer, source: SOURCE, want: {position: 0}}
  writer:
    requests: [schema, write, delete_source]
    steps:
      - {call: writer}
      - {call: write, rows: *new}
      - {call: flush, stored: *after}
      - {call: close_writer, sent: {applied: 1}}
  writer with source:
    requests: [schema, source, write]
    steps:
      - {call: writer, source: SOURCE}
      - {call: write, rows: *new}
      - {call: flush, want: {position: 4}, stored: *after}
      - {call: close_writer, sent: {applied: 1}}
