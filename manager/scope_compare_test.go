package manager_test

import (
	"strings"
	"testing"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state/store"
)

// However a request reaches the secret or config of another stack, the answer for a right guess is that for a wrong one.
func TestScopedComparisonConfirmsNoGuess(t *testing.T) {
	t.Parallel()
	f := newScopeFixture(t)
	f.require(deploy(t, f.admin, stack("bank", "right")))
	ci := holdfast.NewStacksClient(f.as(t, f.scoped(t, "ci", deployerScope())))
	compare := func(c holdfast.StacksClient, r *holdfast.DeployRequest) (*holdfast.CompareStackResponse, error) {
		reply, err := c.Compare(t.Context(), &holdfast.CompareStackRequest{Name: "shop", Request: r})
		return reply, errkind.FromStatus(err)
	}

	bySecret, byConfig := stack("shop", "data"), stack("shop", "data")
	bySecret.Secrets[0].Data, byConfig.Configs[0].Data = nil, nil
	bySecret.StagedSecrets = map[string]string{"shop_key": must(store.Secrets.FindAll(f.Root(), store.ByStack("bank")))[0].ID}
	byConfig.StagedConfigs = map[string]string{"shop_conf": must(store.Configs.FindAll(f.Root(), store.ByStack("bank")))[0].ID}
	for _, r := range []*holdfast.DeployRequest{bySecret, byConfig} {
		if _, err := compare(ci, r); err == nil || !strings.Contains(err.Error(), "belongs to the stack bank") {
			t.Errorf("a comparison with the ID %v%v: got %v", r.StagedSecrets, r.StagedConfigs, err)
		}
	}

	// The stack uses the objects as external ones, and the request declares objects of its own under their names.
	sharing := stack("shop", "data")
	container := sharing.Services[0].Task.GetContainer()
	container.Secrets[0].SecretName, container.Configs[0].ConfigName = "bank_key", "bank_conf"
	sharing.Secrets, sharing.ExternalSecrets = nil, []string{"bank_key"}
	sharing.Configs, sharing.ExternalConfigs = nil, []string{"bank_conf"}
	f.require(deploy(t, f.admin, sharing))
	if reply := must(compare(ci, sharing)); len(reply.Objects) > 0 {
		t.Errorf("the deployed request differs: %v", reply)
	}
	for _, c := range []struct {
		caller  holdfast.StacksClient
		guess   string
		digests int // of the stored data
		fields  int
	}{{ci, "right", 0, 2}, {ci, "wrong", 0, 2}, {holdfast.NewStacksClient(f.admin), "wrong", 2, 2}} {
		guess := stack("bank", c.guess)
		guess.Name, guess.Services, guess.Networks = "shop", sharing.Services, sharing.Networks
		fields, digests := 0, 0
		for _, o := range must(compare(c.caller, guess)).Objects {
			for _, field := range o.Fields {
				if fields++; field.Old != "" {
					digests++
				}
			}
		}
		if fields != c.fields || digests != c.digests {
			t.Errorf("the %s guess: got %d fields with %d digests, want %d with %d", c.guess, fields, digests, c.fields, c.digests)
		}
	}
}
