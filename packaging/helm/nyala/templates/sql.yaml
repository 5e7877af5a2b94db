{{- if (.Values.sql).enabled }}
{{- $name := include "nyala.name" . }}
{{- $sql := .Values.sql }}

{{- /* The defaults of values.yaml are repeated, because --reuse-values omits those that the previous chart lacked. */}}
{{- $replicas := dig "replicas" 2 $sql | int }}
{{- $concurrency := dig "concurrency" 2 $sql | int }}
{{- $memoryMiB := dig "memoryMiB" 512 $sql | int }}
{{- $maxColdBytes := dig "maxColdBytes" "10GiB" $sql }}

{{- /* The values of release 0.7.0 have sql.edition, and --reuse-values keeps it. */}}
{{- if eq (dig "edition" 0 $sql | int) 1 }}
{{- fail "sql.edition=1 is not supported, because the gateway always computes as PostgreSQL does, where 7 / 2 is 3: write a::float / b where you want a fraction, and pass --set sql.edition=null" }}
{{- end }}

{{- /* Up to 3 x concurrency engines use 1.25 x memory + 128 MiB each. Another 512 MiB are for the gateway. */}}
{{- $engineMiB := add $memoryMiB (div $memoryMiB 4) 128 }}
{{- $limit := printf "%dMi" (add (mul 3 $concurrency $engineMiB) 512) }}
{{- $resources := $sql.resources | default (dict "requests" (dict "cpu" "1" "memory" $limit) "limits" (dict "memory" $limit)) }}
{{- range $sql.args }}
{{- if regexMatch "^--(concurrency|memory)(=|$)" . }}
{{- fail (printf "sql.args has %s: use sql.concurrency and sql.memoryMiB, which also set the memory limit" .) }}
{{- end }}
{{- end }}

{{- $secret := include "nyala.sqlTLSSecret" . }}
{{- if eq $secret (include "nyala.tlsSecret" .) }}
{{- fail "sql.tlsSecret is the nodes' secret, whose key has an administrator's rights: use a certificate from nyala access cert --sql" }}
{{- end -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-sql
  labels: {{- include "nyala.sqlLabels" . | nindent 4 }}
spec:
  replicas: {{ $replicas }}
  selector:
    matchLabels: {{- include "nyala.sqlSelector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "nyala.sqlLabels" . | nindent 8 }}
      annotations: {{ $sql.podAnnotations | default dict | toJson }}
    spec:
      terminationGracePeriodSeconds: 35 # running statements get 25 s to finish
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65533
        runAsGroup: 65533
        fsGroup: 65533
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "nyala.sqlSelector" . | nindent 14 }}
      nodeSelector: {{ $sql.nodeSelector | default dict | toJson }}
      tolerations: {{ $sql.tolerations | default list | toJson }}
      containers:
        - name: sql
          image: {{ required "sql.image is missing: run make image IMAGE_SQL=NAME:TAG, push it, and pass --set sql.image=NAME:TAG" $sql.image | quote }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          args:
            - sql
            - --listen=:5432
            - --http=:7490
            - --log-format=json
            - --concurrency={{ $concurrency }}
            - --memory={{ $memoryMiB }}MiB
            {{- if $maxColdBytes }}
            - --max-cold-bytes={{ $maxColdBytes }}
            {{- end }}
            # The gateway probes each node to fail over, which it could not do through their service.
            {{- range until (int .Values.nodes) }}
            - --server={{ $name }}-{{ . }}.{{ $name }}-peers.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}:7481
            {{- end }}
            {{- if .Values.access.enabled }}
            - --ca-file=/etc/nyala-sql/ca.crt
            {{- end }}
            {{- if $secret }}
            - --cert-file=/etc/nyala-sql/sql.crt
            - --key-file=/etc/nyala-sql/sql.key
            {{- end }}
            {{- range $sql.args }}
            - {{ quote . }}
            {{- end }}
          ports:
            - {name: postgresql, containerPort: 5432}
            - {name: monitoring, containerPort: 7490}
          livenessProbe:
            httpGet: {path: /health, port: monitoring}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /ready, port: monitoring}
            periodSeconds: 5
            timeoutSeconds: 3
          terminationMessagePolicy: FallbackToLogsOnError
          resources: {{ toJson $resources }}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: spool, mountPath: /tmp} # for the rows that clients have not read yet
            {{- if $secret }}
            - {name: tls, mountPath: /etc/nyala-sql, readOnly: true}
            {{- end }}
      volumes:
        - {name: spool, emptyDir: {}}
      {{- if $secret }}
        - name: tls
          projected:
            defaultMode: 288 # 0440
            sources:
              - secret:
                  name: {{ quote $secret }}
                  items:
                    - {key: tls.crt, path: sql.crt}
                    - {key: tls.key, path: sql.key}
              {{- if .Values.access.enabled }}
              - secret:
                  name: {{ include "nyala.tlsSecret" . | quote }}
                  items: # never the nodes' key
                    - {key: ca.crt, path: ca.crt}
              {{- end }}
      {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-sql
  labels: {{- include "nyala.sqlLabels" . | nindent 4 }}
spec:
  selector: {{- include "nyala.sqlSelector" . | nindent 4 }}
  sessionAffinity: ClientIP # a client cancels a statement on a second connection, which must reach the same pod
  ports:
    - {name: postgresql, port: 5432, targetPort: postgresql}
{{- end }}
