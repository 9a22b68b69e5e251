{{/* Names, addresses and metadata. */}}

{{/* A CronJob's name has at most 52 characters, including "-drill". */}}
{{- define "moat.name" -}}
{{- $name := .Chart.IsRoot | ternary .Release.Name (print .Release.Name "-" (lower .Chart.Name | replace "_" "-")) -}}
{{- $name = .Values.fullnameOverride | default $name -}}
{{- if not (regexMatch "^[a-z]([-a-z0-9]*[a-z0-9])?$" $name) -}}
  {{- fail (printf "%q cannot name a Service. Set fullnameOverride to lower-case letters, digits and hyphens, beginning with a letter." $name) -}}
{{- end -}}
{{- le (len $name) 46 | ternary $name (print (trunc 39 $name) "-" (sha256sum $name | trunc 6)) -}}
{{- end }}

{{- define "moat.serviceHost" -}}
{{ include "moat.name" . }}.{{ .Release.Namespace }}.svc
{{- end }}

{{- define "moat.podDomain" -}}
{{ include "moat.name" . }}-headless.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The port for clients with certificates. */}}
{{- define "moat.tlsPort" -}}
{{ if .Values.plainHTTP }}2378{{ else }}2379{{ end }}
{{- end }}

{{/* A user's name as part of a Secret's name. Only altered names contain "--", so none collide. */}}
{{- define "moat.userSuffix" -}}
{{- $safe := regexReplaceAll "[^a-z0-9]+" (lower .) "-" | trimAll "-" -}}
{{ $safe }}{{ if ne $safe . }}--{{ sha256sum . | trunc 16 }}{{ end }}
{{- end }}

{{/* (list $ KEY): the Secret for a key of tls.existingSecret. */}}
{{- define "moat.tlsSecret" -}}
{{- $ := first . }}{{ $key := last . -}}
{{- with $.Values.tls.existingSecret -}}
  {{- get . $key | required (printf "tls.existingSecret.%s must name a Secret." $key) -}}
{{- else -}}
  {{- include "moat.name" $ }}-{{ if has $key (list "root" "backup") }}user-{{ end }}{{ $key -}}
{{- end -}}
{{- end }}

{{/* (list $ COMPONENT): the labels of pods. The instance differs between two aliases in one release.
Only servers have the name moat, because an anti-affinity on that name would keep other pods off their nodes. */}}
{{- define "moat.selector" -}}
{{ dict "app.kubernetes.io/name" (eq (last .) "server" | ternary "moat" "moat-client") "app.kubernetes.io/instance" (include "moat.name" (first .)) "app.kubernetes.io/component" (last .) | toJson }}
{{- end }}

{{/* (dict "root" $ "name" NAME), optionally with "labels" and "annotations". */}}
{{- define "moat.metadata" -}}
{{- $ := .root -}}
{{- $labels := dict "app.kubernetes.io/name" "moat" "app.kubernetes.io/instance" (include "moat.name" $) "app.kubernetes.io/version" $.Chart.AppVersion -}}
metadata:
  name: {{ quote .name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ merge $labels (.labels | default dict) ($.Values.commonLabels | default dict) | toJson }}
  annotations: {{ merge dict (.annotations | default dict) ($.Values.commonAnnotations | default dict) | toJson }}
{{- end }}

{{/* Jobs are immutable, so each revision needs new names. Tools that only render have no revisions. */}}
{{- define "moat.jobSuffix" -}}
{{ list .Release.Revision (include "moat.isOnlyRendered" .) .Chart.Version .Values | toJson | sha256sum | trunc 6 }}
{{- end }}
