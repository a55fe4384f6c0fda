{{- include "norn.loadState" . }}
{{- $v := .Values }}
{{- $password := and $v.auth.enabled (not $v.auth.existingSecret) }}
{{- $secret := and (ne $v.architecture "standalone") (not $v.clusterSecret.existingSecret) }}
{{- if or $password $secret }}
{{- /* Keys stay that the chart no longer needs: old pods still mount them, and an existingSecret may name them. */}}
{{- $data := pick $v.state.secret "password" "cluster-secret" }}
{{- if $password }}
{{- $_ := set $data "password" ($v.auth.password | b64enc | default (get $data "password") | default (randAlphaNum 32 | b64enc)) }}
{{- end }}
{{- with $v.auth.previousPassword }}
{{- $_ := set $data "previous-password" (b64enc .) }}
{{- end }}
{{- if $secret }}
{{- $_ := set $data "cluster-secret" (b64enc $v.state.clusterSecret) }}
{{- end -}}
# Kept, because the volumes outlive the release too.
apiVersion: v1
kind: Secret
metadata:
  {{- include "norn.metadata" (list . "" dict (dict "helm.sh/resource-policy" "keep")) | nindent 2 }}
data: {{ toJson $data }}
{{- end }}
