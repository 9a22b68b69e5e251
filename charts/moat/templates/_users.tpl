{{/* The access file. Text is kept as it is, so that errors name the user's own lines. */}}
{{- define "moat.accessFile" -}}
{{- if and .Values.access (kindIs "string" .Values.access) -}}
  {{- .Values.access -}}
{{- else -}}
  {{- $file := .Values.access | default dict | deepCopy -}}
  {{- $users := dict "root" (dict "may" "root") -}}
  {{- if .Values.backup.enabled -}}
    {{- $_ := set $users "backup" (dict "read" "*" "may" "snapshot") -}}
  {{- end -}}
  {{- $added := keys $users | sortAlpha -}}
  {{- range $name, $entry := $file.users -}}
    {{- if kindIs "map" $entry -}}
      {{- $_ := set $users $name $entry -}}
      {{- $added = without $added $name -}}
    {{- end -}}
  {{- end -}}
  {{- range $file.tests -}}
    {{- if and .only $added }}{{ $_ := set . "only" (list .only $added) }}{{ end -}}
  {{- end -}}
  {{- set $file "users" $users | toPrettyJson -}}
{{- end -}}
{{- end }}

{{/* The names of all users, as JSON. */}}
{{- define "moat.users" -}}
{{- $file := include "moat.accessFile" . | fromYaml -}}
{{- if not (kindIs "map" $file.users) -}}
  {{- fail (print "access is not an access file: " ($file.Error | default "it lacks the mapping users")) -}}
{{- end -}}
{{- append (keys $file.users) "root" | uniq | sortAlpha | toJson -}}
{{- end }}

{{/* The installed revision's users, as JSON. Root is always among them. */}}
{{- define "moat.previousUsers" -}}
{{- $file := lookup "v1" "ConfigMap" .Release.Namespace (print (include "moat.name" .) "-access") | dig "data" "access.yaml" "" | fromYaml -}}
{{- append (keys ($file.users | default dict)) "root" | uniq | sortAlpha | toJson -}}
{{- end }}

{{/* Chart 0.4 wrote this ConfigMap with only one key, and only if it had users or passwords to give. */}}
{{- define "moat.hasUntrackedAccess" -}}
{{ if lookup "v1" "ConfigMap" .Release.Namespace (print (include "moat.name" .) "-access") | dig "data" dict | len | eq 1 }}true{{ end }}
{{- end }}

{{/* auth.passwords and the generated passwords, as JSON. */}}
{{- define "moat.passwords" -}}
{{- $all := dict -}}
{{- if and .Values.plainHTTP .Values.auth.enabled -}}
  {{- range include "moat.users" . | fromJsonArray -}}
    {{- if not (and $.Values.backup.enabled (eq . "backup")) -}}
      {{- $_ := set $all . (dict "generated" true "secret" (print (include "moat.name" $) "-password-" (include "moat.userSuffix" .))) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- range $user, $source := .Values.auth.passwords -}}
  {{- if $source }}{{ $_ := set $all $user $source }}{{ end -}}
{{- end -}}
{{- toJson $all -}}
{{- end }}
