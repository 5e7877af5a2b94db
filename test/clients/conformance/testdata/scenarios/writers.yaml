# The writer. Unless a step sets flush_age_ms, it sends nothing by age.

- name: batches are numbered by their first row
  steps:
    - {call: put, source: SOURCE, sequence: 5, rows: [{id: 1..2, name: a}]}
    - {call: writer, source: SOURCE, flush_rows: 2, want: {position: 7}}
    - {call: write, rows: [{id: 3..7, name: a}]}
    - {call: close_writer, want: {position: 12}, stored: [{id: 1..7, name: a}], sent: {delete_source: 0}}
    - {call: write, rows: [{id: 8}], error: client, writes: [2 named 5, 2 named 7, 2 named 9, 1 named 11]}

- name: by bytes, with a temporary source
  steps:
    - load: [{id: 1..4, name: a}]
    - {call: writer, op: delete, flush_bytes: 20}
    - {call: write, rows: [{id: 1..3}]}
    - {call: close_writer, stored: [{id: 4, name: a}], writes: [2 temporary1 0, 1 temporary1 2], sent: {delete_source: 1}}

- name: by age, through an outage
  each: {STATUS: [403, 503]}
  client: {attempts: 2}
  steps:
    - fault: {request: write, point: received, status: STATUS, code: CASE, times: 3}
    - {call: writer, flush_age_ms: 20}
    - {call: write, rows: &one [{id: 1, name: a}]}
    - {eventually: true, stored: *one, logged: CASE}

- name: a bad value fails only its own write
  steps:
    - {call: writer}
    - {call: write, rows: [{id: 1, name: a}, {id: x}], error: server 400 bad_row, want: {count: 1}}
    - {call: write, rows: &second [{id: 2, name: a}]}
    - {call: close_writer, stored: &two [{id: 1..2, name: a}], writes: [2 temporary1 0]}

- name: rows that the node rejects
  table: {columns: [{name: id, type: int64}, {name: at, type: timestamp, nullable: true}]}
  steps:
    - {call: writer, callback: true}
    - {call: write, rows: [{id: 1}, {id: 2, at: never}, {id: 3}, {id: 4, at: never}]}
    - {call: flush, want: {rejected: [2 server bad_row, 4 server bad_row]}, writes: [4 temporary1 0, 2 temporary1 0]}
    - {call: write, rows: [{id: 1000..2100, at: never}, {id: 2}]} # more than one error lists
    - {call: close_writer, stored: [{id: 1..3, at: null}]}
    # Without a callback, the next flush stores the rest and fails, once.
    - {call: writer, source: SOURCE}
    - {call: write, rows: [{id: 9, at: never}, {id: 4}]}
    - {call: flush, error: server bad_row, want: {carried: [9]}, stored: [{id: 1..4, at: null}]}
    - {call: write, rows: [{id: 5}]}
    - {call: flush, stored: [{id: 1..5, at: null}]}
    - {call: close_writer}
    - {call: writer}
    - {call: write, rows: [{id: 9, at: never}]}
    - {call: close_writer, error: server bad_row, want: {carried: [9]}}
    - {call: state, want: {pending: 1}}
    # With replay, no row is skipped.
    - {call: writer, source: SOURCE, replay: true, want: {position: 2}}
    - {call: write, rows: [{id: 9, at: never}, {id: 6}]}
    - {call: close_writer, error: server bad_row, want: {position: 2}, stored: [{id: 1..5, at: null}]}
    - {call: state, want: {pending: 2}}

- name: a batch is halved after a 413
  steps:
    - fault: {request: write, over: 2500, point: received, status: 413, always: true}
    - {call: writer, source: SOURCE, callback: true}
    - {call: write, rows: [{id: 1..4, name: $repeat 1000}]}
    - {call: flush, writes: [4 named 0, 2 named 0, 2 named 2]}
    - {call: write, rows: [{id: 9, name: $repeat 3000}, {id: 5, name: $repeat 1000}]}
    - {call: close_writer, want: {rejected: [9 server], position: 5}, stored: [{id: 1..5, name: $repeat 1000}]}

- name: a temporary source is replaced
  each: {CODE: [sequence_reused, sequence_out_of_order, sequence_unfinished, sequence_cancelled]}
  steps:
    - fault: {request: write, point: received, status: 409, code: CODE}
    - {call: writer, callback: true}
    - {call: write, rows: *one}
    - {call: flush, want: {rejected: [1 unknown]}}
    - {call: write, rows: *second}
    - {call: close_writer, stored: *second, writes: [1 temporary1 0, 1 temporary2 *]}
    - fault: {request: write, point: received, status: 409, code: CODE}
    - {call: writer}
    - {call: write, rows: *one}
    - {call: close_writer, error: unknown, want: {carried: [1]}}

- name: overlapping deployments
  steps:
    - {call: writer, source: SOURCE}
    - {call: write, rows: *one}
    - {call: flush}
    - {call: open, client: new}
    - {call: writer, client: new, source: SOURCE}
    - {call: write, client: new, rows: *second}
    - {call: flush, client: new}
    - {call: write, rows: [{id: 3, name: a}]}
    - {call: close_writer, logged: CASE}
    - {call: write, client: new, rows: [{id: 4, name: a}]}
    - {call: close_writer, client: new, stored: [{id: 1..4, name: a}]}
    - writes: [1 named 0, 1 named 1, 1 named 1, 1 temporary1 *, 1 named 2]

