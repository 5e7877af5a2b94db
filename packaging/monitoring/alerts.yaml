# Prometheus alert rules for Nyala. They expect one scrape job for each cluster, with "nyala" in its name.
# Its SQL gateways need another job, whose name also ends with "sql-gateway".
# The pages that the remedies name are in the docs directory of the package.
groups:
  - name: nyala
    rules:
      - alert: NyalaNodeDown
        expr: up{job=~".*nyala.*", job!~".*sql-gateway"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Prometheus cannot scrape {{ $labels.instance }}.
          description: The node is stopped or cut off, or it rejects the token or the TLS settings of the scrape.
          remedy: Read the error on the targets page of Prometheus. If the node is stopped, read its log and start it.

      - alert: NyalaUnreachable
        expr: max by (job) (up{job=~".*nyala.*", job!~".*sql-gateway"}) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: No node of {{ $labels.job }} can be scraped.
          description: All nodes are down, or the token of the scrape has expired. No other alert can fire meanwhile.
          remedy: Run nyala status. If that works, read the error on the targets page of Prometheus.

      - alert: NyalaUnhealthy
        expr: min by (job) (nyala_cluster_healthy) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Cluster {{ $labels.job }} is not healthy.
          description: The status of at least one node lists a problem, such as work that keeps failing or a Kafka that does not respond.
          remedy: Run nyala status, and look up each reason in docs/operate/troubleshooting.md.

      - alert: NyalaDown
        expr: min by (job) (nyala_cluster_severity) == 2
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Cluster {{ $labels.job }} is down.
          description: >-
            Every node reports that the catalog or a tablet has no quorum, or that a cold object is lost, so rows can be neither
            written nor read.
          remedy: >-
            Start or reconnect the nodes that nyala status lists. If they are permanently lost, see "A lost quorum" in
            docs/operate/runbooks.md. If it names an object, see "A lost object" in docs/operate/cold.md.

      - alert: NyalaNodeWithdrawn
        expr: max by (job, instance) (nyala_node_withdrawn) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.instance }} leaves its work to the others.
          description: It is cut off, a link or its path to a broker is bad, a disk is full, slow or hangs, or it keeps failing.
          remedy: Run nyala status for the cause, and see "A broken link" in docs/operate/runbooks.md. Do not stop another node.

      - alert: NyalaLagUnknown
        expr: max by (job, connector) (nyala_cluster_connector_lag_unknown) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The lag of connector {{ $labels.connector }} is unknown.
          description: Kafka does not respond, or no node reads some of its partitions. The lag metrics omit what is unknown.
          remedy: Run nyala status for the cause.

      - alert: NyalaTabletsWithoutLeader
        expr: min by (job, table) (nyala_cluster_tablets_without_leader) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} tablets of {{ $labels.table }} have no leader."
          description: Most of their replicas are down or cut off, so their rows can be neither written nor read.
          remedy: Start or reconnect the nodes that nyala status lists. If they are permanently lost, see "A lost quorum" in docs/operate/runbooks.md.

      - alert: NyalaReplicasLacking
        expr: max by (job) (nyala_under_replicated_tablets) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} tablets of {{ $labels.job }} lack a replica."
          description: A node is down, and its replicas have not been re-replicated. Another failure can stop these tablets.
          remedy: Start the node, or see "A lost node" in docs/operate/runbooks.md. Do not stop another node.

      - alert: NyalaPartitionStopped
        expr: max by (job, connector, topic, partition) (nyala_cluster_partition_stopped) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Connector {{ $labels.connector }} has stopped reading partition {{ $labels.partition }} of {{ $labels.topic }}.
          description: A record is bad, Kafka has deleted unread records, the topic was recreated, or the table lacks a range.
          remedy: Run nyala status, and follow its remedy; see "Stopped partitions" in docs/operate/troubleshooting.md.

      - alert: NyalaConnectorNotRunning
        expr: max by (job, connector) (nyala_cluster_connector_state{state=~"failed|starting|unassigned"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Connector {{ $labels.connector }} has failed, or cannot start.
          description: Kafka is unreachable or rejects the login, a topic is missing, a partition has stopped, or a quorum is lost.
          remedy: Run nyala connector list for the reason. Check the brokers, credentials, topic names and ACLs.

      - alert: NyalaBehind
        expr: >-
          max by (job, connector, topic) (nyala_ingest_lag_seconds) > 60
          unless on (job, connector) nyala_connector_suspended == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Connector {{ $labels.connector }} is {{ $value | humanizeDuration }} behind.
          description: Records arrive faster than they are ingested, or the connector waits for Kafka, a tablet, memory or disk space.
          remedy: Run nyala offsets to see what each partition waits for. If none waits, add nodes or CPU; see docs/operate/sizing.md.

      - alert: NyalaConnectorPaused
        expr: max by (job, connector) (nyala_connector_suspended) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Connector {{ $labels.connector }} has been paused for an hour.
          description: An operator or a restore paused it. Records are lost if Kafka deletes them before it resumes.
          remedy: Run nyala connector resume {{ $labels.connector }}, or increase the retention of its topics.

      - alert: NyalaDeadRowsOverdue
        expr: max by (job, table) (nyala_cluster_table_dead_rows_overdue_seconds) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Table {{ $labels.table }} keeps deleted rows beyond their deadline.
          description: Rows that were deleted, expired or replaced are still in its files, over 7 days after its history.
          remedy: Run nyala status for the cause, and see "When dead rows are overdue" in docs/operate/delete.md.

      - alert: NyalaRetentionOverdue
        expr: max by (job, table) (nyala_cluster_table_retention_overdue_seconds) > 300
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Table {{ $labels.table }} keeps a range that has expired.
          description: Its rows outlive the table's retention, and the disks keep filling.
          remedy: Run nyala status for the cause, and see "Overdue retention" in docs/operate/troubleshooting.md.

      - alert: NyalaExpiryOverdue
        expr: max by (job, table) (nyala_cluster_table_expiry_overdue_seconds) > 3600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Table {{ $labels.table }} has not deleted its expired rows for an hour.
          description: Readers still see them, and the disks keep filling.
          remedy: Run nyala status for the cause, and see docs/operate/expiry.md.

      - alert: NyalaTableLostConnector
        expr: max by (job, table) (nyala_cluster_table_lost_connector) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Table {{ $labels.table }} has lost its connector, and gets no rows from Kafka.
          description: A revision removed it. Records are lost if Kafka deletes them before it is added again.
          remedy: Drop the table, or see "Add a connector again" in docs/operate/apply.md.

      - alert: NyalaRecordsRefused
        expr: sum by (job, connector, reason) (increase(nyala_dead_letters_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: Connector {{ $labels.connector }} rejects records with the reason {{ $labels.reason }}.
          description: The records do not fit the table, so they became dead letters.
          remedy: Run nyala dead-letters list --state new. Fix the producer or the connector, then run nyala dead-letters replay.

      - alert: NyalaRecordsLost
        expr: sum by (job, connector) (increase(nyala_gap_records_total[15m])) > 0
        labels: {severity: critical}
        annotations:
          summary: Connector {{ $labels.connector }} has skipped records that it could not read.
          description: Kafka deleted them before they were read, so the table lacks their rows.
          remedy: Run nyala gaps for their offsets, and increase the retention of the topic.

      - alert: NyalaDiskFull
        expr: nyala_disk_free_bytes / nyala_disk_total_bytes < 0.15
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.directory }} on {{ $labels.instance }} has {{ $value | humanizePercentage }} free.
          description: Tables or other files are filling it. At node.disk, 90 % by default, the node stops reading from Kafka.
          remedy: Enlarge the disk, add nodes, or shorten a table's retain. Never delete files in the data directory.

      - alert: NyalaDiskSlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(nyala_wal_fsync_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Log writes on {{ $labels.instance }} take {{ $value | humanizeDuration }} at the 99th percentile.
          description: The disk is overloaded or failing. Every write waits for the disks of a quorum.
          remedy: Check the disk's load and health; see "Slow disks" in docs/operate/troubleshooting.md.

      - alert: NyalaFlushesStuck
        expr: max by (job, instance) (nyala_tablets{state="failed"} > 0 or nyala_wal_pinned_bytes > 8e9)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A tablet on {{ $labels.instance }} has failed, or does not flush.
          description: Its disk is full or returns errors. The log grows until the tablet has flushed.
          remedy: Run nyala status for the error; see "Work that keeps failing" in docs/operate/troubleshooting.md.

      - alert: NyalaMemoryFull
        expr: nyala_memory_used_bytes > 0.95 * nyala_memory_limit_bytes
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The memory for rows on {{ $labels.instance }} is exhausted.
          description: Rows arrive faster than they are flushed, or keys fill the memory. The node applies backpressure to Kafka.
          remedy: Raise node.memory and restart the node, or add nodes.

      - alert: NyalaRequestsFail
        expr: >-
          sum by (job, instance, route) (rate(nyala_http_errors_total{status=~"5..|aborted", status!="504", route!="GET /ready"}[5m]))
          > 0.05 * sum by (job, instance, route) (rate(nyala_http_requests_total[5m]))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Over 5 % of the requests for {{ $labels.route }} fail on {{ $labels.instance }}.
          description: The node is busy, or a tablet has no quorum. Errors of clients (4xx) and waits for a record (504) do not count.
          remedy: Run nyala status. The clients have the error codes, and the node's log has the internal errors.

      - alert: NyalaCertificateExpires
        expr: nyala_certificate_expiry_timestamp_seconds - time() < nyala_certificate_lifetime_seconds / 5
        labels: {severity: warning}
        annotations:
          summary: The certificate in {{ $labels.file }} on {{ $labels.instance }} has less than a fifth of its lifetime left.
          description: It has not been renewed. Peers and clients reject an expired certificate.
          remedy: Run nyala access cert NODE and copy its files. For ca_file, see "Renew certificates, or replace the CA" in docs/operate/security.md.

      - alert: NyalaBackupLate
        expr: >-
          max by (job, to) (nyala_cluster_backup_overdue_seconds) > 0
          or max by (job, to) (nyala_backup_interval_seconds)
          unless on (job, to) nyala_backup_age_seconds < 2 * nyala_backup_interval_seconds
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The last backup to {{ $labels.to }} is older than two of its intervals.
          description: The destination is unreachable or full, its credentials are wrong, or the node that writes it is down.
          remedy: Run nyala status for the error. Fix it, then run nyala backup create.

      - alert: NyalaExportLate
        expr: max by (job, table, to) (nyala_cluster_export_overdue_seconds) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The export of {{ $labels.table }} to {{ $labels.to }} is behind by more than two of its intervals.
          description: >-
            Its readers see old rows. The destination fails or hangs, the export is slow, the node that writes it is down, or a connector
            of its table is paused, has failed or lags.
          remedy: Run nyala status for the cause, and see "Overdue backups, exports and scrubs" in docs/operate/troubleshooting.md.

      - alert: NyalaScrubLate
        expr: max by (job, node) (nyala_cluster_node_scrub_overdue_seconds) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.node }} has not verified its files for over three days.
          description: It was down, keeps restarting, or has a slow disk. Damage in files that nobody reads stays unnoticed.
          remedy: Keep the node running, and see "Overdue backups, exports and scrubs" in docs/operate/troubleshooting.md.

      - alert: NyalaVersionsDiffer
        expr: count by (job) (count by (job, version) (nyala_build_info)) > 1
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: The nodes of {{ $labels.job }} run {{ $value }} versions of Nyala.
          description: An upgrade was not finished. Features of a new data format wait until all nodes support it.
          remedy: Query nyala_build_info for the remaining nodes, and upgrade them; see "A rolling upgrade" in docs/operate/upgrade.md.

      - alert: NyalaSQLNotReady
        expr: min by (job, instance) (nyala_sql_ready == 0 or up{job=~".*nyala.*sql-gateway"} == 0)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: The SQL gateway {{ $labels.instance }} is not ready, or cannot be scraped.
          description: It is stopped, no node is ready, DuckDB does not start, its certificate has expired, or its clock is behind.
          remedy: Request its /ready for the reason, and see "A gateway is not ready" in docs/operate/runbooks.md.

      - alert: NyalaSQLStatementsFail
        expr: >-
          sum by (job, instance) (rate(nyala_sql_statements_total{result="failed"}[5m]))
          > 0.05 * sum by (job, instance) (rate(nyala_sql_statements_total[5m]))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Over 5 % of the statements fail on the SQL gateway {{ $labels.instance }}.
          description: The cluster does not serve a table, or DuckDB exits. Invalid and cancelled statements, and those over a limit, do not count.
          remedy: Search the gateway's log for "statement failed", and see "Statements fail" in docs/operate/runbooks.md.

      - alert: NyalaSQLStatementsWait
        expr: quantile_over_time(0.5, nyala_sql_statements_waiting[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Statements wait for their turn most of the time on the SQL gateway {{ $labels.instance }}.
          description: Slow statements use all of its --concurrency, or more arrive than it can run.
          remedy: Search the gateway's log for "slow statement", and see "Statements wait" in docs/operate/runbooks.md.

      - alert: NyalaSQLCertificateExpires
        expr: nyala_sql_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: The certificate of the SQL gateway {{ $labels.instance }} has less than 14 days left.
          description: It has not been renewed. Once it expires, clients reject it, and the gateway is not ready.
          remedy: Run nyala access cert --sql HOST, and see "A gateway's certificate expires" in docs/operate/runbooks.md.
