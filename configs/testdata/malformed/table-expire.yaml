cluster:
  name: tracking
  nodes: [{id: n1, peer: 127.0.0.1:7401, http: 127.0.0.1:7481, data: data/n1}]
tables:
  - name: numbers
    columns: [{name: id, type: int64}]
    primary_key: [id]
    expire: {column: id, after: 0s}
  - name: days
    columns: [{name: day, type: date}]
    primary_key: [day]
    expire: {column: day, after: 36h}
  - name: sessions
    columns: [{name: last_seen, type: timestamp}]
    primary_key: [last_seen]
    expire: {column: lastseen}
  - name: bare
    columns: [{name: last_seen, type: timestamp}]
    primary_key: [last_seen]
    expire: 30d
