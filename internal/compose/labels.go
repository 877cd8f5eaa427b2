package compose

import (
	"holdfast/api"
	"holdfast/internal/model/orchestration/servicelabel"
	"holdfast/internal/model/orchestration/specwarn"
)

// serviceLabels applies the holdfast.* labels in deploy.labels. The managers do that, too, but a file is checked and compared without them.
func (c *converter) serviceLabels(f *firstError, path string, spec *api.ServiceSpec) {
	for _, fault := range servicelabel.Apply(nil, spec) {
		f.fail("%s.labels.%s: %s", path, fault.Label, fault.Why)
	}
	c.ignoreLabels(path, servicelabel.Ignored(spec))
	for _, warning := range specwarn.Fields(spec) {
		c.report.warn(path + ": " + warning)
	}
}

// misplacedLabels reports the holdfast.* labels of everything but services.
func (c *converter) misplacedLabels() {
	for key, o := range c.project.Services {
		c.ignoreLabels("services."+key, servicelabel.MisplacedBesideVolumes(o.Labels)) // these are the container's
	}
	for key, o := range c.project.Networks {
		c.ignoreLabels("networks."+key, servicelabel.Misplaced(o.Labels))
	}
	for key, o := range c.project.Volumes {
		c.ignoreLabels("volumes."+key, servicelabel.MisplacedBesideVolumes(o.Labels))
	}
	for key, o := range c.project.Secrets {
		c.ignoreLabels("secrets."+key, servicelabel.Misplaced(o.Labels))
	}
	for key, o := range c.project.Configs {
		c.ignoreLabels("configs."+key, servicelabel.Misplaced(o.Labels))
	}
}

func (c *converter) ignoreLabels(path string, findings []servicelabel.Finding) {
	for _, f := range findings {
		c.report.ignoredBecause(path+".labels."+f.Label, f.Why)
	}
}
