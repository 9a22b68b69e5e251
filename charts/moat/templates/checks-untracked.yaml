{{- /* Chart 0.4 left no record in the cluster, so the access Job cannot withdraw what that chart gave.
This file refuses such an upgrade, and renders nothing. */}}
{{- if and .Values.auth.enabled (include "moat.hasUntrackedAccess" .) }}
{{- $name := include "moat.name" . }}
{{- $users := include "moat.users" . | fromJsonArray }}
{{- $passwords := include "moat.passwords" . | fromJson }}
{{- $flags := "--reset-then-reuse-values --wait --wait-for-jobs" }}

{{- if not (and .Values.access .Values.auth.prune) }}
  {{- range include "moat.previousUsers" . | fromJsonArray }}
    {{- if not (has . $users) }}
      {{- fail (printf "access: the user %q was created by chart 0.4, and would keep its rights. First upgrade with that user (%s), and then remove the user." . $flags) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- /* Helm stores the old values compressed, so a template cannot read them. A password shows only in
a generated Secret, or in a Job, which a hook keeps for an hour. NOTES.txt warns about the others. */}}
{{- $given := list }}
{{- range $users }}
  {{- $secret := lookup "v1" "Secret" $.Release.Namespace (print $name "-password-" (include "moat.userSuffix" .)) }}
  {{- if dig "metadata" "labels" "app.kubernetes.io/name" "" $secret | eq "moat" }}{{ $given = append $given . }}{{ end }}
{{- end }}
{{- range (lookup "batch/v1" "Job" .Release.Namespace "").items }}
  {{- $labels := .spec.template.metadata.labels | default dict }}
  {{- if and (eq (get $labels "app.kubernetes.io/instance") $name) (eq (get $labels "app.kubernetes.io/component") "access") }}
    {{- range .spec.template.spec.volumes }}
      {{- range dig "projected" "sources" list . }}
        {{- range dig "secret" "items" list . }}{{ $given = append $given .path }}{{ end }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- range $users }}
  {{- if and (has . $given) (not (hasKey $passwords .)) }}
    {{- fail (printf "auth.passwords: the password of %q was set by chart 0.4, and would stay valid. First upgrade with that password (%s), and then remove it." . $flags) }}
  {{- end }}
{{- end }}
{{- if not (or .Values.access $passwords .Values.backup.enabled) }}
  {{- fail (printf "access, auth.passwords: chart 0.4 has set root's password or the cluster's limits, which would stay. First upgrade with the old values (%s), and then remove them." $flags) }}
{{- end }}
{{- end }}

{{- /* Helm does not delete the hook of chart 0.4, which could overwrite the result of a newer Job. */}}
{{- $hook := print (include "moat.name" .) "-access" }}
{{- with lookup "batch/v1" "Job" .Release.Namespace $hook | dig "status" dict }}
  {{- if and .startTime (not .conditions) }}
    {{- fail (printf "The Job %s of chart 0.4 has not finished, and could restore older users and passwords. Wait for it, or run\n  kubectl -n %s delete job %s" $hook $.Release.Namespace $hook) }}
  {{- end }}
{{- end }}
