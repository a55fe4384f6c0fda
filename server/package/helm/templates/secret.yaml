{{- $password := and .Values.auth.enabled (not .Values.auth.existingSecret) }}
{{- $secret := and (ne .Values.architecture "standalone") (not .Values.clusterSecret.existingSecret) }}
{{- if or $password $secret }}
{{- $kept := lookup "v1" "Secret" .Release.Namespace (include "norn.fullname" .) | dig "data" dict }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "norn.metadata" (list . "") | nindent 2 }}
  annotations:
    # The volumes outlive the release too.
    helm.sh/resource-policy: keep
data:
  {{- if $password }}
  password: {{ .Values.auth.password | b64enc | default (get $kept "password") | default (randAlphaNum 32 | b64enc) | quote }}
  {{- end }}
  {{- if $secret }}
  cluster-secret: {{ get $kept "cluster-secret" | default (randAlphaNum 48 | b64enc) | quote }}
  {{- end }}
{{- end }}
