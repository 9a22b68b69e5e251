{{- /* Refusals that the schema cannot express. This file renders nothing. */}}
{{- $name := include "moat.name" . }}
{{- $members := int .Values.members }}
{{- $pods := include "moat.pods" . | int }}
{{- $previous := include "moat.previous" . | fromJson }}

{{- /* A value that --reuse-values only repeats must not prevent scaling up. */}}
{{- if and .Values.pods (lt (int .Values.pods) $members) (ne (toJson .Values.pods) (get $previous "moat/pods")) }}
  {{- fail (printf "pods must be 0 or at least members. Lower members, or use: --set pods=%d" $members) }}
{{- end }}

{{- /* Kubernetes stops pods before the leader can remove their members. */}}
{{- $before := get $previous "moat/members" | int }}
{{- $startsOver := or .Values.restore.enabled .Values.recover.enabled (include "moat.bootstrapIsUnfinished" .) }}
{{- if and (lt $members $before) (le (mul 2 $pods) $before) (not $startsOver) }}
  {{- fail (printf "members: %d of %d pods are not a quorum, so scale down in two steps. First upgrade with\n  --set members=%d,pods=%d\nand when `moat ctl member list` shows only %d, with\n  --set pods=%d" $pods $before $members $before $members $pods) }}
{{- end }}

{{- if and .Values.restore.enabled .Values.recover.enabled }}
  {{- fail "Set only one of restore.enabled and recover.enabled." }}
{{- end }}
{{- range $task, $values := pick .Values "restore" "recover" }}
  {{- if and $values.enabled $pods }}
    {{- fail (printf "%s.enabled requires pods=0. If its Job has completed, add: --set %s.enabled=false" $task $task) }}
  {{- end }}
  {{- range until $before }}
    {{- if and $values.enabled (lookup "v1" "Pod" $.Release.Namespace (print $name "-" .)) }}
      {{- fail (printf "%s.enabled: the pod %s-%d still exists. First upgrade with only --set pods=0, and wait until the pods are gone." $task $name .) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- if .Values.recover.enabled }}
  {{- $claim := print "data-" $name "-" (int .Values.recover.member) }}
  {{- if ge (int .Values.recover.member) $members }}
    {{- fail (printf "recover.member must be less than members (%d)." $members) }}
  {{- else if and $before (not (lookup "v1" "PersistentVolumeClaim" .Release.Namespace $claim)) }}
    {{- fail (printf "recover.member: the claim %s does not exist. Choose a member that has data." $claim) }}
  {{- end }}
{{- end }}

{{- /* The other volumes could run the old cluster next to the restored one. */}}
{{- if and (not .Values.restore.enabled) (lookup "batch/v1" "Job" .Release.Namespace (print $name "-restore") | dig "status" "succeeded" 0) }}
  {{- $old := list }}
  {{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items }}
    {{- if regexMatch (printf "^data-%s-[1-9]$" $name) .metadata.name }}{{ $old = append $old .metadata.name }}{{ end }}
  {{- end }}
  {{- if $old }}
    {{- fail (printf "restore: the first volume is restored, but others may still have the old cluster. Delete them:\n  kubectl -n %s delete pvc %s" .Release.Namespace (join " " $old)) }}
  {{- end }}
{{- end }}

{{- $storage := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "metadata" "annotations" "moat/storage" "" }}
{{- if and $storage (ne $storage (include "moat.storageValues" .)) }}
  {{- fail (printf "storage: Kubernetes cannot change the volumes of a StatefulSet. Resize the claims instead, and keep\n  --set %s\nTo use the new values for future claims only, first run\n  kubectl -n %s delete statefulset %s --cascade=orphan" $storage .Release.Namespace $name) }}
{{- end }}

{{- with .Values.tls }}
  {{- if and .existingSecret .certManager.enabled }}
    {{- fail "Set only one of tls.existingSecret and tls.certManager.enabled." }}
  {{- else if and .existingSecret (eq (include "moat.tlsSecret" (list $ "peer")) (include "moat.tlsSecret" (list $ "server"))) }}
    {{- fail "tls.existingSecret.peer needs its own CA, or every client could act as a member." }}
  {{- else if and .certManager.peerIssuer (deepEqual .certManager.peerIssuer .certManager.clientIssuer) }}
    {{- fail "tls.certManager.peerIssuer must differ from clientIssuer, or every client could act as a member." }}
  {{- end }}
{{- end }}

