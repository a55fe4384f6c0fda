{{/* The options by which servers and the restore reach the object store, as JSON. */}}
{{- define "norn.storeOptions" -}}
{{- with .Values.archive }}
{{- $options := dict "s3-endpoint" .s3.endpoint "s3-path-style" (.s3.pathStyle | ternary "yes" "no") }}
{{- with .s3.region }}{{ $_ := set $options "s3-region" . }}{{ end }}
{{- with .s3.tokenService }}{{ $_ := set $options "s3-token-service" . }}{{ end }}
{{- with .s3.metadataService }}{{ $_ := set $options "s3-metadata-service" . }}{{ end }}
{{- with .s3.serverSideEncryption }}{{ $_ := set $options "s3-server-side-encryption" . }}{{ end }}
{{- with .s3.kmsKey }}{{ $_ := set $options "s3-kms-key" . }}{{ end }}
{{- with .s3.proxy }}{{ $_ := set $options "s3-proxy" . }}{{ end }}
{{- if .s3.caSecret }}{{ $_ := set $options "s3-ca-cert-file" "/etc/norn-store/ca.crt" }}{{ end }}
{{- if .s3.credentialsSecret }}{{ $_ := set $options "s3-credentials-file" "/etc/norn-store/credentials" }}{{ end }}
{{- if .keySecret }}{{ $_ := set $options "archive-key-file" "/etc/norn-store/keys" }}{{ end }}
{{- toJson $options }}
{{- end }}
{{- end }}

{{/* The volume for /etc/norn-store, as JSON; empty if no Secret is named. Servers read these files again when they change. */}}
{{- define "norn.storeVolume" -}}
{{- with .Values.archive }}
{{- $sources := list }}
{{- range list (list .s3.credentialsSecret .s3.credentialsSecretKey "credentials") (list .keySecret .keySecretKey "keys") (list .s3.caSecret (.s3.caSecretKey | default "ca.crt") "ca.crt") }}
{{- if first . }}
{{- $sources = append $sources (dict "secret" (dict "name" (first .) "items" (list (dict "key" (index . 1) "path" (last .))))) }}
{{- end }}
{{- end }}
{{- with $sources }}
{{- dict "name" "store" "projected" (dict "defaultMode" 0440 "sources" .) | toJson }}
{{- end }}
{{- end }}
{{- end }}
