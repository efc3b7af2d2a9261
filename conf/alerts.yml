# Prometheus alert rules for Coordination. docs/server/alerts.md says what to do about each alert.
# The rules select the jobs "coordination" and "zookeeper". If your job has another name, replace the selector throughout.
groups:
  - name: coordination
    rules:
      - alert: CoordinationServerDown
        expr: up{job=~"coordination|zookeeper"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is down or does not answer scrapes."
          runbook: docs/server/alerts.md#coordinationserverdown
      - alert: CoordinationServerFailed
        expr: unrecoverable_error_count{job=~"coordination|zookeeper"} > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has failed and accepts no requests."
          runbook: docs/server/alerts.md#coordinationserverfailed
      - alert: CoordinationNotReady
        expr: ready{job=~"coordination|zookeeper"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot commit writes."
          runbook: docs/server/alerts.md#coordinationnotready
      - alert: CoordinationFollowerMissing
        expr: learner_synced{job=~"coordination|zookeeper"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Member {{ $labels.key }} is not in sync with {{ $labels.instance }}."
          runbook: docs/server/alerts.md#coordinationfollowermissing
      - alert: CoordinationNoFaultTolerance
        expr: synced_followers{job=~"coordination|zookeeper"} <= floor(quorum_size{job=~"coordination|zookeeper"} / 2) and max_over_time(quorum_size{job=~"coordination|zookeeper"}[7d]) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The ensemble of {{ $labels.instance }} can take no failure. Run 'coordination doctor'."
          runbook: docs/server/alerts.md#coordinationnofaulttolerance
      - alert: CoordinationServerWithoutVote
        expr: synced_non_voting_followers{job=~"coordination|zookeeper"} > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Servers follow {{ $labels.instance }} without a vote. Run 'coordination members add' as 'coordination status' shows."
          runbook: docs/server/alerts.md#coordinationserverwithoutvote
      - alert: CoordinationPeerCheckFailed
        expr: peer_check_failed{job=~"coordination|zookeeper"} > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot open a connection to voter {{ $labels.key }}, so the next election may fail."
          runbook: docs/server/alerts.md#coordinationpeercheckfailed
      - alert: CoordinationPeerUnverified
        expr: peer_check_verified{job=~"coordination|zookeeper"} + peer_check_failed{job=~"coordination|zookeeper"} == 0
        for: 20m
        labels: { severity: info }
        annotations:
          summary: "{{ $labels.instance }} cannot verify the connections and settings of voter {{ $labels.key }}."
          runbook: docs/server/alerts.md#coordinationpeerunverified
      - alert: CoordinationSettingsDiffer
        expr: peer_settings_differing{job=~"coordination|zookeeper"} > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} and voter {{ $labels.key }} differ in settings that must agree. Run 'coordination doctor'."
          runbook: docs/server/alerts.md#coordinationsettingsdiffer
      - alert: CoordinationFollowerLagging
        expr: learner_lag_time{job=~"coordination|zookeeper"} > 1000
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Member {{ $labels.key }} takes more than a second to acknowledge proposals."
          runbook: docs/server/alerts.md#coordinationfollowerlagging
      - alert: CoordinationFrequentElections
        expr: increase(looking_count{job=~"coordination|zookeeper"}[15m]) > 5
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} lost its leader more than five times in 15 minutes."
          runbook: docs/server/alerts.md#coordinationfrequentelections
      - alert: CoordinationDataDiverged
        expr: digest_mismatches_count{job=~"coordination|zookeeper"} > 0
        labels: { severity: critical }
        annotations:
          summary: "The tree of {{ $labels.instance }} did not match a recorded digest."
          runbook: docs/server/alerts.md#coordinationdatadiverged
      - alert: CoordinationSlowFsync
        expr: rate(fsynctime_sum{job=~"coordination|zookeeper"}[5m]) / rate(fsynctime_count{job=~"coordination|zookeeper"}[5m]) > 100
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "An fsync on {{ $labels.instance }} takes more than 100 ms on average."
          runbook: docs/server/alerts.md#coordinationslowfsync
      - alert: CoordinationDiskFull
        expr: increase(disk_rejected_writes{job=~"coordination|zookeeper"}[5m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} rejects writes because a disk is nearly full."
          runbook: docs/server/alerts.md#coordinationdiskfull
      - alert: CoordinationMemoryNearlyFull
        expr: memory_tree_bytes{job=~"coordination|zookeeper"} / memory_tree_limit_bytes{job=~"coordination|zookeeper"} > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The tree of {{ $labels.instance }} uses more than 80% of its memory limit."
          runbook: docs/server/alerts.md#coordinationmemorynearlyfull
      - alert: CoordinationWatchesRejected
        expr: increase(memory_rejected_watches{job=~"coordination|zookeeper"}[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} rejects watches because clients have too many."
          runbook: docs/server/alerts.md#coordinationwatchesrejected
      - alert: CoordinationDescriptorsNearlyExhausted
        expr: open_file_descriptor_count{job=~"coordination|zookeeper"} / max_file_descriptor_count{job=~"coordination|zookeeper"} > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses more than 80% of its file descriptors."
          runbook: docs/server/alerts.md#coordinationdescriptorsnearlyexhausted
      - alert: CoordinationConnectionsRejected
        expr: rate(connection_rejected{job=~"coordination|zookeeper"}[2m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} keeps rejecting connections."
          runbook: docs/server/alerts.md#coordinationconnectionsrejected
      - alert: CoordinationOverloaded
        expr: rate(request_throttle_wait_count{job=~"coordination|zookeeper"}[2m]) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} keeps pausing clients because too many requests are outstanding."
          runbook: docs/server/alerts.md#coordinationoverloaded
      - alert: CoordinationCertificateExpiring
        expr: tls_certificate_expiry_seconds{job=~"coordination|zookeeper"} < 14 * 24 * 3600
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The {{ $labels.key }} certificate of {{ $labels.instance }}, or one of its issuers, expires within 14 days, or has expired."
          runbook: docs/server/alerts.md#coordinationcertificateexpiring
      - alert: CoordinationSlowDisk
        expr: disk_slow{job=~"coordination|zookeeper"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} is much slower than the quorum."
          runbook: docs/server/alerts.md#coordinationslowdisk
      - alert: CoordinationApplicationQuotaNearlyFull
        expr: >-
          application_znodes{job=~"coordination|zookeeper"} / application_znodes_limit{job=~"coordination|zookeeper"} >= 0.8
          or application_data_bytes{job=~"coordination|zookeeper"} / application_data_limit_bytes{job=~"coordination|zookeeper"} >= 0.8
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The application {{ $labels.key }} uses 80% of its quota or more."
          runbook: docs/server/alerts.md#coordinationapplicationquotanearlyfull
      - alert: CoordinationApplicationFillsTree
        expr: >-
          application_memory_bytes{job=~"coordination|zookeeper"} / ignoring (key) group_left memory_tree_limit_bytes{job=~"coordination|zookeeper"} > 0.25
          and ignoring (key) memory_tree_bytes{job=~"coordination|zookeeper"} / memory_tree_limit_bytes{job=~"coordination|zookeeper"} > 0.8
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The tree is nearly full, and the application {{ $labels.key }} uses {{ $value | humanizePercentage }} of its limit."
          runbook: docs/server/alerts.md#coordinationapplicationfillstree
      - alert: CoordinationQuotaNearlyFull
        expr: quotas_nearly_full{job=~"coordination|zookeeper"} > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "A subtree uses 80% of its quota or more. Run 'coordination quota list'."
          runbook: docs/server/alerts.md#coordinationquotanearlyfull
      - alert: CoordinationClientCertificateExpiring
        expr: client_certificates_expiring{job=~"coordination|zookeeper"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The certificate of a client of {{ $labels.instance }} expires soon or has expired. 'coordination doctor' names it."
          runbook: docs/server/alerts.md#coordinationclientcertificateexpiring
