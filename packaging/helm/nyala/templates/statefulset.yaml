{{- $name := include "nyala.name" . }}
{{- $pods := kindIs "invalid" .Values.pods | ternary .Values.nodes .Values.pods | int }}
{{- $onDelete := eq (.Values.updateStrategy | default "") "OnDelete" }}
{{- if gt $pods (int .Values.nodes) }}
{{- fail "pods cannot exceed nodes, because a pod that is not in the configuration cannot start" }}
{{- end }}
{{- $rollout := include "nyala.rolloutChecksum" . }}
{{- $deployed := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "metadata" "annotations" "nyala/rollout" "" }}
{{- if and .Release.IsUpgrade (not $onDelete) (ne $rollout $deployed) }}{{ include "nyala.checkRollout" . }}{{ end }}
{{- include "nyala.checkChange" . }}
{{- $term := dict "topologyKey" .Values.topologyKey "labelSelector" (dict "matchLabels" (include "nyala.selector" . | fromYaml)) -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "nyala.labels" . | nindent 4 }}
  annotations: {nyala/storage-size: {{ quote .Values.storage.size }}, nyala/rollout: {{ quote $rollout }}}
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ $pods }}
  podManagementPolicy: Parallel # the first pod is not ready without the others
  minReadySeconds: 10
  updateStrategy: {{ $onDelete | ternary "{type: OnDelete, rollingUpdate: null}" "{type: RollingUpdate, rollingUpdate: {partition: 0}}" }}
  selector:
    matchLabels: {{- include "nyala.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "nyala.labels" . | nindent 8 }}
      annotations:
        checksum/config: {{ include "nyala.configChecksum" . | quote }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      terminationGracePeriodSeconds: 40 # a graceful stop takes at most 30 s
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution: [{{ toJson $term }}]
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {{ toJson $term }}}]
          {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ eq (.Values.zoneSpread | default "") "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
          labelSelector: {{ toJson $term.labelSelector }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      containers:
        - name: nyala
          image: {{ required "image is missing: build it with make image, push it, and pass --set image=NAME:TAG" .Values.image | quote }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          env:
            - {name: NYALA_WATCH_NODES, value: "1"}
            - name: NYALA_RACK
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            {{- with .Values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - {name: peer, containerPort: 7401}
            - {name: http, containerPort: 7481}
          # Both routes also respond without TLS and without a token. /health responds while the log is replayed.
          livenessProbe:
            httpGet: {path: /health, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /ready, port: http}
            periodSeconds: 5
            timeoutSeconds: 3
          terminationMessagePolicy: FallbackToLogsOnError
          resources: {{ toJson .Values.resources }}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/nyala}
            - {name: config, mountPath: /etc/nyala, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            {{- with .Values.volumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - name: config
          projected:
            defaultMode: 288 # 0440
            sources:
              - configMap: {name: {{ $name }}}
              {{- if .Values.access.enabled }}
              - secret:
                  name: {{ include "nyala.tlsSecret" . | quote }}
                  items:
                    - {key: ca.crt, path: access/ca.crt}
                    - {key: tls.crt, path: access/tls.crt}
                    - {key: tls.key, path: access/tls.key}
              - secret:
                  name: {{ include "nyala.tokensSecret" . | quote }}
                  items:
                    - {key: secret, path: access/secret}
                    - {key: tokens.yaml, path: access/tokens.yaml}
              {{- end }}
        - {name: tmp, emptyDir: {}}
        {{- with .Values.volumes }}{{ toYaml . | nindent 8 }}{{ end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .Values.storage.size }}}
