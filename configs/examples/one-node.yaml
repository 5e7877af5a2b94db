# One node on the same machine as a Kafka broker, for trying Nyala and for development.
cluster:
  name: tracking
  nodes:
    - {id: n1, peer: 127.0.0.1:7401, http: 127.0.0.1:7481, data: data/n1}

kafka:
  brokers: [127.0.0.1:9092]

tables:
  - name: events
    columns:
      - {name: tenant, type: int32}
      - {name: event_time, type: timestamp}        # microseconds, UTC
      - {name: event_id, type: int64}
      - {name: url, type: string, nullable: true}
      - {name: value, type: float64, default: 0}
    primary_key: [tenant, event_time, event_id]

connectors:
  - name: app-events
    topics: [app-events]
    table: events
    fields: {event_time: ts}                       # a column's path in the record, if it is not its name
