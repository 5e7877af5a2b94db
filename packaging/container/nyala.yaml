# The configuration of compose.yaml. Each node takes its id from its host name, and its memory from mem_limit.
cluster:
  name: compose
  nodes:
    - {id: n1, peer: n1:7401, http: ":7481", data: /var/lib/nyala/data}
    - {id: n2, peer: n2:7401, http: ":7481", data: /var/lib/nyala/data}
    - {id: n3, peer: n3:7401, http: ":7481", data: /var/lib/nyala/data}
access: open
kafka:
  brokers: [kafka:9092]
tables:
  - name: events
    columns:
      - {name: event_id, type: int64}
      - {name: url, type: string, nullable: true}
    primary_key: [event_id]
    hash: {buckets: 3}
connectors:
  - {name: app-events, topics: [app-events], table: events}
