# Alerts for Prometheus (rule_files). What to do is in docs/operate/monitoring.md.
# The labels job, namespace and service together identify a cluster. The last two may be absent.
groups:
  - name: orlop
    rules:
      - alert: OrlopNodeDown
        expr: up{job="orlop"} == 0
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} does not respond" }
      - alert: OrlopClusterGone
        expr: (group by (job, namespace, service) (max_over_time(up{job="orlop"}[6h])) unless group by (job, namespace, service) (up{job="orlop"})) or on (job) absent(up{job="orlop"})
        for: 2m
        labels: { severity: critical }
        annotations: { summary: "Prometheus finds no node of the cluster" }
      - alert: OrlopMemberDown
        expr: max by (job, namespace, service) (orlop_cluster_members_down) > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "{{ $value }} nodes of the cluster are down; run orlop health" }
      - alert: OrlopObjectsUnavailable
        expr: max by (job, namespace, service) (orlop_health_objects{state="unavailable"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "{{ $value }} objects cannot be read; run orlop health" }
      - alert: OrlopObjectsUncounted
        expr: max by (job, namespace, service) (orlop_health_incomplete_buckets) > 0
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "{{ $value }} buckets may have objects whose targets are all down; run orlop health" }
      - alert: OrlopHealthUnknown
        expr: max by (job, namespace, service) (orlop_cluster_lease_held) > 0 unless group by (job, namespace, service) (orlop_health_objects)
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "The cluster serves requests, but no primary reports the state of its objects; run orlop health" }
      - alert: OrlopObjectsAtRisk
        expr: max by (job, namespace, service) (orlop_health_objects{state="at_risk"}) > 0
        for: 15m
        labels: { severity: critical }
        annotations: { summary: "{{ $value }} objects have no redundancy left; run orlop health" }
      - alert: OrlopObjectsDegraded
        expr: max by (job, namespace, service) (orlop_health_objects{state="degraded"}) > 0
        for: 1h
        labels: { severity: warning }
        annotations: { summary: "{{ $value }} objects have less redundancy than their bucket specifies; run orlop health" }
      - alert: OrlopRepairBlocked
        expr: max by (job, namespace, service) (orlop_health_repair_blockers) > 0
        for: 1h
        labels: { severity: warning }
        annotations: { summary: "A repair, rebalance or decommission cannot complete; orlop health names the cause" }
      - alert: OrlopNoPrimary
        expr: sum by (job, namespace, service) (orlop_cluster_leads) < 1
        for: 30s
        labels: { severity: critical }
        annotations: { summary: "The cluster has no primary" }
      - alert: OrlopNoLease
        expr: orlop_cluster_lease_held == 0
        for: 30s
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} is cut off from the primary and serves nothing" }
      - alert: OrlopDisksFull
        expr: orlop_mountpath_available_bytes / (orlop_mountpath_available_bytes + orlop_mountpath_used_bytes) < 0.1
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.mountpath }} of {{ $labels.instance }} has {{ $value | humanizePercentage }} left" }
      - alert: OrlopInodesLow
        expr: orlop_mountpath_free_inodes / orlop_mountpath_inodes < 0.1
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.mountpath }} of {{ $labels.instance }} has {{ $value | humanizePercentage }} of its inodes left" }
      - alert: OrlopSpaceRunsOut
        expr: predict_linear(max by (job, namespace, service, redundancy, mirror) (orlop_health_usable_bytes)[6h:1m], 86400) <= 0
        for: 1h
        labels: { severity: warning }
        annotations: { summary: "At the rate of the last 6 hours, buckets with redundancy {{ $labels.redundancy }} are full within a day" }
      - alert: OrlopMountpathOut
        expr: orlop_mountpath_active == 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.mountpath }} of {{ $labels.instance }} is out of service" }
      - alert: OrlopDiskHangs
        expr: orlop_mountpath_hangs_seconds > 0
        for: 30s
        labels: { severity: critical }
        annotations: { summary: "The disk of {{ $labels.mountpath }} of {{ $labels.instance }} has not responded for {{ $value | humanizeDuration }}" }
      - alert: OrlopCertificateEnds
        expr: orlop_certificate_ends_seconds - time() < 14 * 86400
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "The certificate of {{ $labels.instance }} for {{ $labels.of }} expires in {{ $value | humanizeDuration }}" }
      - alert: OrlopScrapeTokenRefused
        expr: max by (job, namespace, service) (orlop_scrape_token_refused) > 0
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "The token of Prometheus is refused, so the metrics name no buckets" }
      - alert: OrlopClockWrong
        expr: orlop_clock_skew_seconds > 30
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "The clock of {{ $labels.instance }} differs from the date of the cluster" }
      - alert: OrlopDeletionsHeld
        expr: orlop_clock_deletions_held > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} holds deletions by date back; check the clocks" }
      - alert: OrlopScrubOverdue
        expr: orlop_mountpath_scrub_age_seconds > 14 * 86400
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "A disk of {{ $labels.instance }} has had no whole scrub for 14 days" }
      - alert: OrlopLifecycleOverdue
        expr: orlop_lifecycle_age_seconds > 86400
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} has not applied all lifecycle rules for a day" }
      - alert: OrlopDamage
        expr: increase(orlop_store_corrupt_total[15m]) > 0
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} found corrupt objects; its log names them" }
      - alert: OrlopDiskErrors
        expr: increase(orlop_store_io_errors_total[15m]) > 0
        labels: { severity: warning }
        annotations: { summary: "A disk of {{ $labels.instance }} reports errors" }
      - alert: OrlopNotSettled
        expr: max by (job, namespace, service) (orlop_cluster_placements_unsettled) > 0
        for: 12h
        labels: { severity: warning }
        annotations: { summary: "A rebalance has not completed for 12 hours" }
      - alert: OrlopRequestsFail
        expr: sum by (job, namespace, service) (rate(orlop_http_requests_failed_total[5m])) / sum by (job, namespace, service) (rate(orlop_http_requests_total[5m])) > 0.01
        for: 10m
        labels: { severity: critical }
        annotations: { summary: "{{ $value | humanizePercentage }} of the requests fail" }
      - alert: OrlopWritesRefused
        expr: sum by (job, namespace, service, reason) (rate(orlop_http_requests_failed_total{access="write"}[5m])) > 0
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "Writes have been refused for 10 minutes: {{ $labels.reason }}" }
      - alert: OrlopSlowReads
        expr: histogram_quantile(0.99, sum by (job, namespace, service, le) (rate(orlop_http_request_duration_seconds_bucket{method="GET"}[5m]))) > 2.5
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "The 99th percentile of GET latency is {{ $value | humanizeDuration }}" }
      - alert: OrlopGatewayWithoutCache
        expr: max by (job, namespace, service, host) (orlop_gateway_unusable_disks) > 0
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "A cache disk of the gateway on {{ $labels.host }} is missing, full, failing or hanging" }
      - alert: OrlopSpansDropped
        expr: rate(orlop_trace_spans_dropped_total[5m]) > 0
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} cannot export all spans; run orlop doctor" }
      - alert: OrlopReplicationBehind
        expr: max by (job, namespace, service, bucket) (orlop_replication_lag_seconds) > 900
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "The replication of {{ $labels.bucket }} is {{ $value | humanizeDuration }} behind" }
      - alert: OrlopReplicationRefused
        expr: max by (job, namespace, service, bucket) (orlop_replication_failed_objects) > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "The other site refuses objects of {{ $labels.bucket }}" }
