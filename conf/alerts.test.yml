# Unit tests for alerts.yml: promtool test rules conf/alerts.test.yml
# In each test, the instance "bad" must fire the alert. The instance "good" is healthy or has a brief problem, and must never fire it.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - { series: 'up{job="coordination", instance="bad"}', values: '0x30' }
      - { series: 'up{job="coordination", instance="good"}', values: '1x30' }
    promql_expr_test:
      - expr: count by (instance) (max_over_time(ALERTS{alertname="CoordinationServerDown", alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'unrecoverable_error_count{job="coordination", instance="bad"}', values: '1x30' }
      - { series: 'unrecoverable_error_count{job="coordination", instance="good"}', values: '0x30' }
    promql_expr_test:
      - expr: count by (instance) (max_over_time(ALERTS{alertname="CoordinationServerFailed", alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'ready{job="coordination", instance="bad"}', values: '0x30' }
      - { series: 'ready{job="coordination", instance="good"}', values: '1 1 1 1 0 1x25' }
    promql_expr_test:
      - expr: count by (instance) (max_over_time(ALERTS{alertname="CoordinationNotReady", alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'learner_synced{job="coordination", instance="bad"}', values: '0x30' }
      - { series: 'learner_synced{job="coordination", instance="good"}', values: '1 0 0 0 1x26' }
    promql_expr_test:
      - expr: count by (instance) (max_over_time(ALERTS{alertname="CoordinationFollowerMissing", alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'learner_lag_time{job="coordination", instance="bad"}', values: '1500x30' }
      - { series: 'learner_lag_time{job="coordination", instance="good"}', values: '5 5 3000 5x27' }
    promql_expr_test:
      - expr: count by (instance) (max_over_time(ALERTS{alertname="CoordinationFollowerLagging", alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'looking_count{job="coordination", instance="bad"}', values: '0+1x30' }
      - { series: 'looking_count{job="coordination", instance="good"}', values: '1 2 3 4x27' }
    promql_expr_test:
      - expr: count by (instance) (max_over_time(ALERTS{alertname="CoordinationFrequentElections", alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'digest_mismatches_count{job="coordination", instance="bad"}', values: '0 1x29' }
      - { series: 'digest_mismatches_count{job="coordination", instance="good"}', values: '0x30' }
    promql_expr_test:
      - expr: count by (instance) (max_over_time(ALERTS{alertname="CoordinationDataDiverged", alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'fsynctime_sum{job="coordination", instance="bad"}', values: '0+2000x30' }
      - { series: 'fsynctime_sum{job="coordination", instance="good"}', values: '0+20000x30' }
      - { series: 'fsynctime_count{job="coordination", instance="bad"}', values: '0+10x30' }
      - { series: 'fsynctime_count{job="coordination", instance="good"}', values: '0+10000x30' }
    promql_expr_test:
      - expr: count by (instance) (max_over_time(ALERTS{alertname="CoordinationSlowFsync", alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'disk_rejected_writes{job="coordination", instance="bad"}', values: '0+3x30' }
      - { series: 'disk_rejected_writes{job="coordination", instance="good"}', values: '7x30' }
    promql_expr_test:
      - expr: count by (instance) (max_over_time(ALERTS{alertname="CoordinationDiskFull", alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'memory_tree_bytes{job="coordination", instance="bad"}', values: '850x30' }
      - { series: 'memory_tree_bytes{job="coordination", instance="good"}', values: '500x30' }
      - { series: 'memory_tree_limit_bytes{job="coordination", instance="bad"}', values: '1000x30' }
      - { series: 'memory_tree_limit_bytes{job="coordination", instance="good"}', values: '1000x30' }
    promql_expr_test:
      - expr: count by (instance) (max_over_time(ALERTS{alertname="CoordinationMemoryNearlyFull", alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'open_file_descriptor_count{job="coordination", instance="bad"}', values: '900x30' }
      - { series: 'open_file_descriptor_count{job="coordination", instance="good"}', values: '100x30' }
      - { series: 'max_file_descriptor_count{job="coordination", instance="bad"}', values: '1024x30' }
      - { series: 'max_file_descriptor_count{job="coordination", instance="good"}', values: '1024x30' }
    promql_expr_test:
      - expr: count by (instance) (max_over_time(ALERTS{alertname="CoordinationDescriptorsNearlyExhausted", alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'connection_rejected{job="coordination", instance="bad"}', values: '0+5x30' }
      - { series: 'connection_rejected{job="coordination", instance="good"}', values: '0 9x29' }
    promql_expr_test:
      - expr: count by (instance) (max_over_time(ALERTS{alertname="CoordinationConnectionsRejected", alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'request_throttle_wait_count{job="coordination", instance="bad"}', values: '0+600x30' }
      - { series: 'request_throttle_wait_count{job="coordination", instance="good"}', values: '0 5000x29' }
    promql_expr_test:
      - expr: count by (instance) (max_over_time(ALERTS{alertname="CoordinationOverloaded", alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'tls_certificate_expiry_seconds{job="coordination", instance="bad", key="client"}', values: '1209900-60x30' }
      - { series: 'tls_certificate_expiry_seconds{job="coordination", instance="good", key="client"}', values: '2592000-60x30' }
    promql_expr_test:
      - expr: count by (instance) (max_over_time(ALERTS{alertname="CoordinationCertificateExpiring", alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'synced_followers{job="coordination", instance="bad"}', values: '1x30' }
      - { series: 'synced_followers{job="coordination", instance="good"}', values: '2 1 1 2x27' }
      - { series: 'quorum_size{job="coordination", instance="bad"}', values: '3x30' }
      - { series: 'quorum_size{job="coordination", instance="good"}', values: '3x30' }
    promql_expr_test:
      - expr: count by (instance) (max_over_time(ALERTS{alertname="CoordinationNoFaultTolerance", alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'synced_non_voting_followers{job="coordination", instance="bad"}', values: '2x30' }
      - { series: 'synced_non_voting_followers{job="coordination", instance="good"}', values: '0 2x5 0x24' }
    promql_expr_test:
      - expr: count by (instance) (max_over_time(ALERTS{alertname="CoordinationServerWithoutVote", alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'peer_check_failed{job="coordination", instance="bad"}', values: '1x30' }
      - { series: 'peer_check_failed{job="coordination", instance="good"}', values: '0 1 1 0x27' }
    promql_expr_test:
      - expr: count by (instance) (max_over_time(ALERTS{alertname="CoordinationPeerCheckFailed", alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'peer_check_verified{job="coordination", instance="bad"}', values: '0x30' }
      - { series: 'peer_check_verified{job="coordination", instance="good"}', values: '0x30' }
      - { series: 'peer_check_failed{job="coordination", instance="bad"}', values: '0x30' }
      - { series: 'peer_check_failed{job="coordination", instance="good"}', values: '0 1x29' }
    promql_expr_test:
      - expr: count by (instance) (max_over_time(ALERTS{alertname="CoordinationPeerUnverified", alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'peer_settings_differing{job="coordination", instance="bad"}', values: '1x30' }
      - { series: 'peer_settings_differing{job="coordination", instance="good"}', values: '1x10 0x20' }
    promql_expr_test:
      - expr: count by (instance) (max_over_time(ALERTS{alertname="CoordinationSettingsDiffer", alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'memory_rejected_watches{job="coordination", instance="bad"}', values: '0+1x30' }
      - { series: 'memory_rejected_watches{job="coordination", instance="good"}', values: '7x30' }
    promql_expr_test:
      - expr: count by (instance) (max_over_time(ALERTS{alertname="CoordinationWatchesRejected", alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'disk_slow{job="coordination", instance="bad"}', values: '1x30' }
      - { series: 'disk_slow{job="coordination", instance="good"}', values: '1 1 0x30' }
    promql_expr_test:
      - expr: count by (instance) (max_over_time(ALERTS{alertname="CoordinationSlowDisk", alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'application_znodes{job="coordination", instance="bad", key="billing"}', values: '10x30' }
      - { series: 'application_znodes{job="coordination", instance="good", key="billing"}', values: '79x30' }
      - { series: 'application_znodes_limit{job="coordination", instance="bad", key="billing"}', values: '100x30' }
      - { series: 'application_znodes_limit{job="coordination", instance="good", key="billing"}', values: '100x30' }
      - { series: 'application_data_bytes{job="coordination", instance="bad", key="billing"}', values: '80x30' }
      - { series: 'application_data_bytes{job="coordination", instance="good", key="billing"}', values: '79x30' }
      - { series: 'application_data_limit_bytes{job="coordination", instance="bad", key="billing"}', values: '100x30' }
      - { series: 'application_data_limit_bytes{job="coordination", instance="good", key="billing"}', values: '100x30' }
    promql_expr_test:
      - expr: count by (instance, key) (max_over_time(ALERTS{alertname="CoordinationApplicationQuotaNearlyFull", alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{ labels: '{instance="bad", key="billing"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'application_memory_bytes{job="coordination", instance="bad", key="billing"}', values: '70x30' }
      - { series: 'application_memory_bytes{job="coordination", instance="good", key="billing"}', values: '70x30' }
      - { series: 'memory_tree_bytes{job="coordination", instance="bad"}', values: '90x30' }
      - { series: 'memory_tree_bytes{job="coordination", instance="good"}', values: '75x30' }
      - { series: 'memory_tree_limit_bytes{job="coordination", instance="bad"}', values: '100x30' }
      - { series: 'memory_tree_limit_bytes{job="coordination", instance="good"}', values: '100x30' }
    promql_expr_test:
      - expr: count by (instance, key) (max_over_time(ALERTS{alertname="CoordinationApplicationFillsTree", alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{ labels: '{instance="bad", key="billing"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'quotas_nearly_full{job="coordination", instance="bad"}', values: '1x30' }
      - { series: 'quotas_nearly_full{job="coordination", instance="good"}', values: '0x30' }
    promql_expr_test:
      - expr: count by (instance) (max_over_time(ALERTS{alertname="CoordinationQuotaNearlyFull", alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'client_certificates_expiring{job="coordination", instance="bad"}', values: '1x30' }
      - { series: 'client_certificates_expiring{job="coordination", instance="good"}', values: '1 1 0x30' }
    promql_expr_test:
      - expr: count by (instance) (max_over_time(ALERTS{alertname="CoordinationClientCertificateExpiring", alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - name: one voter raises no alert, unless the ensemble has shrunk
    interval: 1m
    input_series:
      - { series: 'quorum_size{job="coordination",instance="single"}', values: 1x20 }
      - { series: 'synced_followers{job="coordination",instance="single"}', values: 0x20 }
      - { series: 'quorum_size{job="coordination",instance="shrunk"}', values: 3x5 1x14 }
      - { series: 'synced_followers{job="coordination",instance="shrunk"}', values: 2x5 0x14 }
    promql_expr_test:
      - expr: group by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="CoordinationNoFaultTolerance",instance="shrunk"}', value: 1 }]
