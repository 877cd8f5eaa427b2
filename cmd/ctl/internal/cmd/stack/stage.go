package stack

import (
	"context"
	"fmt"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
)

const (
	// maxRequest is the largest size of a request, with some room for its envelope.
	maxRequest = 4<<20 - 64<<10
	// maxPart limits the data of secrets and configs in one request. It leaves room in the transaction for their labels
	// and indexes.
	maxPart = 3 << 20
	// maxObjects limits the number of objects in one request. A transaction can hardly change more.
	maxObjects = 500
	// stagedBytes is the most that a staged object adds to a request beside its spec: its name and its ID.
	stagedBytes = 256
)

// stage makes a request smaller if it is too large: it stores the secrets and configs first, and replaces their data in
// r by the IDs of the stored objects. It may be repeated: what is stored already is found again.
func stage(ctx context.Context, env *command.Env, c *client.Client, r *holdfast.DeployRequest) error {
	bytes, count := stageable(r)
	if all := count + len(r.Services) + len(r.Networks) + len(r.Volumes); bytes <= maxPart && all <= maxObjects && r.Size() <= maxRequest {
		return nil
	}
	if rest := r.Size() - bytes + count*stagedBytes; rest > maxRequest {
		e := errkind.New(errkind.Limit, "is too large: %d bytes without the data of its secrets and configs, but the limit is %d",
			rest, maxRequest).
			On("stack", r.Name).WithHint("split it into several stacks")
		e.Max = fmt.Sprintf("%d bytes", maxRequest)
		return e
	}
	if r.DryRun {
		env.Notef("the stack is too large for one request, so its secrets and configs are stored for the comparison; " +
			"those that no release uses are removed later")
	}
	r.StagedSecrets, r.StagedConfigs = map[string]string{}, map[string]string{}
	for _, part := range parts(r) {
		done, err := c.Stacks().Stage(ctx, part)
		if err != nil {
			return err
		}
		for i := range part.Secrets {
			if err := addStaged(r.StagedSecrets, "secret", part.Secrets[i].Annotations.Name, done.Secrets); err != nil {
				return err
			}
		}
		for i := range part.Configs {
			if err := addStaged(r.StagedConfigs, "config", part.Configs[i].Annotations.Name, done.Configs); err != nil {
				return err
			}
		}
	}
	for i := range r.Secrets {
		r.Secrets[i].Data = nil
	}
	for i := range r.Configs {
		r.Configs[i].Data = nil
	}
	return nil
}

// addStaged adds the ID of a stored object to ids, by its name in the request.
func addStaged(ids map[string]string, noun, name string, done map[string]string) error {
	if done[name] == "" {
		return errkind.New(errkind.Internal, "the manager did not return an ID for the stored object").On(noun, name)
	}
	ids[name] = done[name]
	return nil
}

// hasData reports whether a secret has data of its own, and does not get it from a driver.
func hasData(s *api.SecretSpec) bool { return s.Driver == nil }

// stageable returns the total size and the number of the objects that can be stored beforehand.
func stageable(r *holdfast.DeployRequest) (bytes, count int) {
	for i := range r.Secrets {
		if s := &r.Secrets[i]; hasData(s) {
			bytes, count = bytes+len(s.Data), count+1
		}
	}
	for i := range r.Configs {
		bytes, count = bytes+len(r.Configs[i].Data), count+1
	}
	return bytes, count
}

// parts returns requests that together store all secrets and configs of r. None of them is too large.
func parts(r *holdfast.DeployRequest) []*holdfast.StageRequest {
	var all []*holdfast.StageRequest
	bytes := 0
	part := func(size int) *holdfast.StageRequest {
		if n := len(all); n > 0 {
			last := all[n-1]
			if bytes+size <= maxPart && len(last.Secrets)+len(last.Configs) < maxObjects {
				bytes += size
				return last
			}
		}
		all, bytes = append(all, &holdfast.StageRequest{Name: r.Name}), size
		return all[len(all)-1]
	}
	for i := range r.Secrets {
		if s := r.Secrets[i]; hasData(&s) {
			p := part(s.Size())
			p.Secrets = append(p.Secrets, s)
		}
	}
	for i := range r.Configs {
		s := r.Configs[i]
		p := part(s.Size())
		p.Configs = append(p.Configs, s)
	}
	return all
}
