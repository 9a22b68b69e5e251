{{/* The certificates to issue, as JSON: by CA, and then by the name of the Secret. */}}
{{- define "moat.certificates" -}}
{{- $name := include "moat.name" . -}}
{{- $service := include "moat.serviceHost" . -}}
{{- $hosts := list $service (print "*." (include "moat.podDomain" .)) -}}
{{- $aliases := list $name (trimSuffix ".svc" $service) (print $service "." .Values.clusterDomain) "localhost" -}}
{{- $peer := dict (print $name "-peer") (dict "commonName" "moat peer" "dnsNames" $hosts) -}}
{{- $server := dict "commonName" "moat server" "dnsNames" (concat $hosts $aliases .Values.tls.extraNames) "ipAddresses" (list "127.0.0.1") -}}
{{- $client := dict (print $name "-server") $server -}}
{{- range include "moat.users" . | fromJsonArray -}}
  {{- $_ := set $client (print $name "-user-" (include "moat.userSuffix" .)) (dict "commonName" .) -}}
{{- end -}}
{{- dict "peer" $peer "client" $client | toJson -}}
{{- end }}
