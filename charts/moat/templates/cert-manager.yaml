{{- if .Values.tls.certManager.enabled }}
{{- range $side, $certificates := include "moat.certificates" . | fromJson }}
{{- $caName := print (include "moat.name" $) "-" $side "-ca" }}
{{- $issuer := get $.Values.tls.certManager (print $side "Issuer") }}
{{- if not $issuer }}
---
apiVersion: cert-manager.io/v1
kind: Issuer
{{ include "moat.metadata" (dict "root" $ "name" (print $caName "-self-signed")) }}
spec: {selfSigned: {}}
---
apiVersion: cert-manager.io/v1
kind: Certificate
{{ include "moat.metadata" (dict "root" $ "name" $caName) }}
spec:
  isCA: true
  commonName: {{ $caName }}
  secretName: {{ $caName }}
  duration: 87672h
  privateKey: {algorithm: ECDSA, rotationPolicy: Never}
  issuerRef: {name: {{ $caName }}-self-signed}
---
apiVersion: cert-manager.io/v1
kind: Issuer
{{ include "moat.metadata" (dict "root" $ "name" $caName) }}
spec: {ca: {secretName: {{ $caName }}}}
{{- end }}
{{- range $secret, $request := $certificates }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
{{ include "moat.metadata" (dict "root" $ "name" $secret) }}
spec:
  {{- range $key, $value := $request }}
  {{ $key }}: {{ toJson $value }}
  {{- end }}
  secretName: {{ $secret }}
  usages: [digital signature, client auth{{ if .dnsNames }}, server auth{{ end }}]
  privateKey: {algorithm: ECDSA, encoding: PKCS8, rotationPolicy: Always}
  issuerRef: {{ $issuer | default (dict "name" $caName) | toJson }}
{{- end }}
{{- end }}
{{- end }}
