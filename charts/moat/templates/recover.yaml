{{- if .Values.recover.enabled }}
{{- $name := include "moat.name" . }}
{{- $hook := dict "helm.sh/hook" "post-install,post-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" "helm.sh/hook-output-log-policy" "hook-failed" }}
# This Job is a hook, so that a rollback does not repeat it. While it exists, its claim cannot be deleted.
apiVersion: batch/v1
kind: Job
{{ include "moat.metadata" (dict "root" $ "name" (print $name "-recover") "annotations" $hook) }}
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 600
  ttlSecondsAfterFinished: 300
  template:
    {{- include "moat.pod" (list $ "recover") | nindent 4 }}
      restartPolicy: Never
      containers:
        {{- include "moat.container" (list $ "recover") | nindent 8 }}
          command: [moat, recover, take, --data-dir=/var/lib/moat, --yes]
          volumeMounts: [{name: data, mountPath: /var/lib/moat}]
      volumes:
        - {name: data, persistentVolumeClaim: {claimName: data-{{ $name }}-{{ int .Values.recover.member }}}}
{{- end }}
