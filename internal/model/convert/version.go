package convert

import (
	"math"
	"strconv"
	"strings"
)

// Version is the minor number of a version of the Engine API: 41 is 1.41.
type Version int

// The range of versions that are understood.
const (
	Oldest Version = 24
	Newest Version = 57
)

const (
	taskNetworksSince  Version = 25 // TaskTemplate.Networks
	jobsSince          Version = 41
	noOldNetworksSince Version = 44 // Networks beside TaskTemplate is no longer read
)

// String returns the form "1.41".
func (v Version) String() string { return "1." + strconv.Itoa(int(v)) }

// ParseVersion reads the form "1.41". With another major number, the result is below Oldest or above Newest.
func ParseVersion(text string) (Version, bool) {
	before, after, _ := strings.Cut(text, ".")
	major, errMajor := strconv.ParseUint(before, 10, 31)
	minor, errMinor := strconv.ParseUint(after, 10, 31)
	switch {
	case errMajor != nil || errMinor != nil:
		return 0, false
	case major < 1:
		return 0, true
	case major > 1:
		return math.MaxInt32, true
	}
	return Version(minor), true
}

// addition says when a part of a service's spec came into the API. An older client that leaves it out does not mean to remove it.
type addition struct {
	since Version
	// strict parts cannot be changed by older clients at all. The engine takes the others from any client that sends them, and programs
	// that are pinned to an old version rely on that.
	strict bool
}

// additions lists fields, and the cases of oneofs, by their names in package api.
func additions() map[string]addition {
	return map[string]addition{
		"ContainerSpec.DNSConfig":                      {since: 25},
		"ContainerSpec.Groups":                         {since: 25},
		"ContainerSpec.Healthcheck":                    {since: 25},
		"ContainerSpec.Hostname":                       {since: 25},
		"ContainerSpec.Hosts":                          {since: 25},
		"ContainerSpec.OpenStdin":                      {since: 25},
		"ContainerSpec.Secrets":                        {since: 25},
		"ContainerSpec.Tty":                            {since: 25},
		"Mount.TmpfsOptions":                           {since: 25},
		"PortConfig.PublishMode":                       {since: 25},
		"TaskSpec.ForceUpdate":                         {since: 25},
		"UpdateConfig.MaxFailureRatio":                 {since: 25},
		"UpdateConfig.Monitor":                         {since: 25},
		"ContainerSpec.ReadOnly":                       {since: 28},
		"ContainerSpec.StopSignal":                     {since: 28},
		"Mount.Consistency":                            {since: 28},
		"Placement.Preferences":                        {since: 28},
		"ServiceSpec.Rollback":                         {since: 28},
		"ContainerSpec.Privileges":                     {since: 29},
		"HealthConfig.StartPeriod":                     {since: 29},
		"UpdateConfig.Order":                           {since: 29},
		"ContainerSpec.Configs":                        {since: 30},
		"NetworkAttachmentConfig.DriverAttachmentOpts": {since: 30},
		"Placement.Platforms":                          {since: 30},
		"Resources.Generic":                            {since: 32},
		"ContainerSpec.Isolation":                      {since: 35},
		"ContainerSpec.Init":                           {since: 37},
		"ConfigReference_Runtime":                      {since: 40},
		"ContainerSpec.Sysctls":                        {since: 40, strict: true},
		"Mount_BindOptions.Nonrecursive":               {since: 40},
		"Placement.MaxReplicas":                        {since: 40, strict: true},
		"Privileges_CredentialSpec_Config":             {since: 40},
		"ContainerSpec.CapabilityAdd":                  {since: 41, strict: true},
		"ContainerSpec.CapabilityDrop":                 {since: 41, strict: true},
		"ContainerSpec.PidsLimit":                      {since: 41, strict: true},
		"ContainerSpec.Ulimits":                        {since: 41, strict: true},
		"Mount_BindOptions.Createmountpoint":           {since: 42},
		"HealthConfig.StartInterval":                   {since: 44, strict: true},
		"Mount_BindOptions.Readonlyforcerecursive":     {since: 44},
		"Mount_BindOptions.Readonlynonrecursive":       {since: 44},
		"Privileges.Apparmor":                          {since: 44, strict: true},
		"Privileges.NoNewPrivileges":                   {since: 44, strict: true},
		"Privileges.Seccomp":                           {since: 44, strict: true},
		"Mount_VolumeOptions.Subpath":                  {since: 45},
		"ContainerSpec.OomScoreAdj":                    {since: 46, strict: true},
		"Mount_TmpfsOptions.Options":                   {since: 46, strict: true},
		"ResourceRequirements.MemorySwappiness":        {since: 52, strict: true},
		"ResourceRequirements.SwapBytes":               {since: 52, strict: true},
	}
}
