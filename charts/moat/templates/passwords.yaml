{{- $keptName := print (include "moat.name" .) "-generated-passwords" }}
{{- $kept := lookup "v1" "Secret" .Release.Namespace $keptName | dig "data" dict }}
{{- $all := dict }}
{{- range include "moat.passwords" . | fromJson }}
{{- if .generated }}
{{- /* In an upgrade, a missing Secret means a new user, or a password that is to be replaced. */}}
{{- $missing := and $.Release.IsInstall (get $kept .secret) | default (randAlphaNum 32 | b64enc) }}
{{- $_ := set $all .secret (lookup "v1" "Secret" $.Release.Namespace .secret | dig "data" "password" $missing) }}
---
apiVersion: v1
kind: Secret
{{ include "moat.metadata" (dict "root" $ "name" .secret) }}
data:
  password: {{ get $all .secret | quote }}
{{- end }}
{{- end }}
---
# This copy outlives the release, so that clients still work after a reinstallation. If the Secrets
# above were kept instead, Helm would not delete the Secret of a removed user either.
apiVersion: v1
kind: Secret
{{ include "moat.metadata" (dict "root" $ "name" $keptName "annotations" (dict "helm.sh/resource-policy" "keep")) }}
{{- with $all }}
data: {{ toJson . }}
{{- end }}
