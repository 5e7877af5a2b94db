{{/* The name of the objects. A pod's name is its node's id, so it must not be truncated or change. */}}
{{- define "nyala.name" -}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,51}$" .Release.Name) -}}
{{- fail (printf "the release name %q is part of host names: use up to 52 letters, digits and -, beginning with a letter" .Release.Name) -}}
{{- end -}}
{{- .Release.Name -}}
{{- end -}}

{{- define "nyala.selector" -}}
app.kubernetes.io/name: nyala
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "nyala.labels" -}}
{{ include "nyala.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end -}}

{{- define "nyala.tlsSecret" -}}
{{ .Values.access.tlsSecret | default (printf "%s-tls" .Release.Name) }}
{{- end -}}

{{- define "nyala.tokensSecret" -}}
{{ .Values.access.tokensSecret | default (printf "%s-tokens" .Release.Name) }}
{{- end -}}

{{/* The gateway has another name, so that the nodes' services, budget and anti-affinity do not select its pods. */}}
{{- define "nyala.sqlSelector" -}}
app.kubernetes.io/name: nyala-sql
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "nyala.sqlLabels" -}}
{{ include "nyala.sqlSelector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end -}}

{{/* Is empty if the gateway runs without TLS. */}}
{{- define "nyala.sqlTLSSecret" -}}
{{ .Values.sql.tlsSecret | default (.Values.access.enabled | ternary (printf "%s-sql-tls" .Release.Name) "") }}
{{- end -}}

{{/* nyala.yaml. The user's part stays text, because Helm would turn its integers into floats. */}}
{{- define "nyala.config" -}}
{{- $name := include "nyala.name" . -}}
{{- $service := printf "%s.%s.svc" $name .Release.Namespace -}}
{{- $given := regexFind "(?m)^(cluster|access) *:" .Values.config -}}
{{- if $given -}}
{{- fail (printf "config has the section %s the chart writes it, so remove it and use the values nodes, cluster and access" $given) -}}
{{- end -}}
{{- if and .Values.config (not (regexMatch "(?m)^[a-z_]+ *:" .Values.config)) -}}
{{- fail "config must be the text of a file, not its name: pass --set-file config=FILE" -}}
{{- end -}}
{{- if gt (int (.Values.cluster.replicas | default 1)) (int .Values.nodes) -}}
{{- fail "cluster.replicas is the number of copies of each tablet, and cannot exceed nodes" -}}
{{- end -}}
{{- range keys (.Values.racks | default dict) -}}
{{- if not (regexMatch (printf "^%s-[0-9]+$" $name) .) -}}
{{- fail (printf "racks has the key %s, want the name of a pod, such as %s-0" . $name) -}}
{{- end -}}
{{- end -}}
cluster:
  {{- merge (deepCopy .Values.cluster) (dict "name" $name) | toYaml | nindent 2 }}
  nodes:
  {{- range until (int .Values.nodes) }}
    - id: {{ $name }}-{{ . }}
      peer: {{ $name }}-{{ . }}.{{ $name }}-peers.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}:7401
      http: ":7481"
      data: /var/lib/nyala/data
      {{- with get ($.Values.racks | default dict) (printf "%s-%d" $name .) }}
      rack: {{ quote . }}
      {{- end }}
  {{- end }}
{{- if .Values.access.enabled }}
{{- $hosts := list $name (printf "%s.%s" $name .Release.Namespace) $service (printf "%s.%s" $service .Values.clusterDomain) }}
access:
  ca_file: access/ca.crt
  cert_file: access/tls.crt
  key_file: access/tls.key
  secret_file: access/secret
  tokens_file: access/tokens.yaml
  {{- set (deepCopy .Values.access.settings) "hosts" (concat $hosts (.Values.access.settings.hosts | default list)) | toYaml | nindent 2 }}
{{- else if or .Values.access.settings .Values.access.tlsSecret .Values.access.tokensSecret }}
{{- fail "access.enabled is false, so the other access values would have no effect" }}
{{- else }}
access: open
{{- end }}
{{ regexReplaceAll "(?m)^--- *\r?$" .Values.config "" }}
{{- end -}}

{{/* Changes if the configuration needs a restart, which the list of nodes does not. */}}
{{- define "nyala.configChecksum" -}}
{{- pick .Values "cluster" "clusterDomain" "config" "access" | toJson | sha256sum -}}
{{- end -}}

{{/* Stays the same in an upgrade that only scales or changes the SQL gateway, and so restarts no node. */}}
{{- define "nyala.rolloutChecksum" -}}
{{- list .Chart.Version (omit .Values "nodes" "pods" "racks" "sql") | toJson | sha256sum -}}
{{- end -}}

{{/*
A rolling update restarts the pods from the last to the first, and waits only for those that it has
restarted. So it would stop a ready pod although an earlier one is down.
*/}}
{{- define "nyala.checkRollout" -}}
{{- $down := "" -}}
{{- range until (int .Values.nodes) -}}
{{- $pod := printf "%s-%d" $.Release.Name . -}}
{{- $found := lookup "v1" "Pod" $.Release.Namespace $pod -}}
{{- $ready := false -}}
{{- range dig "status" "conditions" list $found -}}
{{- $ready = or $ready (and (eq .type "Ready") (eq .status "True")) -}}
{{- end -}}
{{- if or (not $ready) (dig "metadata" "deletionTimestamp" "" $found) -}}
{{- $down = $pod -}}
{{- else if $down -}}
{{- fail (printf "%s is not ready, and restarting %s too could take the quorum: wait for it, or pass --set updateStrategy=OnDelete and delete the pods yourself" $down $pod) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/*
Kubernetes rejects these changes of a StatefulSet, and does not say what to do: of its claim template,
and from an update strategy that it filled in itself, which one without the annotation has.
*/}}
{{- define "nyala.checkChange" -}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name -}}
{{- $recreate := printf "run kubectl delete statefulset %s --cascade=orphan, which stops no pod, and upgrade again" .Release.Name -}}
{{- if and $running (eq (.Values.updateStrategy | default "") "OnDelete") (not (dig "metadata" "annotations" "nyala/storage-size" "" $running)) -}}
{{- fail (printf "the StatefulSet of an older chart cannot change to OnDelete: %s" $recreate) -}}
{{- end -}}
{{- $size := dig "metadata" "annotations" "nyala/storage-size" .Values.storage.size $running -}}
{{- if ne $size .Values.storage.size -}}
{{- fail (printf "storage.size is %s: resize the volume claims (docs/operate/containers.md), %s" $size $recreate) -}}
{{- end -}}
{{- end -}}
