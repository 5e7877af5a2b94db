# Three nodes that all use this file. Any one of them can fail without data loss or an outage.
cluster:
  name: tracking
  replicas: 3                          # per tablet; must be odd
  nodes:
    - {id: n1, peer: 10.0.0.1:7401, http: 10.0.0.1:7481, data: /var/lib/nyala/data, rack: a}
    - {id: n2, peer: 10.0.0.2:7401, http: 10.0.0.2:7481, data: /var/lib/nyala/data, rack: b}
    - {id: n3, peer: 10.0.0.3:7401, http: 10.0.0.3:7481, data: /var/lib/nyala/data, rack: c}

node:                                  # the same on every node; each key is also a flag of `nyala run`
  memory: 4GiB                         # for unflushed rows and caches
  durability: fsync                    # page_cache is faster, but a power failure can lose rows

access:                                # TLS and tokens; `nyala access init --config FILE` creates these files
  ca_file: access/ca.crt
  cert_file: "access/{node}.crt"
  key_file: "access/{node}.key"
  secret_file: access/secret
  tokens_file: access/tokens.yaml

kafka:
  brokers: [kafka-1:9092, kafka-2:9092, kafka-3:9092]

tables:
  - name: events
    columns:
      - {name: tenant, type: int32}
      - {name: event_time, type: timestamp}
      - {name: event_id, type: int64}
      - {name: user_id, type: int64}
      - {name: session, type: uuid}
      - {name: url, type: string, nullable: true}
      - {name: price, type: "decimal(18,2)", nullable: true}
      - {name: value, type: float64, nullable: true, default: 0}
      - {name: kafka_partition, type: int32}
      - {name: kafka_offset, type: int64}
    primary_key: [tenant, event_time, event_id]
    hash: {columns: [event_id], buckets: 4}
    range: {column: event_time, every: 1d, ahead: 2, retain: 90d}   # 4 tablets per day, created 2 days ahead, dropped after 90
    history: 1h                                        # how far in the past a table can be read

  - name: users
    columns:
      - {name: user_id, type: int64}
      - {name: name, type: string}
      - {name: active, type: bool, default: true}
      - {name: profile, type: json, nullable: true}
    primary_key: [user_id]
    hash: {buckets: 4}                                 # hashes the entire primary key

connectors:
  - name: app-events
    topics: [app-events]
    table: events
    write: insert                                      # the first record for a key wins
    timestamp_unit: ms                                 # for numeric values in timestamp columns
    time_zone: UTC                                     # for times without a zone, which are otherwise rejected
    fields: {event_time: ts, user_id: user.id, session: user.session}
    add: {kafka_partition: partition, kafka_offset: offset}

  - name: users
    topics_regex: users\.[a-z]+
    table: users
    write: changes                                     # a tombstone deletes the row with its key
    on_unknown_field: dead_letter
