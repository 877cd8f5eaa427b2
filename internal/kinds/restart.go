package kinds

import "holdfast/api"

// plainRestart returns a restart policy in the form that is compared. A window of 0 means the same as none, and some of Docker's clients
// always send one. A policy that only says "any" means the same as no policy.
func plainRestart(p *api.RestartPolicy) *api.RestartPolicy {
	if p == nil || p.Window.Size() > 0 {
		return p
	}
	if p.Condition == api.RestartPolicy_ANY && p.Delay == nil && p.MaxAttempts == 0 {
		return nil
	}
	if p.Window != nil {
		p = p.Copy()
		p.Window = nil
	}
	return p
}
