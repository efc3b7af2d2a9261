# Values for the Helm release zk in the namespace shop. This file contains no secret.
clusterDomain: "cluster.local"
tls:
  issuedFor: "*.zk-coordination-headless.shop.svc.cluster.local"
  combinedPem: true
  client:
    enabled: true
    existingSecret: zk-coordination-members
    trustBundle:
      existingSecret: zk-coordination-members
      key: clients-ca.crt
  members:
    enabled: true
    existingSecret: zk-coordination-members
  admin:
    enabled: true
superuser:
  subject: CN=admin
sessionSecret:
  existingSecret: zk-coordination-members
inheritAcls: true
enforceQuota: true
upgradeCheck:
  enabled: true
# To take backups, also set enabled and existingClaim.
backup:
  existingSecret: zk-coordination-backup
config:
  enforce.auth.enabled: true
  enforce.auth.schemes: x509
  admin.rateLimiterIntervalInMS: 0
