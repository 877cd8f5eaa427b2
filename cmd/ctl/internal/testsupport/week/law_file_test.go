package week

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// The job of a story's stack. It is not named migrate, because the week's model has its own rules for that one.
const (
	jobKey  = "schema"
	jobName = "shop_" + jobKey
)

// stackFile is the Compose file of a story. It always has db and web, and at times worker.
type stackFile struct {
	services map[string]*fileService
	job      string // the image of the migration that web waits for, or "" if there is none
	canary   bool   // web has a canary
	secret   int    // the version of the content of web's secret
	config   int    // the version of the content of web's config
}

// fileService is a service in the file.
type fileService struct {
	edits map[edit]int // with their values
	image string       // if it is set, it replaces the image of the edits
}

// set gives an edit a value. The value 0 removes the edit.
func (f *fileService) set(e edit, value int) {
	f.edits[e] = value
	if e == imageEdit() {
		f.image = ""
	}
}

// fill replaces the placeholders in a form of an edit.
func (s *story) fill(form, key string, value int) string {
	return strings.NewReplacer(slices.Concat([]string{"#", fmt.Sprint(value), "$name", key}, s.outside)...).Replace(form)
}

// render returns the file as JSON, without the services that omit names.
func (s *story) render(omit ...string) string {
	services := map[string]any{}
	for key := range s.stack.services {
		if !slices.Contains(omit, key) {
			services[key] = s.renderService(key)
		}
	}
	if s.stack.job != "" {
		services[jobKey] = s.merged(fmt.Sprintf("{image: '%s', deploy: {mode: replicated-job, restart_policy: {condition: none}}}", s.stack.job))
	}
	top := s.merged(
		"volumes: {data1: {}, data2: {}}", "networks: {back: {}, extra: {external: true}}",
		"secrets: {key: {environment: KEY}, extra: {external: true}}",
		fmt.Sprintf("configs: {site: {content: site%d}, extra: {external: true}}", s.stack.config),
	)
	top["services"] = services
	s.file.key = fmt.Sprint("key", s.stack.secret)
	encoded, err := json.Marshal(top)
	s.check(err)
	return string(encoded)
}

func (s *story) renderService(key string) map[string]any {
	f := s.stack.services[key]
	parts := []string{"{image: '" + key + ":0-good', networks: {back: {}}}"}
	if key == "web" {
		parts = append(parts, "{secrets: [{source: key}], configs: [{source: site}], networks: {default: {}}, deploy: {replicas: 2}}")
		if s.stack.job != "" {
			parts = append(parts, "depends_on: {"+jobKey+": {condition: service_completed_successfully}}")
		}
		if s.stack.canary {
			parts = append(parts, inDeploy("labels: {holdfast.canary: '1'}"))
		}
	}
	for _, e := range s.edits { // in a fixed order
		if value := f.edits[e]; value > 0 {
			parts = append(parts, s.fill(e.file, key, value))
		}
	}
	if f.image != "" {
		parts = append(parts, "image: '"+f.image+"'")
	}
	return s.merged(parts...)
}

func (s *story) merged(parts ...string) map[string]any {
	all := map[string]any{}
	for _, part := range parts {
		s.check(merge(all, part))
	}
	return all
}