- name: a named source is left
  each: &conflicts {CODE: [sequence_reused, sequence_out_of_order, sequence_unfinished]}
  steps:
    - fault: &conflict {request: write, skip: 1, point: received, status: 409, code: CODE}
    - {call: writer, source: SOURCE, flush_rows: 1}
    - {call: write, rows: *two}
    - {call: close_writer, stored: *two, writes: [1 named 0, 1 named 1, 1 temporary1 *]}

- name: a named source is kept with replay
  each: *conflicts
  steps:
    - fault: *conflict
    - {call: writer, source: SOURCE, replay: true}
    - {call: write, rows: *one}
    - {call: flush}
    - {call: write, rows: *second}
    - {call: close_writer, error: server 409, stored: *one}

- name: a named source is kept if an earlier call may have applied the batch
  each: *conflicts
  client: {attempts: 1}
  steps:
    - {call: writer, source: SOURCE}
    - {call: write, rows: *one}
    - {call: flush}
    - fault: {request: write, point: answered, action: reset}
    - fault: {request: write, point: received, status: 409, code: CODE}
    - {call: write, rows: *second}
    - {call: flush, error: unknown}
    - {call: close_writer, error: unknown | server 409, sent: {applied: 2}}

- name: the second writer fails
  steps:
    - {call: writer, source: SOURCE}
    - {call: put, source: SOURCE, sequence: 0, rows: *one}
    - {call: write, rows: *second}
    - {call: close_writer, error: server sequence_reused, stored: *one}
    - {call: state, want: {pending: 1}}

- name: a failed batch is kept unchanged
  client: {attempts: 2}
  steps:
    - fault: {request: write, point: received, action: end, times: 2}
    - fault: {request: write, point: received, status: 403, code: forbidden}
    - {call: writer, source: SOURCE}
    - {call: write, rows: *one}
    - {call: flush, error: unknown}
    - {call: write, rows: [{id: 9}], error: forbidden, want: {count: 0}}
    - {call: state, want: {pending: 1, position: 0}}
    - {call: write, rows: *second}
    - {call: close_writer, stored: *two, writes: [1 named 0, 1 named 0, 1 named 0, 1 named 0, 1 named 1]}

- name: a close that fails keeps the rows
  client: {attempts: 2}
  steps:
    - fault: {request: write, point: received, status: 502, always: true}
    - {call: writer}
    - {call: write, rows: *two}
    - {call: close_writer, error: unknown}
    - {call: state, want: {pending: 2}, sent: {delete_source: 0}}

- name: a deadline ends the wait for a background flush
  each: {CALL: [flush, close_writer]}
  client: {timeout_ms: 600000, attempts: 10}
  steps:
    - fault: {request: write, point: received, action: stall, always: true}
    - {call: writer, flush_age_ms: 1}
    - {call: write, rows: *one}
    - {eventually: true, sent: {write: 1}}
    - {call: CALL, deadline_ms: 500, error: unknown | client}

- name: a delayed attempt does not overwrite later batches
  each: {NAME: ["", SOURCE], LATER: [1..1, 1..40]} # a table remembers 32 requests of a source
  steps:
    - fault: {request: write, point: received, status: 504, hold: true}
    - {call: writer, source: NAME, flush_rows: 1}
    - {call: write, rows: [{id: 1, name: old}, {id: LATER, name: new}]}
    - {call: close_writer}
    - {release: true, stored: [{id: LATER, name: new}]}

- name: only replay completes an interrupted batch
  client: {attempts: 2}
  steps:
    - {call: put, source: SOURCE, sequence: 5, rows: *two}
    - fault: {request: source, replace: ['"timestamp": ?\d+', '"timestamp":0'], always: true}
    - {call: writer, source: SOURCE, error: interrupted}
    - {call: writer, source: SOURCE, replay: true, flush_rows: 1, want: {position: 5}}
    - {call: write, rows: *one}
    - {call: flush, error: interrupted}
    - {call: write, rows: [{id: 2..3, name: a}]}
    - {call: close_writer, writes: [2 named 5, 2 named 5, 1 named 7], sent: {applied: 2}}

- name: no half of an applied batch is applied again
  each: {NAME: ["", SOURCE]}
  steps:
    - {call: writer, source: NAME, callback: true}
    - {call: write, rows: *one}
    - {call: flush}
    - fault: {request: write, point: answered, action: reset}
    - fault: {request: write, point: received, status: 413}
    - {call: write, rows: [{id: 2..5, name: a}]}
    - {call: close_writer, error: none | unknown, stored: [{id: 1..5, name: a}], sent: {applied: 2}}

- name: a row that may be stored is not reported as rejected
  steps:
    - fault: {request: write, point: answered, action: reset}
    - fault: {request: write, point: received, status: 413}
    - {call: writer}
    - {call: write, rows: *one}
    - {call: close_writer, error: none | unknown, stored: *one}

- name: replay does not continue after rows that the table has lost
  steps:
    - {call: writer, source: SOURCE, replay: true}
    - {call: write, rows: *two}
    - {call: flush}
    - {call: delete_source, source: SOURCE} # a restore or a recovery also sets the position back
    - {call: write, rows: [{id: 3, name: a}]}
    - {call: flush, error: sequence_out_of_order, stored: *two}
