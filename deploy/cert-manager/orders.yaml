# An application that takes a lock, with a certificate from cert-manager. Set its image first. See docs/server/kubernetes.md.
apiVersion: batch/v1
kind: Job
metadata: { name: orders }
spec:
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: orders
          image: IMAGE
          command: [coordination, lock, migrations, --, coordination, locks]
          env:
            - { name: Coordination__SettingsDirectory, value: /etc/coordination }
            - { name: COORDINATION_CONTEXT, value: /etc/coordination/context.json }
            - { name: COORDINATION_TLS_CERT, value: /etc/coordination/tls.crt }
            - { name: COORDINATION_TLS_KEY, value: /etc/coordination/tls.key }
          volumeMounts: [{ name: coordination, mountPath: /etc/coordination, readOnly: true }]
      volumes:
        - name: coordination
          projected:
            sources: [{ secret: { name: orders-coordination } }, { secret: { name: orders-tls } }]
