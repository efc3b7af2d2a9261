# The number of voting members. Choose it before you install: changing it later can split the quorum.
replicas: 3

# Build the image from deploy/Dockerfile and push it to your own registry.
image:
  repository: coordination
  # The default is the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Whether a member without data may vote. A new ensemble needs that once. Afterwards it is a risk, because a member that has lost its
# volume could help elect a leader that lacks recent writes. The default, null, means true for `helm install` and false for `helm upgrade`.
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

# A Secret with the superuser's digest (user:hash). `coordination backup` and `coordination transfer` authenticate as that user.
superuser:
  existingSecret: ""
  key: superDigest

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

podAnnotations: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
