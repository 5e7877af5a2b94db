# Three nodes and one Kafka broker, to try Nyala on one machine. Run `make image` first.
# There is no TLS and no login, so the ports are published on the loopback interface only.
name: nyala

x-node: &node
  image: localhost/nyala:dev
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges:true]
  tmpfs: ["/tmp:uid=65532"]
  mem_limit: 1g
  stop_grace_period: 40s
  restart: unless-stopped
  depends_on:
    topic: {condition: service_completed_successfully}
  healthcheck:
    test: [CMD, nyala, status, --server, "127.0.0.1:7481"]
    interval: 10s
    start_period: 1m

services:
  n1:
    <<: *node
    hostname: n1
    ports: ["127.0.0.1:7481:7481"]
    volumes: [n1:/var/lib/nyala, ./nyala.yaml:/etc/nyala/nyala.yaml:ro]
  n2:
    <<: *node
    hostname: n2
    ports: ["127.0.0.1:7482:7481"]
    volumes: [n2:/var/lib/nyala, ./nyala.yaml:/etc/nyala/nyala.yaml:ro]
  n3:
    <<: *node
    hostname: n3
    ports: ["127.0.0.1:7483:7481"]
    volumes: [n3:/var/lib/nyala, ./nyala.yaml:/etc/nyala/nyala.yaml:ro]

  # The SQL gateway. Run `make image IMAGE_SQL=localhost/nyala-sql:dev`, and then `docker compose --profile sql up`.
  sql:
    profiles: [sql]
    image: localhost/nyala-sql:dev
    command: >-
      sql --listen :5432 --http :7490 --server n1:7481,n2:7481,n3:7481 --concurrency 2 --memory 256MiB
      --max-cold-bytes 10GiB --log-format json
    ports: ["127.0.0.1:${NYALA_SQL_PORT:-5432}:5432", "127.0.0.1:7490:7490"]
    read_only: true
    volumes: [sql:/tmp] # for the rows that clients have not read yet
    cap_drop: [ALL]
    security_opt: [no-new-privileges:true]
    mem_limit: 3200m # 3 x concurrency x (1.25 x memory + 128 MiB) for DuckDB, and 512 MiB for the gateway
    stop_grace_period: 35s
    restart: unless-stopped
    depends_on: [n1, n2, n3]
    healthcheck: # the image has no curl
      test: [CMD, duckdb, -c, "SET force_download = true; SET http_retries = 0; FROM read_csv('http://127.0.0.1:7490/ready')"]
      interval: 10s
      start_period: 1m

  kafka:
    image: &kafka docker.io/apache/kafka:4.3.1
    ports: ["127.0.0.1:9092:9094"]
    volumes: [kafka:/var/lib/kafka/data]
    restart: unless-stopped
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_LISTENERS: INSIDE://:9092,CONTROLLER://:9093,HOST://:9094
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka:9092,HOST://127.0.0.1:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INSIDE:PLAINTEXT,CONTROLLER:PLAINTEXT,HOST:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@localhost:9093
      KAFKA_LOG_DIRS: /var/lib/kafka/data
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: 1
    healthcheck:
      test: [CMD, /opt/kafka/bin/kafka-topics.sh, --bootstrap-server, "kafka:9092", --list]
      interval: 15s
      timeout: 30s
      start_period: 1m
  topic:
    image: *kafka
    depends_on:
      kafka: {condition: service_healthy}
    command: /opt/kafka/bin/kafka-topics.sh --bootstrap-server kafka:9092 --create --if-not-exists --topic app-events --partitions 6

volumes: {n1: {}, n2: {}, n3: {}, sql: {}, kafka: {}}
