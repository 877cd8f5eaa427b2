package hidden

import (
	"maps"
	"slices"
	"strings"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
)

// field is a field of a message that may contain a password.
type field struct {
	what  string // for an error message
	value any    // a pointer to the field; its type says how much of it stays visible
}

// These types are fields of which a part stays visible.
type (
	variables     []string          // the names stay
	healthCheck   []string          // the first element stays, which says how the command is run
	driverOptions map[string]string // the keys stay, and the type of a file system, which tells clients whether a volume is local
	tmpfsOptions  string            // they are JSON, which Docker's API decodes
	report        string            // the managers' words about a failure; see cutReport
	engineError   string            // see cutEngineError
)

const failure = "the cause of a failure"

// fieldsOf returns the fields of a message that may contain a password, without those of the messages in it.
func fieldsOf(message any) []field {
	switch m := message.(type) {
	case *api.ContainerSpec:
		return []field{{"the value of a variable", (*variables)(&m.Env)}, {"a command", &m.Command}, {"arguments", &m.Args}}
	case *api.HealthConfig:
		return []field{{"the command of a health check", (*healthCheck)(&m.Test)}}
	case *api.GenericRuntimeSpec: // the spec of a plugin has variables
		return []field{{"the payload of a runtime", m.Payload}}
	case *api.Driver:
		return []field{{"an option of a driver", driverOptions(m.Options)}}
	case *api.ExternalCA:
		return []field{{"an option of a CA", m.Options}}
	case *api.Mount_TmpfsOptions:
		return []field{{"the options of a mount", (*tmpfsOptions)(&m.Options)}}
	case *api.VolumeAccessMode_MountVolume:
		return []field{{"the options of a mount", &m.MountFlags}}
	case *api.VolumeInfo: // drivers repeat their options here
		return []field{{"the context of a volume", m.VolumeContext}}
	case *api.VolumePublishStatus:
		return []field{{"the context of a volume", m.PublishContext}}
	case *holdfast.GetReleaseResponse:
		return []field{{"a Compose file", &m.Compose}}

	// The digest of a spec would confirm a guess.
	case *api.Service:
		return []field{{"the digest of a spec", &m.FailedCanary}}
	case *api.JobRun:
		return []field{{"the digest of a spec", &m.SpecDigest}, {failure, (*report)(&m.Message)}}
	}
	return failuresOf(message)
}

// failuresOf is fieldsOf for the causes of failures. An engine quotes the parts of a spec that it cannot use, and the managers quote the
// engine.
func failuresOf(message any) []field {
	switch m := message.(type) {
	case *api.Task:
		if mayQuoteValues(m) {
			return []field{{failure, (*engineError)(&m.Status.Err)}}
		}
	case *api.UpdateStatus:
		return []field{{failure, (*report)(&m.Message)}}
	case *api.Verdict:
		return []field{{failure, (*report)(&m.Reason)}}
	case *api.VersionRecord:
		return []field{{failure, (*report)(&m.Reason)}}
	case *holdfast.VersionOutcome:
		return []field{{failure, (*report)(&m.Reason)}}
	case *api.Release:
		return []field{{failure, (*report)(&m.Failure)}}
	case *holdfast.Release:
		return []field{{failure, (*report)(&m.Failure)}}
	}
	return nil
}

// hide replaces the value. A field that is not set stays so.
func (f field) hide() {
	switch v := f.value.(type) {
	case *string:
		if *v != "" {
			*v = Mark
		}
	case *[]byte:
		if len(*v) > 0 {
			*v = []byte(Mark)
		}
	case *[]string:
		if len(*v) > 0 {
			*v = []string{Mark}
		}
	case map[string]string:
		for key := range v {
			v[key] = Mark
		}
	case driverOptions:
		v.hide()
	case *types.Any:
		if v != nil {
			v.TypeUrl, v.Value = "type.googleapis.com/google.protobuf.StringValue", append([]byte{0x0a, byte(len(Mark))}, Mark...)
		}
	case *tmpfsOptions:
		if *v != "" {
			*v = `[["` + Mark + `"]]`
		}
	case *variables:
		v.hide()
	case *healthCheck:
		v.hide()
	case *report:
		*v = report(cutReport(string(*v)))
	case *engineError:
		*v = engineError(cutEngineError(string(*v)))
	}
}

func (v variables) hide() {
	for i, entry := range v {
		if name, _, hasValue := strings.Cut(entry, "="); hasValue {
			v[i] = name + "=" + Mark
		}
	}
}

func (o driverOptions) hide() {
	for key := range o {
		if key != "type" {
			o[key] = Mark
		}
	}
}

func (h *healthCheck) hide() {
	switch test := *h; {
	case len(test) == 0:
	case !slices.Contains([]string{"CMD", "CMD-SHELL", "NONE"}, test[0]):
		*h = healthCheck{Mark}
	case len(test) > 1:
		*h = healthCheck{test[0], Mark}
	}
}

// isMarked reports whether the mark is anywhere in the value.
func (f field) isMarked() bool {
	var texts []string
	switch v := f.value.(type) {
	case *string:
		texts = []string{*v}
	case *[]byte:
		texts = []string{string(*v)}
	case *[]string:
		texts = *v
	case map[string]string:
		texts = slices.Collect(maps.Values(v))
	case driverOptions:
		texts = slices.Collect(maps.Values(v))
	case *types.Any:
		texts = []string{string(v.GetValue())}
	case *tmpfsOptions:
		texts = []string{string(*v)}
	case *variables:
		texts = *v
	case *healthCheck:
		texts = *v
	case *report:
		texts = []string{string(*v)}
	case *engineError:
		texts = []string{string(*v)}
	}
	return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(text, Mark) })
}
