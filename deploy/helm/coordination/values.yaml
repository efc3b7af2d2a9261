# The number of pods: 1, 3, 5 or 7. At the first start they all become voters. Later, only `coordination members` changes the voters.
replicas: 3

# Load the image of a release or build deploy/Dockerfile, and push it to your own registry.
image:
  repository: coordination
  # The default is the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Whether a new ensemble starts when the volumes of all pods are empty. With false, such pods stay unready instead.
# The default, null, means true until `helm upgrade` finds the ensemble serving.
bootstrap: null

ports:
  client: 2181
  quorum: 2888
  election: 3888
  admin: 8080
  metrics: 7000

clusterDomain: cluster.local

# How much history to keep for a point-in-time restore. 0 keeps only the last three snapshots and their logs.
retainHistoryInMinutes: 1440

# `coordination app`, `members` and `transfer` need the superuser. It has a certificate, a password, or both.
superuser:
  # The subject of its certificate, such as CN=admin. Only the authority in the members' ca.crt can issue it.
  # The client port must trust that authority too: see tls.client.trustBundle.
  subject: ""
  # A Secret with its digest (user:hash).
  existingSecret: ""
  key: superDigest
  # Only the backup jobs need the user's name, and the key of its password.
  user: super
  passwordKey: password

# Each Secret has the keys tls.crt, tls.key and ca.crt, as cert-manager writes them. Members reload renewed certificates.
tls:
  # Whether the Secrets have one key, tls-combined.pem, instead of tls.crt and tls.key. `coordination init` writes them that way.
  combinedPem: false
  # The wildcard name in the members' certificate. If set, the chart refuses a release or a namespace that it does not match.
  issuedFor: ""
  client:
    # A new installation must set true or false. With false, every pod can read and change all data that no ACL protects.
    enabled: null
    existingSecret: ""
    # Whether clients must present a certificate: need, want or none. With none, the Secret needs no ca.crt.
    clientAuth: need
    # Whether the client port also accepts plaintext, while you move the clients to TLS.
    allowPlaintext: false
    # The authorities of the clients, instead of ca.crt: a PEM bundle in a Secret, or in a ConfigMap as trust-manager writes it.
    trustBundle:
      existingSecret: ""
      existingConfigMap: ""
      key: ca.crt
  members:
    # A new installation must set true or false. With false, only networkPolicy keeps other pods from copying all data.
    enabled: null
    existingSecret: ""
    # To turn TLS on in a running ensemble, upgrade three times: with accept, prefer and require.
    mode: require
  admin:
    # Whether the AdminServer needs HTTPS and, except for the probes, a certificate from the members' authority. Needs tls.members.
    enabled: false

# A Secret with 16 to 4096 random bytes, which make session passwords unguessable.
sessionSecret:
  existingSecret: ""
  key: secret

# Whether a znode with the open ACL is governed by its nearest ancestor that has another ACL. Needs sessionSecret.
inheritAcls: false

# Whether writes that exceed a hard quota are rejected. Otherwise they are only logged.
enforceQuota: false

# Needs the Prometheus Operator. Its Prometheus usually selects ServiceMonitors by label.
serviceMonitor:
  enabled: false
  labels: {}
  # Empty means the interval of Prometheus.
  interval: ""

backup:
  enabled: false
  # With tls.admin, a TLS Secret with the jobs' certificate. Without it, the jobs use the password in superuser.existingSecret.
  existingSecret: ""
  existingClaim: ""
  # Cron schedules by name. Each keeps one file, which it replaces with a verified backup. Empty means daily and weekly.
  schedules: {}

# The pods' user and group. The group also owns the volumes. On OpenShift, set both to "auto", so that the cluster assigns them.
runAsUser: 1654
runAsGroup: 1654

# More zoo.cfg keys. They override those of the chart.
config: {}
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

persistence:
  size: 10Gi
  # Empty means the cluster's default class.
  storageClass: ""

# The server uses 75% of the memory limit for its heap. A CPU limit would delay heartbeats, so there is none.
resources:
  requests:
    cpu: 250m
    memory: 1Gi
  limits:
    memory: 1Gi

# "required" puts each member on its own node. "preferred" also fits a cluster with fewer nodes than members.
antiAffinity: required

# Admits only members to the quorum and election ports. It has no effect unless the cluster's network plugin enforces policies.
networkPolicy:
  enabled: true

# How long a member may take to load its data.
startupTimeoutSeconds: 600

# How long a new pod runs before it counts as ready, so that a rollout or a node drain can stop the next one. The default, null, suits DNS
# answers that are cached for 30 s: 35 for 3 replicas, 18 for 5 and 12 for 7.
minReadySeconds: null

# Whether `helm upgrade` is refused while a pod is not ready, because the rollout could then stop the quorum.
upgradeCheck:
  enabled: false

podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
