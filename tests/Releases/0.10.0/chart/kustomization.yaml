# Builds the Secrets from the files in this folder. After a renewal, run: kubectl apply --server-side -k FOLDER
# A Secret's type cannot change, so Kubernetes refuses to replace these Secrets with those of another ensemble.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: "shop"
generatorOptions:
  disableNameSuffixHash: true
secretGenerator:
  - name: zk-coordination-members
    type: coordination/ensemble-24f60126a977d2bb
    files:
      - tls-combined.pem=member-all/member.pem
      - ca.crt=member-all/members-ca.pem
      - clients-ca.crt=member-all/clients-ca.pem
      - secret=member-all/secret
  - name: zk-coordination-backup
    type: coordination/ensemble-24f60126a977d2bb
    files:
      - tls-combined.pem=backup/cronjob/cronjob.pem
      - ca.crt=backup/cronjob/ca.pem
