# Prometheus alerting rules for moat. List this file in rule_files.
# Rules that do not use moat_* metrics also work with etcd.
groups:
  - name: moat
    rules:
      - alert: MoatDown
        expr: up{job="moat"} == 0
        for: 1m
        annotations: {summary: "{{ $labels.instance }} is down or cannot be scraped."}
      - alert: MoatNoLeader
        expr: etcd_server_has_leader == 0
        for: 1m
        annotations: {summary: "{{ $labels.instance }} has no leader and cannot accept writes. Check that a quorum of members is running and reachable."}
      - alert: MoatNoSpace
        expr: moat_no_space > 0
        annotations: {summary: "{{ $labels.instance }} rejects writes because its disk is full or its database quota is exceeded. See docs/howto/troubleshooting.md."}
      - alert: MoatQuotaNearlyUsed
        expr: etcd_mvcc_db_total_size_in_use_in_bytes / etcd_server_quota_backend_bytes > 0.8
        for: 5m
        annotations: {summary: "{{ $labels.instance }} uses over 80% of its database quota and will reject writes when the quota is reached. Run moat ctl du to see which keys use the space."}
      - alert: MoatDiskSlow
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        annotations: {summary: "The 99th percentile of WAL fsync latency on {{ $labels.instance }} is above 100 ms."}
      - alert: MoatRefusesWrites
        expr: rate(etcd_server_proposals_failed_total[5m]) > 0
        for: 5m
        annotations: {summary: "Writes are failing on {{ $labels.instance }}. Check for a slow disk or overload."}
      - alert: MoatRestarts
        expr: changes(process_start_time_seconds{job="moat"}[1h]) > 2
        annotations: {summary: "{{ $labels.instance }} has started more than twice within an hour."}
      - alert: MoatBuffersFull
        expr: moat_connection_buffers_bytes / moat_connection_buffers_limit_bytes > 0.8
        for: 5m
        annotations: {summary: "{{ $labels.instance }} uses over 80% of its connection buffer memory and will reject requests at the limit. Clients are sending too fast or reading too slowly."}
      - alert: MoatCertificateEnds
        expr: moat_tls_certificate_expiry_seconds < 7 * 86400
        annotations: {summary: "The certificate {{ $labels.file }} on {{ $labels.instance }} expires within a week. Renew it."}
