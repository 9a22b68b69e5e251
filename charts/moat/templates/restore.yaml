{{- if .Values.restore.enabled }}
{{- $name := include "moat.name" . }}
{{- $claim := print "data-" $name "-0" }}
{{- if not (lookup "v1" "PersistentVolumeClaim" .Release.Namespace $claim) }}
{{- $keep := dict "helm.sh/resource-policy" "keep" "argocd.argoproj.io/sync-options" "Prune=false" }}
apiVersion: v1
kind: PersistentVolumeClaim
{{ include "moat.metadata" (dict "root" $ "name" $claim "annotations" $keep "labels" (include "moat.selector" (list $ "server") | fromJson)) }}
spec:
  {{- include "moat.claimSpec" . | nindent 2 }}
{{- end }}
---
# The command refuses a volume that has data. The token gives each restored cluster its own ID.
apiVersion: batch/v1
kind: Job
{{ include "moat.metadata" (dict "root" $ "name" (print $name "-restore")) }}
spec:
  backoffLimit: 0
  template:
    {{- include "moat.backupPod" (list $ "restore") | nindent 4 }}
          command: [moat, backup, restore]
          args:
            - --key=/config/restore.key
            - --data-dir=/var/lib/moat
            - --name={{ $name }}-0
            - --initial-cluster={{ $name }}-0=https://{{ $name }}-0.{{ include "moat.podDomain" . }}:2380
            - --initial-cluster-token=$(POD_UID)
            {{- range .Values.restore.extraArgs }}
            - {{ include "moat.literal" . }}
            {{- end }}
{{- end }}
