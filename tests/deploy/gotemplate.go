// SPDX-License-Identifier: Apache-2.0

// Renders templates of the chart with Go's own engine, which is Helm's, and prints them as one stream
// of YAML. The functions are those of Helm that the chart uses; toYaml writes JSON, which is YAML.
// usage: gotemplate DOT.json TEMPLATE…
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"text/template"
)

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func empty(value interface{}) bool {
	truth, _ := template.IsTrue(value)
	return !truth
}

func toYaml(value interface{}) (string, error) {
	text, err := json.Marshal(value)
	return string(text), err
}

func join(between string, values []interface{}) string {
	words := []string{}
	for _, value := range values {
		words = append(words, fmt.Sprint(value))
	}
	return strings.Join(words, between)
}

func dict(pairs ...interface{}) map[string]interface{} {
	out := map[string]interface{}{}
	for at := 0; at+1 < len(pairs); at += 2 {
		out[pairs[at].(string)] = pairs[at+1]
	}
	return out
}

func main() {
	functions := template.FuncMap{
		"quote":  func(value interface{}) string { return fmt.Sprintf("%q", fmt.Sprint(value)) },
		"toYaml": toYaml,
		"toJson": toYaml,
		"join":   join,
		"dict":   dict,
		"indent": func(width int, text string) string {
			pad := strings.Repeat(" ", width)
			return pad + strings.ReplaceAll(text, "\n", "\n"+pad)
		},
		"set": func(table map[string]interface{}, key string, value interface{}) interface{} {
			table[key] = value
			return table
		},
		"hasKey": func(table map[string]interface{}, key string) bool {
			_, found := table[key]
			return found
		},
		// Without a cluster, lookup finds nothing, so dig gets only empty objects.
		"lookup": func(version, kind, namespace, name string) map[string]any {
			return map[string]any{}
		},
		"dig":  func(arguments ...any) any { return arguments[len(arguments)-2] },
		"fail": func(message string) string { panic(message) },
		"ternary": func(yes, no any, condition bool) any {
			return map[bool]any{true: yes, false: no}[condition]
		},
		"replace": func(from, to, text string) string {
			return strings.ReplaceAll(text, from, to)
		},
		"contains": func(part, text string) bool {
			return strings.Contains(text, part)
		},
		"float64": func(text string) float64 {
			number, _ := strconv.ParseFloat(text, 64)
			return number
		},
		"semverCompare": func(constraint, version string) bool {
			return version[len("v"):] >= constraint[len(">="):len(">=1.22")]
		},
		"default": func(otherwise, value interface{}) interface{} {
			if empty(value) {
				return otherwise
			}
			return value
		},
	}
	text, err := os.ReadFile(os.Args[1])
	must(err)
	var dot map[string]interface{}
	must(json.Unmarshal(text, &dot))
	for _, path := range os.Args[2:] {
		parsed, err := template.New(filepath.Base(path)).Funcs(functions).Option("missingkey=error").ParseFiles(path)
		must(err)
		must(parsed.Execute(os.Stdout, dot))
		fmt.Println("\n---")
	}
}
