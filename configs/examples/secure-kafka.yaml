# A Kafka cluster with TLS and SASL authentication. Set NYALA_KAFKA_PASSWORD before you run
# `nyala run` or `nyala config check`.
cluster:
  name: billing
  nodes:
    - {id: n1, peer: 127.0.0.1:7401, http: 127.0.0.1:7481, data: data/n1}

kafka:
  brokers: ["${env:NYALA_KAFKA_BROKERS:-kafka-1:9093,kafka-2:9093}"]   # one variable may list several brokers
  tls: {}                                # trusts the system's certificates; to use your own files:
  # tls: {ca_file: ca.pem, cert_file: client.pem, key_file: client.key, server_name: kafka.internal}
  sasl:
    mechanism: SCRAM-SHA-512             # or PLAIN, or SCRAM-SHA-256
    username: ${env:NYALA_KAFKA_USER:-nyala}
    password: ${env:NYALA_KAFKA_PASSWORD}
    # password_file: kafka-password      # alternative: a file in the same directory as this one

tables:
  - name: invoices
    columns:
      - {name: invoice_id, type: uuid}
      - {name: issued, type: date}
      - {name: amount, type: "decimal(18,2)"}
      - {name: currency, type: string, default: EUR}
      - {name: trace, type: string, nullable: true}
    primary_key: [invoice_id]
    hash: {buckets: 2}

connectors:
  - name: invoices
    topics: [invoices]
    table: invoices
    start_from: 2026-01-01T00:00:00Z
    on_offset_out_of_range: skip         # lost offsets are recorded in nyala.gaps
    dead_letter_topic: invoices.dead
    add: {trace: headers.trace-id}