{{- $users := include "moat.users" . | fromJsonArray }}
{{- if and (not .Values.auth.enabled) (or .Values.access .Values.auth.passwords) }}
  {{- fail "access and auth.passwords require auth.enabled=true." }}
{{- end }}
{{- if and .Values.backup.enabled (not (has "backup" $users)) }}
  {{- fail "backup.enabled requires this user in access:\n  backup: {read: ['*'], may: [snapshot]}" }}
{{- end }}
{{- range $users }}
  {{- if not (regexMatch "^[^\\x00]{1,64}$" .) }}
    {{- fail (printf "access.users: %q does not fit in a certificate. Use 1 to 64 characters, without NUL." .) }}
  {{- end }}
  {{- $asKey := printf `[\s{,"']%s["']?\s*:` (regexQuoteMeta .) }}
  {{- if and (regexMatch "^(true|false|[-+.e0-9]+)$" .) (not (regexMatch $asKey (include "moat.accessFile" $))) }}
    {{- fail (printf "access.users: Helm reads one name as %s. Put that name in quotes." .) }}
  {{- end }}
{{- end }}
{{- range $user, $_ := include "moat.passwords" . | fromJson }}
  {{- if not (has $user $users) }}
    {{- fail (printf "auth.passwords: %q is not a user. Add it to access.users, or remove its password." $user) }}
  {{- else if regexMatch `^\.|/` $user }}
    {{- fail (printf "access.users: %q cannot have a password, because it begins with a dot or contains a slash." $user) }}
  {{- else if and (not .generated) $.Chart.IsRoot $pods (include "moat.isServing" $) }}
    {{- /* The access Job would wait without a reason. A parent chart may create the Secret itself. */}}
    {{- $key := .key | default "password" }}
    {{- if not (lookup "v1" "Secret" $.Release.Namespace .secret | dig "data" $key "") }}
      {{- fail (printf "auth.passwords.%s: there is no Secret %q with the key %q. Create it, or correct secret or key." $user .secret $key) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- range .Values.extraArgs }}
  {{- if regexMatch "^--(name|(data|wal)-dir|config-file|members-file|initial-cluster(-state)?|force-new-cluster|(listen|advertise)-client-urls)(=|$)" . }}
    {{- fail (printf "extraArgs: remove %q, because the chart manages the members' addresses, data and membership." .) }}
  {{- end }}
{{- end }}

{{- if and .Values.auth.enabled (regexMatch `^0\.4\.` (.Values.image.tag | default "")) }}
  {{- fail (printf "image.tag: this chart's access Job needs moat 0.5 or later. Use: --set image.tag=%s" .Chart.AppVersion) }}
{{- end }}

{{- if not (or (include "moat.seesCluster" .) .Values.newInstallation) }}
  {{- $missing := list }}
  {{- if not (or .Values.tls.existingSecret .Values.tls.certManager.enabled) }}
    {{- $missing = append $missing "tls.existingSecret or tls.certManager.enabled, or each rendering replaces the CAs" }}
  {{- end }}
  {{- range $user, $_ := include "moat.passwords" . | fromJson }}
    {{- if .generated }}
      {{- $missing = append $missing (printf "auth.passwords.%s.secret, or each rendering replaces that password" $user) }}
    {{- end }}
  {{- end }}
  {{- if and (include "moat.mayBootstrap" .) (not .Values.bootstrap) }}
    {{- $missing = append $missing "bootstrap=false (true only for the first deployment), or lost volumes become an empty cluster" }}
  {{- end }}
  {{- with $missing }}
    {{- fail (printf "The chart cannot see the cluster, as in `helm template` or Argo CD. Set these values:\n  %s\nTo preview an installation or upgrade, use --dry-run=server. For output that you apply only once, use\n  --set newInstallation=true" (join "\n  " .)) }}
  {{- end }}
{{- end }}
