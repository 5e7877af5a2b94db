cluster:
  name: tracking
  nodes: [{id: n1, peer: 127.0.0.1:7401, http: 127.0.0.1:7481, data: data/n1}]
tables:
  - name: events
    columns:
      - {name: event_id, type: int64}
      - {name: a, type: list}
      - {name: b, type: map<int32,string>}
      - {name: c, type: array<string>}
      - {name: d, type: list<strng>}
      - {name: e, type: struct}
      - {name: f, type: struct<zip int32>}
      - {name: g, type: list<string>, fields: [{name: x, type: bool}]}
      - {name: h, type: list<string>, default: [a]}
      - {name: i, type: struct, fields: [{name: x, type: bool}, {name: X, type: bool}, {name: "null", type: bool}]}
      - {name: j, type: struct, fields: [{name: x, type: bool, nullable: false}, {name: z, type: bool, default: true}]}
      - {name: k, type: struct, fields: [{name: x, type: bool}, {name: z, type: bool, from: x}]}
      - {name: l, type: list<list<list<list<struct>>>>, fields: [{name: x, type: list<list<list<list<bool>>>>}]}
      - {name: m, type: struct, fields: [{name: zip, type: bool}, {name: new, type: bool, renamed_from: old}]}
    dropped_columns: [m.zip, m.old, m..x]
    primary_key: [event_id, m]
