# Unit tests of the alerts, for `promtool test rules`. Each alert needs a time at which it is silent and one at which it fires.
rule_files: [../../dist/prometheus-rules.yml]
evaluation_interval: 1m
tests:
  # One missed scrape and other jobs do not count.
  - interval: 1m
    input_series:
      - { series: 'up{job="orlop", instance="a"}', values: 1 0 1 0x5 }
      - { series: 'up{job="orlop", instance="b"}', values: 1x9 }
      - { series: 'up{job="other", instance="c"}', values: 0x9 }
    alert_rule_test:
      - { alertname: OrlopNodeDown, eval_time: 1m }
      - alertname: OrlopNodeDown
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: critical, job: orlop, instance: a }
            exp_annotations: { summary: "a does not respond" }
  # Two nodes that report the same fault give one alert.
  - interval: 1m
    input_series:
      - { series: 'orlop_cluster_members_down{job="orlop", instance="a"}', values: 0 2x9 }
      - { series: 'orlop_cluster_members_down{job="orlop", instance="b"}', values: 0 2x9 }
    alert_rule_test:
      - { alertname: OrlopMemberDown, eval_time: 5m }
      - alertname: OrlopMemberDown
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, job: orlop }
            exp_annotations: { summary: "2 nodes of the cluster are down; run orlop health" }
  # Healthy objects do not count.
  - interval: 1m
    input_series:
      - { series: 'orlop_health_objects{job="orlop", instance="a", state="unavailable"}', values: 0 0 7x5 }
      - { series: 'orlop_health_objects{job="orlop", instance="a", state="healthy"}', values: 100x9 }
    alert_rule_test:
      - { alertname: OrlopObjectsUnavailable, eval_time: 2m }
      - alertname: OrlopObjectsUnavailable
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: critical, job: orlop }
            exp_annotations: { summary: "7 objects cannot be read; run orlop health" }
  # The alert survives a change of the primary.
  - interval: 1m
    input_series:
      - { series: 'orlop_health_objects{job="orlop", instance="a", state="at_risk"}', values: 0 7x7 stale }
      - { series: 'orlop_health_objects{job="orlop", instance="b", state="at_risk"}', values: _x9 7x20 }
    alert_rule_test:
      - { alertname: OrlopObjectsAtRisk, eval_time: 15m }
      - alertname: OrlopObjectsAtRisk
        eval_time: 16m
        exp_alerts:
          - exp_labels: { severity: critical, job: orlop }
            exp_annotations: { summary: "7 objects have no redundancy left; run orlop health" }
  # A repair has an hour.
  - interval: 1m
    input_series:
      - { series: 'orlop_health_objects{job="orlop", instance="a", state="degraded"}', values: 0 7x70 }
    alert_rule_test:
      - { alertname: OrlopObjectsDegraded, eval_time: 60m }
      - alertname: OrlopObjectsDegraded
        eval_time: 61m
        exp_alerts:
          - exp_labels: { severity: warning, job: orlop }
            exp_annotations: { summary: "7 objects have less redundancy than their bucket specifies; run orlop health" }
  # A blocker has an hour.
  - interval: 1m
    input_series:
      - { series: 'orlop_health_repair_blockers{job="orlop", instance="a"}', values: 0 1x70 }
    alert_rule_test:
      - { alertname: OrlopRepairBlocked, eval_time: 60m }
      - alertname: OrlopRepairBlocked
        eval_time: 61m
        exp_alerts:
          - exp_labels: { severity: warning, job: orlop }
            exp_annotations: { summary: "A repair, rebalance or decommission cannot complete; orlop health names the cause" }
  # The space of three copies ends after 1000 minutes, and that of 4+2 after 3000. The primary changes meanwhile.
  - interval: 1m
    input_series:
      - { series: 'orlop_health_usable_bytes{job="orlop", instance="a", redundancy="3", mirror="1"}', values: 1000-1x29 stale }
      - { series: 'orlop_health_usable_bytes{job="orlop", instance="b", redundancy="3", mirror="1"}', values: _x30 970-1x40 }
      - { series: 'orlop_health_usable_bytes{job="orlop", instance="b", redundancy="4+2", mirror="1"}', values: 3000-1x70 }
    alert_rule_test:
      - { alertname: OrlopSpaceRunsOut, eval_time: 59m }
      - alertname: OrlopSpaceRunsOut
        eval_time: 63m
        exp_alerts:
          - exp_labels: { severity: warning, job: orlop, redundancy: "3", mirror: "1" }
            exp_annotations: { summary: "At the rate of the last 6 hours, buckets with redundancy 3 are full within a day" }
  # A handover does not count.
  - interval: 1m
    input_series:
      - { series: 'orlop_cluster_leads{job="orlop", instance="a"}', values: 1 0x9 }
      - { series: 'orlop_cluster_leads{job="orlop", instance="b"}', values: 0 1 1 0x6 }
    alert_rule_test:
      - { alertname: OrlopNoPrimary, eval_time: 2m }
      - alertname: OrlopNoPrimary
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: critical, job: orlop }
            exp_annotations: { summary: "The cluster has no primary" }
  # Only the node without a lease is named.
  - interval: 1m
    input_series:
      - { series: 'orlop_cluster_lease_held{job="orlop", instance="a"}', values: 1 0x5 }
      - { series: 'orlop_cluster_lease_held{job="orlop", instance="b"}', values: 1x6 }
    alert_rule_test:
      - { alertname: OrlopNoLease, eval_time: 1m }
      - alertname: OrlopNoLease
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, job: orlop, instance: a }
            exp_annotations: { summary: "a is cut off from the primary and serves nothing" }
  # Exactly 10% is enough. Reserved blocks do not count, as in df.
  - interval: 1m
    input_series:
      - { series: 'orlop_mountpath_available_bytes{job="orlop", instance="a", mountpath="/d"}', values: 10x9 5x9 }
      - { series: 'orlop_mountpath_used_bytes{job="orlop", instance="a", mountpath="/d"}', values: 90x9 95x9 }
      - { series: 'orlop_mountpath_size_bytes{job="orlop", instance="a", mountpath="/d"}', values: 200x19 }
    alert_rule_test:
      - { alertname: OrlopDisksFull, eval_time: 14m }
      - alertname: OrlopDisksFull
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, job: orlop, instance: a, mountpath: /d }
            exp_annotations: { summary: "/d of a has 5% left" }
  # A file system without a limit reports no inodes.
  - interval: 1m
    input_series:
      - { series: 'orlop_mountpath_free_inodes{job="orlop", instance="a", mountpath="/d"}', values: 10x9 5x9 }
      - { series: 'orlop_mountpath_inodes{job="orlop", instance="a", mountpath="/d"}', values: 100x19 }
      - { series: 'orlop_mountpath_free_inodes{job="orlop", instance="a", mountpath="/e"}', values: 0x19 }
      - { series: 'orlop_mountpath_inodes{job="orlop", instance="a", mountpath="/e"}', values: 0x19 }
    alert_rule_test:
      - { alertname: OrlopInodesLow, eval_time: 14m }
      - alertname: OrlopInodesLow
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, job: orlop, instance: a, mountpath: /d }
            exp_annotations: { summary: "/d of a has 5% of its inodes left" }
  # A disk has five minutes to return.
  - interval: 1m
    input_series:
      - { series: 'orlop_mountpath_active{job="orlop", instance="a", mountpath="/d"}', values: 1 0x9 }
    alert_rule_test:
      - { alertname: OrlopMountpathOut, eval_time: 5m }
      - alertname: OrlopMountpathOut
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, job: orlop, instance: a, mountpath: /d }
            exp_annotations: { summary: "/d of a is out of service" }
  # The summary has the duration.
  - interval: 1m
    input_series:
      - { series: 'orlop_mountpath_hangs_seconds{job="orlop", instance="a", mountpath="/d"}', values: 0 30 90 }
    alert_rule_test:
      - { alertname: OrlopDiskHangs, eval_time: 1m }
      - alertname: OrlopDiskHangs
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, job: orlop, instance: a, mountpath: /d }
            exp_annotations: { summary: "The disk of /d of a has not responded for 1m 30s" }
  # The clock starts at 0. The first certificate expires after 14 days and 5 minutes.
  - interval: 1m
    input_series:
      - { series: 'orlop_certificate_ends_seconds{job="orlop", instance="a", of="clients"}', values: 1209900x20 }
      - { series: 'orlop_certificate_ends_seconds{job="orlop", instance="a", of="nodes"}', values: 9000000x20 }
    alert_rule_test:
      - { alertname: OrlopCertificateEnds, eval_time: 15m }
      - alertname: OrlopCertificateEnds
        eval_time: 16m
        exp_alerts:
          - exp_labels: { severity: warning, job: orlop, instance: a, of: clients }
            exp_annotations: { summary: "The certificate of a for clients expires in 13d 23h 49m 0s" }
  - interval: 1m
    input_series:
      - { series: 'orlop_clock_skew_seconds{job="orlop", instance="a"}', values: 30 31x9 }
    alert_rule_test:
      - { alertname: OrlopClockWrong, eval_time: 5m }
      - alertname: OrlopClockWrong
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, job: orlop, instance: a }
            exp_annotations: { summary: "The clock of a differs from the date of the cluster" }
  - interval: 1m
    input_series:
      - { series: 'orlop_clock_deletions_held{job="orlop", instance="a"}', values: 0 1x9 }
    alert_rule_test:
      - { alertname: OrlopDeletionsHeld, eval_time: 5m }
      - alertname: OrlopDeletionsHeld
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, job: orlop, instance: a }
            exp_annotations: { summary: "a holds deletions by date back; check the clocks" }
  - interval: 1m
    input_series:
      - { series: 'orlop_mountpath_scrub_age_seconds{job="orlop", instance="a"}', values: 1209600 1209601x9 }
    alert_rule_test:
      - { alertname: OrlopScrubOverdue, eval_time: 5m }
      - alertname: OrlopScrubOverdue
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, job: orlop, instance: a }
            exp_annotations: { summary: "A disk of a has had no whole scrub for 14 days" }
  - interval: 1m
    input_series:
      - { series: 'orlop_lifecycle_age_seconds{job="orlop", instance="a"}', values: 86400 86401x9 }
    alert_rule_test:
      - { alertname: OrlopLifecycleOverdue, eval_time: 5m }
      - alertname: OrlopLifecycleOverdue
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, job: orlop, instance: a }
            exp_annotations: { summary: "a has not applied all lifecycle rules for a day" }
  # An old count and its reset by a restart do not count.
  - interval: 1m
    input_series:
      - { series: 'orlop_store_corrupt_total{job="orlop", instance="a"}', values: 3 3 0 0 1 }
    alert_rule_test:
      - { alertname: OrlopDamage, eval_time: 3m }
      - alertname: OrlopDamage
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: warning, job: orlop, instance: a }
            exp_annotations: { summary: "a found corrupt objects; its log names them" }
  # The alert ends 15 minutes after the last error.
  - interval: 1m
    input_series:
      - { series: 'orlop_store_io_errors_total{job="orlop", instance="a"}', values: 0 1x20 }
    alert_rule_test:
      - { alertname: OrlopDiskErrors, eval_time: 17m }
      - alertname: OrlopDiskErrors
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: warning, job: orlop, instance: a }
            exp_annotations: { summary: "A disk of a reports errors" }
  # A rebalance has 12 hours.
  - interval: 1m
    input_series:
      - { series: 'orlop_cluster_placements_unsettled{job="orlop", instance="a"}', values: 0 1x730 }
    alert_rule_test:
      - { alertname: OrlopNotSettled, eval_time: 12h }
      - alertname: OrlopNotSettled
        eval_time: 12h1m
        exp_alerts:
          - exp_labels: { severity: warning, job: orlop }
            exp_annotations: { summary: "A rebalance has not completed for 12 hours" }
  # PUTs are always slow, and GETs after 15 minutes.
  - interval: 1m
    input_series:
      - { series: 'orlop_http_request_duration_seconds_bucket{job="orlop", instance="a", method="GET", le="2.5"}', values: 0+100x15 1500x30 }
      - { series: 'orlop_http_request_duration_seconds_bucket{job="orlop", instance="a", method="GET", le="5"}', values: 0+100x45 }
      - { series: 'orlop_http_request_duration_seconds_bucket{job="orlop", instance="a", method="GET", le="+Inf"}', values: 0+100x45 }
      - { series: 'orlop_http_request_duration_seconds_bucket{job="orlop", instance="a", method="PUT", le="2.5"}', values: 0x45 }
      - { series: 'orlop_http_request_duration_seconds_bucket{job="orlop", instance="a", method="PUT", le="5"}', values: 0+100x45 }
      - { series: 'orlop_http_request_duration_seconds_bucket{job="orlop", instance="a", method="PUT", le="+Inf"}', values: 0+100x45 }
    alert_rule_test:
      - { alertname: OrlopSlowReads, eval_time: 25m }
      - alertname: OrlopSlowReads
        eval_time: 26m
        exp_alerts:
          - exp_labels: { severity: warning, job: orlop }
            exp_annotations: { summary: "The 99th percentile of GET latency is 4.975s" }
  # One lost batch does not count.
  - interval: 1m
    input_series:
      - { series: 'orlop_trace_spans_dropped_total{job="orlop", instance="a"}', values: 0 9x19 10+1x20 }
    alert_rule_test:
      - { alertname: OrlopSpansDropped, eval_time: 20m }
      - alertname: OrlopSpansDropped
        eval_time: 36m
        exp_alerts:
          - exp_labels: { severity: warning, job: orlop, instance: a }
            exp_annotations: { summary: "a cannot export all spans; run orlop doctor" }
  # The other site is away from the start, and refuses an object after 10 minutes.
  - interval: 1m
    input_series:
      - { series: 'orlop_replication_lag_seconds{job="orlop", instance="a", bucket="ais://data"}', values: 0+60x30 }
      - { series: 'orlop_replication_failed_objects{job="orlop", instance="a", bucket="ais://data"}', values: 0x9 1x20 }
    alert_rule_test:
      - { alertname: OrlopReplicationBehind, eval_time: 20m }
      - alertname: OrlopReplicationBehind
        eval_time: 22m
        exp_alerts:
          - exp_labels: { severity: warning, job: orlop, bucket: "ais://data" }
            exp_annotations: { summary: "The replication of ais://data is 22m 0s behind" }
      - { alertname: OrlopReplicationRefused, eval_time: 14m }
      - alertname: OrlopReplicationRefused
        eval_time: 16m
        exp_alerts:
          - exp_labels: { severity: warning, job: orlop, bucket: "ais://data" }
            exp_annotations: { summary: "The other site refuses objects of ais://data" }
  # Release a vanishes beside release b. A pod that is replaced does not count.
  - interval: 1m
    input_series:
      - { series: 'up{job="orlop", namespace="n", service="a", instance="a"}', values: 1x5 stale }
      - { series: 'up{job="orlop", namespace="n", service="b", instance="b"}', values: 1 1 stale }
      - { series: 'up{job="orlop", namespace="n", service="b", instance="c"}', values: _x3 1x30 }
    alert_rule_test:
      - { alertname: OrlopClusterGone, eval_time: 7m }
      - alertname: OrlopClusterGone
        eval_time: 8m
        exp_alerts:
          - exp_labels: { severity: critical, job: orlop, namespace: "n", service: a }
            exp_annotations: { summary: "Prometheus finds no node of the cluster" }
  # The only cluster has never been found.
  - interval: 1m
    input_series:
      - { series: 'up{job="other", instance="c"}', values: 1x9 }
    alert_rule_test:
      - alertname: OrlopClusterGone
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: critical, job: orlop }
            exp_annotations: { summary: "Prometheus finds no node of the cluster" }
  # A healthy release hides no other, in its own namespace or under its name.
  - interval: 1m
    input_series:
      - { series: 'orlop_cluster_leads{job="orlop", namespace="n", service="a", instance="a"}', values: 0x9 }
      - { series: 'orlop_cluster_leads{job="orlop", namespace="n", service="b", instance="b"}', values: 1x9 }
      - { series: 'orlop_cluster_leads{job="orlop", namespace="m", service="a", instance="c"}', values: 1x9 }
    alert_rule_test:
      - alertname: OrlopNoPrimary
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, job: orlop, namespace: "n", service: a }
            exp_annotations: { summary: "The cluster has no primary" }
  - interval: 1m
    input_series:
      - { series: 'orlop_health_incomplete_buckets{job="orlop", instance="a"}', values: 0 0 2x5 }
    alert_rule_test:
      - { alertname: OrlopObjectsUncounted, eval_time: 2m }
      - alertname: OrlopObjectsUncounted
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: critical, job: orlop }
            exp_annotations: { summary: "2 buckets may have objects whose targets are all down; run orlop health" }
  - interval: 1m
    input_series:
      - { series: 'orlop_scrape_token_refused{job="orlop", instance="a"}', values: 0 0 1x15 }
    alert_rule_test:
      - { alertname: OrlopScrapeTokenRefused, eval_time: 11m }
      - alertname: OrlopScrapeTokenRefused
        eval_time: 12m
        exp_alerts:
          - exp_labels: { severity: warning, job: orlop }
            exp_annotations: { summary: "The token of Prometheus is refused, so the metrics name no buckets" }
  # The primary stops reporting after 15 minutes.
  - interval: 1m
    input_series:
      - { series: 'orlop_cluster_lease_held{job="orlop", instance="a"}', values: 1x30 }
      - { series: 'orlop_health_objects{job="orlop", instance="a", state="healthy"}', values: 0x14 stale }
    alert_rule_test:
      - { alertname: OrlopHealthUnknown, eval_time: 24m }
      - alertname: OrlopHealthUnknown
        eval_time: 25m
        exp_alerts:
          - exp_labels: { severity: warning, job: orlop }
            exp_annotations: { summary: "The cluster serves requests, but no primary reports the state of its objects; run orlop health" }
  # One gateway's disk is full for a moment, and another's stays away.
  - interval: 1m
    input_series:
      - { series: 'orlop_gateway_unusable_disks{job="orlop", instance="a", host="gpu-01"}', values: 1x15 }
      - { series: 'orlop_gateway_unusable_disks{job="orlop", instance="a", host="gpu-02"}', values: 0x9 1x5 }
    alert_rule_test:
      - { alertname: OrlopGatewayWithoutCache, eval_time: 9m }
      - alertname: OrlopGatewayWithoutCache
        eval_time: 12m
        exp_alerts:
          - exp_labels: { severity: warning, job: orlop, host: gpu-01 }
            exp_annotations: { summary: "A cache disk of the gateway on gpu-01 is missing, full, failing or hanging" }
  # One burst of failed writes does not count. After 20 minutes a tenth of the requests are failed reads, and after 40 a few writes fail too.
  - interval: 1m
    input_series:
      - { series: 'orlop_http_requests_total{job="orlop", instance="a"}', values: 0+1000x60 }
      - { series: 'orlop_http_requests_failed_total{job="orlop", instance="a", access="write", reason="unavailable"}', values: 0 0 900x58 }
      - { series: 'orlop_http_requests_failed_total{job="orlop", instance="a", access="read", reason="error"}', values: 0x19 0+100x40 }
      - { series: 'orlop_http_requests_failed_total{job="orlop", instance="a", access="write", reason="no_space"}', values: 0x39 0+1x20 }
    alert_rule_test:
      - { alertname: OrlopRequestsFail, eval_time: 13m }
      - alertname: OrlopRequestsFail
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: critical, job: orlop }
            exp_annotations: { summary: "10% of the requests fail" }
      - { alertname: OrlopWritesRefused, eval_time: 13m }
      - { alertname: OrlopWritesRefused, eval_time: 50m }
      - alertname: OrlopWritesRefused
        eval_time: 51m
        exp_alerts:
          - exp_labels: { severity: warning, job: orlop, reason: no_space }
            exp_annotations: { summary: "Writes have been refused for 10 minutes: no_space" }
