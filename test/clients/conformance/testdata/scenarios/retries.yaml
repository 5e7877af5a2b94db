# Which failures are retried, and which prove that nothing was written.

- name: the node has written nothing
  each: {CODE: [not_ready, busy, provider_down, not_written, catalog_unavailable]}
  client: {attempts: 2}
  steps:
    - fault: {request: write, point: received, status: 503, code: CODE, times: 5}
    - {call: put, rows: &row [{id: 1, name: a}], error: server 503, sent: {write: 2}}
    - {call: put, rows: *row, source: SOURCE, sequence: 0, error: unknown, sent: {write: 4}}
    - {call: put, rows: *row, stored: *row}

- name: the node may have written
  each: {CODE: [no_quorum, write_unfinished, stopping, internal, code_of_a_later_release]}
  steps:
    - fault: {request: write, point: answered, status: 503, code: CODE, times: 2}
    - {call: put, rows: *row, error: unknown, sent: {write: 1}}
    - {call: put, rows: *row, source: SOURCE, sequence: 0, sent: {write: 3, applied: 2}}

- name: a cancelled request may have written
  steps:
    - fault: {request: write, point: answered, status: 409, code: sequence_cancelled}
    - {call: put, rows: *row, source: SOURCE, sequence: 0, error: unknown}

- name: a proxy has written nothing
  each: {STATUS: [301, 307, 400, 401, 403, 404, 405, 411, 413, 414, 431]}
  client: {attempts: 2}
  steps:
    - fault: {request: write, point: received, status: STATUS, headers: {Location: /elsewhere}, always: true}
    - {call: put, rows: *row, error: server}

- name: a proxy may have written
  each: {STATUS: [408, 409, 499, 500, 503, 504]}
  steps:
    - fault: {request: write, point: answered, status: STATUS}
    - {call: put, rows: *row, error: unknown, sent: {write: 1}}

- name: reads are retried
  each: {STATUS: [408, 500, 503, 504]}
  steps:
    - fault: {request: get, point: received, status: STATUS}
    - {call: get, key: {id: 1}, want: {rows: [null]}}

- name: a later rejection does not erase a doubt
  each: {CODE: [unauthorized, bad_row, schema_changed, too_large]}
  client: {attempts: 3}
  steps:
    - fault: {request: write, point: answered, action: reset}
    - fault: {request: write, point: received, status: 409, code: CODE, always: true}
    - {call: put, rows: *row, resend: true, error: unknown}

- name: a 413 does not erase a doubt
  steps:
    - fault: {request: write, point: answered, status: 429}
    - fault: {request: write, point: received, status: 413, always: true}
    - {call: put, rows: [{id: 1..4}], error: unknown}

- name: the HTTP library does not resend on a reused connection
  each: {ACTION: [reset, end]}
  steps:
    - {call: put, rows: *row}
    - fault: {request: write, point: answered, action: ACTION}
    - {call: put, rows: *row, error: unknown, sent: {write: 2}}

- name: a foreign 200
  each: {BODY: ["", "<html>Sign in</html>\n", "{}\n", "null\n", "[]\n", "{\"status\":\"ok\"}\n", "{\"rows\":[]}\n"]}
  client: {attempts: 2}
  steps:
    - fault: &foreign {point: received, status: 200, body: BODY, always: true}
    - {call: put, rows: *row, error: &failed client | server}
    - {heal: true, call: put, rows: *row}
    - fault: *foreign
    - {call: get, key: {id: 1}, error: *failed}
    - {call: scan, error: *failed}
    - {call: page, limit: 1, error: *failed}
    - {call: count, error: *failed}
    - {call: aggregate, aggregate: [count], error: *failed}
    - {call: put, rows: *row, error: unknown}
    - {call: delete_source, source: SOURCE, error: client | server | unknown}
    - {call: writer, source: SOURCE, error: *failed}
    - {heal: true, fault: {point: received, status: 200, body: BODY}}
    - {call: get, key: {id: 1}, want: {rows: *row}}

- name: a slow read is repeated without using an attempt
  each: {REQUEST: [schema, get, scan]}
  client: {attempts: 1, timeout_ms: 600000}
  steps:
    - load: *row
    - fault: {request: REQUEST, point: received, action: stall}
    - {call: get, key: {id: 1}, want: {rows: *row}}
    - {call: scan, want: {rows: *row}}

- name: a client leaves a failed node
  each: {NODE: [1, 2]}
  client: {attempts: 4}
  steps:
    - fault: {request: write, node: NODE, point: received, status: 502, always: true}
    - fault: {request: write, point: received, status: 502}
    - {call: put, rows: *row, resend: true}
    - {call: put, rows: *row}
    - {call: put, rows: *row}

- name: Retry-After is obeyed
  steps:
    - {call: put, rows: *row}
    - fault: {request: write, point: received, status: 429, headers: {Retry-After: "600"}}
    - {call: put, rows: *row, deadline_ms: 3000, error: unknown, sent: {write: 2}}

- name: nodes of 0.4.0
  client: {attempts: 3}
  steps:
    - fault: {point: received, status: 404, code: not_found, always: true}
    - {call: put, rows: *row, error: *failed, mentions: [0.5.0]}
    - {call: scan, error: *failed, mentions: [0.5.0]}
    - {heal: true, fault: {point: received, status: 404, code: not_found}}
    - {call: put, rows: *row, stored: *row}
    - fault: {request: write, point: received, status: 400, code: unknown_parameter} # the client has the schema from a newer node
    - fault: {request: get, point: received, status: 400, code: unknown_parameter}
    - {call: put_back, key: {id: 1}}

- name: a stopping node dismisses a connection
  steps:
    - fault: {request: write, point: received, status: 408, code: not_ready, headers: {Connection: close}}
    - {call: put, rows: *row, stored: *row}

- name: an upload stalls with full buffers
  large: true
  steps:
    - fault: {request: write, point: upload, action: stall, always: true}
    - {call: open, client: patient, timeout_ms: 600000, attempts: 10}
    - {call: put, client: patient, rows: &large [{id: 1..16, name: $repeat 1000000}], deadline_ms: 1000, error: client | unknown}
    - {call: open, client: hasty, timeout_ms: 1000, attempts: 1}
    - {call: put, client: hasty, rows: *large, deadline_ms: 600000, error: client | unknown, stored: []}
