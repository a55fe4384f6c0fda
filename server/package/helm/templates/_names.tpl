{{- define "norn.name" -}}
{{ .Values.nameOverride | default (lower .Chart.Name) }}
{{- end }}

{{/* A StatefulSet's name has at most 52 characters, and "-endpoint" is added. */}}
{{- define "norn.fullname" -}}
{{- $name := include "norn.name" . }}
{{- $full := .Values.fullnameOverride | default (contains $name .Release.Name | ternary .Release.Name (printf "%s-%s" .Release.Name $name)) | replace "." "-" }}
{{- if gt (len $full) 43 }}
{{- printf "%s-%s" ($full | trunc 36 | trimSuffix "-") ($full | sha256sum | trunc 6) }}
{{- else }}
{{- $full }}
{{- end }}
{{- end }}

{{- define "norn.host" -}}
{{ include "norn.fullname" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "norn.headlessHost" -}}
{{ include "norn.fullname" . }}-headless.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "norn.selectorLabels" -}}
app.kubernetes.io/name: {{ include "norn.name" . | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "norn.labels" -}}
{{ include "norn.selectorLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- with .Values.commonLabels }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* Takes the root, a suffix of the name, and perhaps more labels and then annotations. */}}
{{- define "norn.metadata" -}}
{{- $root := index . 0 -}}
name: {{ print (include "norn.fullname" $root) (index . 1) | quote }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  {{- $more := concat (slice . 2) (list dict dict) }}
  {{- merge (dict) (index $more 0 | default dict) (include "norn.labels" $root | fromYaml) | toYaml | nindent 2 }}
{{- with merge (dict) (index $more 1 | default dict) ($root.Values.commonAnnotations | default dict) }}
annotations: {{ toJson . }}
{{- end }}
{{- end }}

{{/* A registry replaces the one that the repository begins with. */}}
{{- define "norn.image" -}}
{{- with .Values.image }}
{{- $registry := ($.Values.global).imageRegistry | default .registry }}
{{- if $registry }}
{{- trimSuffix "/" $registry }}/{{ regexReplaceAll "^([^/]*[.:][^/]*|localhost)/" .repository "" }}
{{- else }}
{{- .repository }}
{{- end }}{{ if .digest }}@{{ .digest }}{{ else }}:{{ .tag | default $.Chart.AppVersion }}{{ end }}
{{- end }}
{{- end }}

{{- define "norn.serviceAccount" -}}
{{ .Values.serviceAccount.name | default (.Values.serviceAccount.create | ternary (include "norn.fullname" .) "default") }}
{{- end }}

{{- define "norn.passwordSecret" -}}
{{ tpl (.Values.auth.existingSecret | default "") . | default (include "norn.fullname" .) }}
{{- end }}

{{- define "norn.passwordKey" -}}
{{ empty .Values.auth.existingSecret | ternary "password" .Values.auth.existingSecretPasswordKey }}
{{- end }}

{{/* Empty if there is no previous password. */}}
{{- define "norn.previousPasswordKey" -}}
{{ empty .Values.auth.previousPassword | ternary (.Values.auth.existingSecretPreviousPasswordKey | default "") "previous-password" }}
{{- end }}

{{/* redis-cli's flags for TLS, with blanks between them. */}}
{{- define "norn.clientTls" -}}
{{- if .Values.tls.enabled -}}
--tls --cacert /etc/norn-tls/ca.crt --cert /etc/norn-tls/tls.crt --key /etc/norn-tls/tls.key
{{- end }}
{{- end }}
