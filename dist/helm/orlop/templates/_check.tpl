{{/* Refuses options and configuration keys with which a node would not start. `./dev doc` generates files/settings.json, which has
     a pattern for the values of each. */}}
{{- define "orlop.check" -}}
{{- $known := .Files.Get "files/settings.json" | fromJson }}
{{- range $key, $value := .Values.options }}
{{- $name := replace "-" "_" $key }}
{{- if not (hasKey $known.options $name) }}
{{- fail (printf "options.%s is not an option of orlopd: see docs/reference/orlopd.md" $key) }}
{{- end }}
{{- if or (kindIs "map" $value) (kindIs "slice" $value) (and (kindIs "bool" $value) (not (contains "true" (get $known.options $name)))) }}
{{- fail (printf "options.%s requires a string: put its value in quotes" $key) }}
{{- end }}
{{- include "orlop.checkValue" (list (print "options." $key) $value (get $known.options $name)) }}
{{- end }}
{{- include "orlop.checkConfig" (list $known.config "" .Values.config) }}
{{- if and (.Values.masterKeys | default dict).secretName (or .Values.options.s3_seal_keys (get .Values.options "s3-seal-keys")) }}
{{- fail "masterKeys.secretName and options.s3_seal_keys cannot be combined" }}
{{- end }}
{{- end }}

{{/* Takes the name, the value and the pattern. */}}
{{- define "orlop.checkValue" -}}
{{- $value := index . 1 }}
{{- $text := kindIs "string" $value | ternary $value (toJson $value) }}
{{- if and $value (last .) (not (regexMatch (printf "(?i)^(%s)$" (last .)) $text)) }}
{{- fail (printf "%s cannot be %s: expected %s" (first .) $text (last .)) }}
{{- end }}
{{- end }}

{{/* Takes the known keys, the prefix of a section, and the section. */}}
{{- define "orlop.checkConfig" -}}
{{- $known := first . }}
{{- $prefix := index . 1 }}
{{- range $key, $value := last . }}
{{- $path := print $prefix (lower $key) }}
{{- if contains "." $key }}
{{- fail (printf "config.%s: write each part of the key as a level of its own" $path) }}
{{- else if hasKey $known $path }}
{{- include "orlop.checkValue" (list (print "config." $path) $value (get $known $path)) }}
{{- else if kindIs "map" $value }}
{{- include "orlop.checkConfig" (list $known (print $path ".") $value) }}
{{- else if not (kindIs "invalid" $value) }}
{{- fail (printf "config.%s is not a configuration key: see docs/reference/configuration.md" $path) }}
{{- end }}
{{- end }}
{{- end }}
