{{- $secrets := include "coordination.secrets" . | fromYaml -}}
{{- /*
DNS hides a new pod for 30 s. A quorum can spare one stopped or hidden pod of 3, two of 5 and three of 7, so the pause shrinks accordingly,
and a rollout fits the five minutes of `helm --wait`. Pods that this upgrade adds have no vote yet.
*/ -}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "coordination.name" .) | dig "spec" "replicas" 0 -}}
{{- $voters := min .Values.replicas ($running | default .Values.replicas) -}}
{{- /* One voter that gains pods needs the pause of three from now on. */ -}}
{{- $outgrowsOne := and (eq $voters 1) (gt (int .Values.replicas) 1) -}}
{{- $pause := include "coordination.value" (list . "minReadySeconds" (ternary 35 (index (list 0 35 18 12) (div $voters 2)) $outgrowsOne)) -}}
{{- /*
The pause delays readiness, because a disruption budget ignores minReadySeconds, and so does this StatefulSet before Kubernetes 1.34.
The server exempts the leader, so that the Service keeps an endpoint.
*/ -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "coordination.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "coordination.labels" . | nindent 4 }}
spec:
  serviceName: {{ include "coordination.name" . }}-headless
  replicas: {{ .Values.replicas }}
  # The pod's ordinal is its member id.
  ordinals:
    start: 1
  # The first member cannot become ready until the others run. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels:
      {{- include "coordination.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "coordination.labels" . | nindent 8 }}
        {{- with include "coordination.podLabels" . }}{{ trim . | nindent 8 }}{{ end }}
      annotations:
        checksum/config: {{ include "coordination.config" . | sha256sum | quote }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- include "coordination.podSettings" . | nindent 6 }}
      terminationGracePeriodSeconds: 30
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  {{- include "coordination.selector" . | nindent 18 }}
          {{- end }}
          preferredDuringSchedulingIgnoredDuringExecution:
            {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
            - weight: 100
              podAffinityTerm:
                topologyKey: {{ . }}
                labelSelector:
                  matchLabels:
                    {{- include "coordination.selector" $ | nindent 20 }}
            {{- end }}
      containers:
        - name: server
          {{- include "coordination.image" . | nindent 10 }}
          args: [/conf/zoo.cfg]
          env:
            - name: ZOO_MY_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            {{- if .Values.superuser.existingSecret }}
            - name: ZOOKEEPER_DIGESTAUTHENTICATIONPROVIDER_SUPERDIGEST
              valueFrom:
                secretKeyRef:
                  name: {{ .Values.superuser.existingSecret | quote }}
                  key: {{ .Values.superuser.key | quote }}
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            {{- range $name, $port := .Values.ports }}
            - name: {{ $name }}
              containerPort: {{ $port }}
            {{- end }}
          startupProbe:
            httpGet:
              path: /health/live
              port: admin
              {{- if include "coordination.adminHttps" . }}
              scheme: HTTPS
              {{- end }}
            periodSeconds: 2
            timeoutSeconds: 6
            failureThreshold: {{ div .Values.startupTimeoutSeconds 2 }}
          # A member without a leader is live, because a restart does not bring back a quorum.
          livenessProbe:
            httpGet:
              path: /health/live
              port: admin
              {{- if include "coordination.adminHttps" . }}
              scheme: HTTPS
              {{- end }}
            periodSeconds: 10
            timeoutSeconds: 6
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /health/ready?joinDelaySeconds={{ $pause }}
              port: admin
              {{- if include "coordination.adminHttps" . }}
              scheme: HTTPS
              {{- end }}
            {{- /* The clients of one voter have no server until the Service lists it again. */}}
            periodSeconds: {{ ternary 1 5 (eq $voters 1) }}
            timeoutSeconds: 6
            failureThreshold: 2
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - name: data
              mountPath: /data
            - name: config
              mountPath: /conf
              readOnly: true
            {{- range $name, $secret := $secrets }}
            - name: secret-{{ $name }}
              mountPath: /secrets/{{ $name }}
              readOnly: true
            {{- end }}
            {{- if include "coordination.trustBundle" . }}
            - name: client-trust-bundle
              mountPath: /secrets/client-trust
              readOnly: true
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: config
          configMap:
            name: {{ include "coordination.name" . }}
        {{- range $name, $secret := $secrets }}
        - name: secret-{{ $name }}
          secret:
            secretName: {{ quote $secret }}
            # 0440: the pod's fsGroup may read it.
            defaultMode: 288
        {{- end }}
        {{- with include "coordination.trustBundle" . }}
        - name: client-trust-bundle
          {{- . | nindent 10 }}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size }}
