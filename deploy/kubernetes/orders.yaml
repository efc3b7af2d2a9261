# An application that takes a lock, with the Secret from `coordination app add`. Set its image first. See docs/server/kubernetes.md.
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
          volumeMounts: [{ name: coordination, mountPath: /etc/coordination, readOnly: true }]
      volumes: [{ name: coordination, secret: { secretName: orders-coordination } }]
