cluster:
  name: tracking
  nodes: [{id: n1, peer: 127.0.0.1:7401, http: 127.0.0.1:7481, data: data/n1}]
tables:
  - name: events
    columns:
      - {name: event_id, type: int64, bloom: true}
      - {name: a, type: bool, bloom: true}
      - {name: b, type: json, bloom: true}
      - {name: c, type: list<string>, bloom: true}
      - {name: d, type: struct, fields: [{name: x, type: int64, bloom: true}]}
      - {name: e, type: bool, bloom: false}
    primary_key: [event_id]
