cluster:
  name: tracking
  nodes: [{id: n1, peer: 127.0.0.1:7401, http: 127.0.0.1:7481, data: data/n1}]
tables:
  - name: events
    columns:
      - {name: tenant, type: int32}
      - {name: event_time, type: timestamp}
      - {name: event_id, type: int64}
      - {name: user_id, type: int64}
      - {name: url, type: string, nullable: true}
      - {name: value, type: float64, nullable: true, default: 0}
    primary_key: [tenant, event_time, event_id]
exports:
  - {table: nothing, to: exports/, every: 1h, file_size: 256MiB}
  - {table: nyala.gaps, to: gs://lake/gaps, every: 1s, file_size: 1KiB, keep: 1s, node: n9}
  - {table: nyala.gaps, to: s3://minio:9000/lake, endpoint: http://minio:9000/lake}
  - {table: nyala.gaps, to: lake/gaps, region: eu-west-1}
  - {table: nyala.gaps, to: s3://lake/}
  - {table: nyala.gaps, to: S3A://lake//nyala.gaps/}
  - {table: nyala.gaps}
