package rules

import (
	"fmt"
	"net/netip"
	"slices"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules/allocator"
	"holdfast/internal/manager/rules/validate"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/inuse"
	"holdfast/manager/state/store"
)

// predefinedLabel marks networks that exist on every node by default.
const predefinedLabel = "com.docker.swarm.predefined"

// IsPredefined reports whether a network stands for one that every node has by default.
func IsPredefined(n *api.Network) bool {
	_, ok := n.Spec.Annotations.Labels[predefinedLabel]
	return ok
}

// overlay is the only driver that an ingress network can have.
const overlay = "overlay"

// CreateNetwork creates a network.
func CreateNetwork(tx *store.Tx, spec *api.NetworkSpec) (*api.Network, error) {
	if spec == nil {
		return nil, errcode.Empty.At("spec").On(store.Networks.Noun(), "")
	}
	return createNetwork(tx, &api.Network{Spec: *spec})
}

func createNetwork(tx *store.Tx, n *api.Network) (*api.Network, error) {
	if err := checkNetworkSpec(tx, &n.Spec); err != nil {
		return nil, errkind.Naming(err, store.Networks.Noun(), n.Spec.Annotations.Name)
	}
	created := *n
	if allocator.Enabled(tx) && (n.DriverState == nil || n.IPAM == nil) {
		if err := allocator.New(tx).Network(&created); err != nil {
			return nil, errkind.Naming(err, store.Networks.Noun(), n.Spec.Annotations.Name)
		}
	} else if n.DriverState == nil {
		created.DriverState = driverOf(&n.Spec)
	}
	return store.Networks.Create(tx, &created)
}

// CreateDefaultNetworks creates the networks that every cluster has, unless they are there: that for published ports, and those that exist
// on every node.
func CreateDefaultNetworks(tx *store.Tx) error {
	ingress, err := allocator.Ingress(tx)
	if err != nil {
		return err
	}
	var specs []api.NetworkSpec
	if ingress == "" {
		specs = append(specs, api.NetworkSpec{Annotations: api.Annotations{Name: "ingress"}, Ingress: true})
	}
	for _, driver := range []string{"bridge", "host"} {
		specs = append(specs, api.NetworkSpec{
			Annotations:  api.Annotations{Name: driver, Labels: map[string]string{predefinedLabel: "true"}},
			DriverConfig: &api.Driver{Name: driver},
		})
	}
	for _, spec := range specs {
		named, err := store.Networks.FindAll(tx, store.ByName(spec.Annotations.Name))
		if err != nil {
			return err
		}
		n := &api.Network{Spec: spec}
		if len(named) > 0 {
			continue
		}
		if err := allocator.New(tx).Network(n); err != nil {
			return err
		}
		if _, err := store.Networks.Create(tx, n); err != nil {
			return err
		}
	}
	return nil
}

// driverOf returns the driver of a new network. It is always set, because SwarmKit's clients read its name without a
// nil check.
func driverOf(spec *api.NetworkSpec) *api.Driver {
	d := &api.Driver{Name: spec.DriverConfig.GetName(), Options: spec.DriverConfig.GetOptions()}
	if d.Name == "" {
		d.Name = overlay
	}
	return d
}

// updateNetwork replaces a network, whose spec must stay the same for engines.
func updateNetwork(tx *store.Tx, n *api.Network) (*api.Network, error) {
	old, err := get(tx, store.Networks, n.ID)
	if err != nil {
		return nil, err
	}
	if n.Spec.Equal(&old.Spec) {
		return store.Networks.Update(tx, n)
	}
	name, next := old.Spec.Annotations.Name, allocator.Respecify(old, &n.Spec)
	if next == nil || IsPredefined(old) {
		return nil, errkind.Field("spec", "the spec of a network cannot be changed, apart from its labels and auxiliary addresses").
			On(store.Networks.Noun(), name).WithHint("remove the network and create it again")
	}
	checked := n.Spec
	checked.Ingress = false // it is no second one
	if err := checkNetworkSpec(tx, &checked); err != nil {
		return nil, errkind.Naming(err, store.Networks.Noun(), name)
	}
	next.Meta = n.Meta
	return store.Networks.Update(tx, next)
}

// RemoveNetwork removes a network. It refuses if a service, or a task that may still run, uses the network.
func RemoveNetwork(tx *store.Tx, id string) (*api.Network, error) {
	n, err := get(tx, store.Networks, id)
	if err != nil {
		return nil, err
	}
	name := n.Spec.Annotations.Name
	if IsPredefined(n) {
		return nil, errcode.PredefinedNetwork.New().On(store.Networks.Noun(), name)
	}
	if err := removeEndedOneOffs(tx, store.ByNetworkID(id)); err != nil {
		return nil, err
	}
	usesIt := func(s *api.Service) bool { return slices.Contains(inuse.Networks(s), id) }
	if err := notUsedByServices(tx, store.ByNetworkID(id), usesIt); err != nil {
		return nil, errkind.Naming(err, store.Networks.Noun(), name)
	}
	if err := notUsedByTasks(tx, store.ByNetworkID(id)); err != nil {
		return nil, errkind.Naming(err, store.Networks.Noun(), name)
	}
	if n.Spec.Ingress {
		if err := ingressNotNeeded(tx); err != nil {
			return nil, errkind.Naming(err, store.Networks.Noun(), name)
		}
	}
	return store.Networks.Delete(tx, id)
}

