package compose

import (
	"strings"
	"testing"
)

func TestErrorsDoNotSpeakOfGo(t *testing.T) {
	const date = "the value has the wrong type: a date; put it in quotes to use it as a string"
	for keys, want := range map[string]string{
		"command: [echo, 2024-01-01]":                     "services.web.command[1]: " + date,
		"user: 2024-01-01":                                "services.web.user: " + date,
		"environment: {2024-01-01: a}":                    "non-string key in services.web.environment: a date",
		"environment: [{A: b}]":                           "services.web.environment[0]: the value has the wrong type: a mapping",
		"environment: {A: .inf}":                          "the numbers .inf and .nan are not allowed",
		"dns: [null]":                                     "services.web.dns[0]: the value has the wrong type: null",
		"secrets: [1]":                                    "services.web.secrets[0]: must be a string or a mapping",
		"command: 1":                                      "services.web.command must be a string or a list",
		"stop_grace_period: '10'":                         `services.web.stop_grace_period: "10" is not a duration such as 30s`,
		"ulimits: {nofile: many}":                         `services.web.ulimits.nofile: "many" is not an integer`,
		"healthcheck: {retries: -1}":                      "services.web.healthcheck.retries: must not be negative",
		"deploy: {resources: {limits: {cpus: all}}}":      `limits.cpus: "all" is not a number`,
		"deploy: {resources: {limits: {memory: plenty}}}": `limits.memory: "plenty" is not a size such as 512m`,
		"user: @a":                                        "quote values that begin with @",
	} {
		if _, err := loadText(t, web(keys)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", keys, err, want)
		}
	}
}
