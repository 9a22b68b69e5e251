{{/* Decisions that depend on the installed release. A false result is empty. */}}

{{- define "moat.pods" -}}
{{ eq (toJson .Values.pods) "0" | ternary 0 (max .Values.members .Values.pods) }}
{{- end }}

{{/* The annotations that the previous revision left on the members' ConfigMap, as JSON. */}}
{{- define "moat.previous" -}}
{{ lookup "v1" "ConfigMap" .Release.Namespace (print (include "moat.name" .) "-members") | dig "metadata" "annotations" dict | toJson }}
{{- end }}

{{/* Without a cluster, lookup returns nothing. With one, even an empty list has fields. */}}
{{- define "moat.seesCluster" -}}
{{ if or (include "moat.previous" . | fromJson) (lookup "v1" "Secret" .Release.Namespace "") }}true{{ end }}
{{- end }}

{{/* `helm template --dry-run=server` sees the cluster, but calls every rendering an installation. */}}
{{- define "moat.isInstall" -}}
{{ if and .Release.IsInstall (not (include "moat.previous" . | fromJson)) }}true{{ end }}
{{- end }}

{{/* `helm template --is-upgrade` sets IsUpgrade too, but its revision is 1. */}}
{{- define "moat.isOnlyRendered" -}}
{{ if not (and (include "moat.seesCluster" .) (or (gt .Release.Revision 1) (include "moat.isInstall" .))) }}true{{ end }}
{{- end }}

{{/* The StatefulSet records this text, because Kubernetes rewrites sizes such as 1024Mi. */}}
{{- define "moat.storageValues" -}}
storage.size={{ .Values.storage.size }},storage.className={{ .Values.storage.className | default "" }}
{{- end }}

{{- define "moat.isServing" -}}
{{ if lookup "apps/v1" "StatefulSet" .Release.Namespace (include "moat.name" .) | dig "status" "readyReplicas" 0 }}true{{ end }}
{{- end }}

{{/* A Job that a rollback has recreated does not count, because a cluster may have existed since. */}}
{{- define "moat.bootstrapIsUnfinished" -}}
{{- $previous := include "moat.previous" . | fromJson -}}
{{- with and (get $previous "moat/revision" | add1 | eq .Release.Revision) (get $previous "moat/bootstrap-job") -}}
  {{- $job := lookup "batch/v1" "Job" $.Release.Namespace . -}}
  {{- if and $job (not (dig "status" "succeeded" 0 $job)) (not (include "moat.isServing" $)) }}true{{ end -}}
{{- end -}}
{{- end }}

{{/* An unset value keeps the previous one. Otherwise, after a failed upgrade without the value,
--reuse-values would bring back an old true, which would count as a change. */}}
{{- define "moat.lastBootstrap" -}}
{{ kindIs "bool" .Values.bootstrap | ternary (toJson .Values.bootstrap) (get (include "moat.previous" . | fromJson) "moat/bootstrap") }}
{{- end }}

{{/* --reuse-values repeats bootstrap=true, so only a change to that value counts. */}}
{{- define "moat.mayBootstrap" -}}
{{- $value := toJson .Values.bootstrap -}}
{{- $changed := ne $value (get (include "moat.previous" . | fromJson) "moat/bootstrap") -}}
{{- if not (or (eq $value "false") .Values.restore.enabled .Values.recover.enabled) -}}
  {{- if or (include "moat.isInstall" .) (and .Values.bootstrap $changed) (include "moat.bootstrapIsUnfinished" .) }}true{{ end -}}
{{- end -}}
{{- end }}