// notUsedByServices fails if the selector matches services that count, and names them.
func notUsedByServices(tx store.ReadTx, users store.By, counts func(*api.Service) bool) error {
	found, err := store.Services.Find(tx, users)
	if err != nil {
		return err
	}
	var names query.Names
	for s := range found {
		if counts(s) {
			names.Add(s.Spec.Annotations.Name)
		}
	}
	if names.Count() == 0 {
		return nil
	}
	code := errcode.UsedByServices
	if names.Count() == 1 {
		code = errcode.UsedByService
	}
	return code.New(names.String()).WithHint("remove or change these services first")
}

// notUsedByTasks fails if the selector matches tasks that may still run, and names them.
func notUsedByTasks(tx store.ReadTx, users store.By) error {
	found, err := store.Tasks.Find(tx, users)
	if err != nil {
		return err
	}
	var names query.Names
	hasControllers := allocator.Enabled(tx)
	for t := range found {
		if inuse.TaskHoldsNetworks(t, store.Services.Version(tx, t.ServiceID) != 0, hasControllers) {
			names.Add(kinds.TaskName(t))
		}
	}
	if names.Count() == 0 {
		return nil
	}
	return errcode.UsedByTasks.New(names.String()).
		WithHint("wait until these tasks have ended, or remove them first")
}

// ingressNotNeeded fails if a service publishes a port through the ingress network.
func ingressNotNeeded(tx store.ReadTx) error {
	found, err := store.Services.Find(tx, store.All())
	if err != nil {
		return err
	}
	var names query.Names
	for s := range found {
		if inuse.Ingress(s) {
			names.Add(s.Spec.Annotations.Name)
		}
	}
	if names.Count() == 0 {
		return nil
	}
	return errcode.IngressInUse.New(names.String(), names.First()).
		WithHint("remove or change these services first")
}

func checkNetworkSpec(tx store.ReadTx, s *api.NetworkSpec) error {
	if err := validate.Annotations("spec.annotations", &s.Annotations, validate.DNSName()); err != nil {
		return err
	}
	if _, ok := s.Annotations.Labels[predefinedLabel]; ok {
		return errcode.ReservedLabel.At("spec.annotations.labels", predefinedLabel)
	}
	if err := checkDriver("spec.driver_config", s.DriverConfig); err != nil {
		return err
	}
	if err := checkIngress(tx, s); err != nil {
		return err
	}
	return checkIPAM("spec.ipam", s.IPAM)
}

func checkIngress(tx store.ReadTx, s *api.NetworkSpec) error {
	if !s.Ingress {
		return nil
	}
	if s.Attachable {
		return errcode.IngressAttachable.At("spec.attachable")
	}
	if s.DriverConfig != nil && s.DriverConfig.Name != overlay {
		return errcode.IngressDriver.At("spec.driver_config.name", s.DriverConfig.Name).WithHint("use %s", overlay)
	}
	networks, err := store.Networks.Find(tx, store.All())
	if err != nil {
		return err
	}
	for n := range networks {
		if n.Spec.Ingress {
			e := errcode.IngressExists.New(n.Spec.Annotations.Name, n.ID)
			e.Field = "spec.ingress"
			return e.WithHint("remove the existing one first")
		}
	}
	return nil
}

// checkDriver checks a driver. Nil selects the default driver.
func checkDriver(at string, d *api.Driver) error {
	if d != nil && d.Name == "" {
		return errcode.Empty.At(at + ".name").WithHint("omit the whole driver to use the default one")
	}
	return nil
}

func checkIPAM(at string, o *api.IPAMOptions) error {
	if o == nil {
		return nil
	}
	if err := checkDriver(at+".driver", o.Driver); err != nil {
		return err
	}
	for i, c := range o.Configs {
		if err := checkPool(fmt.Sprintf("%s.configs[%d]", at, i), c); err != nil {
			return err
		}
	}
	return nil
}

// checkPool checks that an address range and a gateway are within their subnet.
func checkPool(at string, c *api.IPAMConfig) error {
	if c.GetSubnet() == "" {
		return errcode.Empty.At(at + ".subnet")
	}
	if err := validate.Enum(at+".family", c.Family, api.IPAMConfig_AddressFamily_name); err != nil {
		return err
	}
	subnet, err := netip.ParsePrefix(c.Subnet)
	if err != nil {
		return errkind.Field(at+".subnet", "%q is not a subnet", c.Subnet).WithHint("use a form such as 10.0.9.0/24")
	}
	if c.Range != "" {
		r, err := netip.ParsePrefix(c.Range)
		if err != nil {
			return errkind.Field(at+".range", "%q is not a range", c.Range).WithHint("use a form such as 10.0.9.128/25")
		}
		if !subnet.Contains(r.Addr()) || r.Bits() < subnet.Bits() {
			return errcode.OutsideSubnet.At(at+".range", c.Range, c.Subnet)
		}
	}
	if c.Gateway != "" {
		g, err := netip.ParseAddr(c.Gateway)
		if err != nil {
			return errkind.Field(at+".gateway", "%q is not an IP address", c.Gateway)
		}
		if !subnet.Contains(g) {
			return errcode.OutsideSubnet.At(at+".gateway", c.Gateway, c.Subnet)
		}
	}
	return nil
}
